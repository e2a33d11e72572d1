apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parkingd
spec:
  template:
    spec:
      containers:
        - name: parkingd
          ports:
            - name: office
              containerPort: 9746
          env:
            - name: PARKINGD_OFFICE
              value: 0.0.0.0:9746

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
            - name: api
              containerPort: 9745
          env:
            - name: PARKINGD_API
              value: 0.0.0.0:9745
            # The zone of cameras that send times without an offset, such as Europe/Berlin.
            - name: TZ
              value: UTC

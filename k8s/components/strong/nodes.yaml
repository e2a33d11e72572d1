# These variables override the configuration file. For an existing etcd, write its address into the
# file instead, and omit this component.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parkingd
spec:
  template:
    spec:
      containers:
        - name: parkingd
          env:
            - name: PARKINGD_ADMISSION
              value: strong
            - name: PARKINGD_ETCD
              value: http://parkingd-etcd-0.parkingd-etcd:2379,http://parkingd-etcd-1.parkingd-etcd:2379,http://parkingd-etcd-2.parkingd-etcd:2379

# A DNS name for each member, ready or not: members become ready only after they form a quorum.
apiVersion: v1
kind: Service
metadata:
  name: parkingd-etcd
  labels:
    app.kubernetes.io/name: parkingd-etcd
    app.kubernetes.io/instance: parkingd
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: parkingd-etcd
    app.kubernetes.io/instance: parkingd
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: peer
      port: 2380
      targetPort: peer

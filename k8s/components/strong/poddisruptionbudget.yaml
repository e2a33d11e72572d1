# Two of three members are a quorum, so a drain evicts one at a time, and only when the others are
# ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: parkingd-etcd
  labels:
    app.kubernetes.io/name: parkingd-etcd
    app.kubernetes.io/instance: parkingd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: parkingd-etcd
      app.kubernetes.io/instance: parkingd

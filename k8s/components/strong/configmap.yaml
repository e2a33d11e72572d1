# The state applies only to a member without data: see k8s/strong.md. It is not in the pod template,
# because a rolling restart while one member is down would lose the quorum.
apiVersion: v1
kind: ConfigMap
metadata:
  name: parkingd-etcd
  labels:
    app.kubernetes.io/name: parkingd-etcd
    app.kubernetes.io/instance: parkingd
data:
  state: new

# A drain evicts one node at a time; a pod that is not ready does not block it.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: parkingd
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    # Written out because kustomize does not fill in the selector of this kind, and an empty
    # selector matches every pod.
    matchLabels:
      app.kubernetes.io/name: parkingd
      app.kubernetes.io/instance: parkingd

apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: parkingd
  labels:
    app.kubernetes.io/name: parkingd
    app.kubernetes.io/instance: parkingd
    # An operator installed by kube-prometheus-stack selects objects by its release name.
    release: kube-prometheus-stack
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: parkingd
      app.kubernetes.io/instance: parkingd
      app.kubernetes.io/component: gossip
  endpoints:
    - port: ops
      path: /metrics
      interval: 15s

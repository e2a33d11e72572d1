# Access to these ports can change the car park, so only the nodes and the members of etcd have it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: parkingd-etcd
  labels:
    app.kubernetes.io/name: parkingd-etcd
    app.kubernetes.io/instance: parkingd
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: parkingd-etcd
      app.kubernetes.io/instance: parkingd
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: parkingd
              app.kubernetes.io/instance: parkingd
      ports:
        - protocol: TCP
          port: client
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: parkingd-etcd
              app.kubernetes.io/instance: parkingd
      ports:
        - protocol: TCP
          port: peer
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: parkingd-etcd
              app.kubernetes.io/instance: parkingd
      ports:
        - protocol: TCP
          port: peer
    - ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53

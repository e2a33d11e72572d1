# Spread the pods across machines and zones, as far as possible.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parkingd
spec:
  template:
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: parkingd
              app.kubernetes.io/instance: parkingd
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: parkingd
              app.kubernetes.io/instance: parkingd

# The admission mode strong, with an etcd of three members. Add this component to an overlay before
# the first start: a car park has one admission mode.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - configmap.yaml
  - service.yaml
  - statefulset.yaml
  - poddisruptionbudget.yaml
  - networkpolicy.yaml
patches:
  - path: nodes.yaml
  # Only where the overlay has a network policy for the nodes.
  - path: egress.yaml
    target:
      kind: NetworkPolicy
      name: parkingd

# The attendants' page behind a load balancer.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
patches:
  - path: nodes.yaml
  # Only where the overlay has a network policy for the nodes.
  - path: policy.yaml
    target:
      kind: NetworkPolicy
      name: parkingd

# The HTTP API behind a load balancer, for cameras, and the way to relays and the broker.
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

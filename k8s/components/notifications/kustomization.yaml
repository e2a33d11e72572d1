# Lets notifications through the network policy.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # Only where the overlay has a network policy for the nodes.
  - path: policy.yaml
    target:
      kind: NetworkPolicy
      name: parkingd

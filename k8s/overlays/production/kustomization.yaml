# A template for a real site: copy it, and fill in your registry, digest and labels. Before applying
# it, create the namespace and the Secret parkingd-cookie, with the key cookie.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: parking
resources:
  - ../../base
  - networkpolicy.yaml
components:
  # For the Prometheus operator. Remove this if there is none: Kubernetes rejects unknown kinds.
  - ../../components/monitoring
  # Each of these opens the network policy: fill in its policy.yaml.
  # - ../../components/lanes
  # - ../../components/office
  # - ../../components/notifications
replicas:
  - name: parkingd
    count: 3
images:
  - name: parkingd
    newName: registry.example.org/parkingd
    digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
patches:
  - path: spread.yaml
  - path: resources.yaml

# One car park: a StatefulSet, its two Services and their supporting objects. Use it through an
# overlay, which sets the namespace, the image and the source of the cookie.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - serviceaccount.yaml
  - service-gossip.yaml
  - service.yaml
  - statefulset.yaml
  - poddisruptionbudget.yaml
labels:
  - pairs:
      app.kubernetes.io/name: parkingd
      app.kubernetes.io/instance: parkingd
    includeSelectors: true
    includeTemplates: true
configMapGenerator:
  # The name gets a hash, so that a change rolls the pods.
  - name: parkingd
    files:
      - parkingd.toml

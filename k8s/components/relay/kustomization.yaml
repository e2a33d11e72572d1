# For a trial without hardware: a stand-in for the relay of a barrier, at relay:8081. It logs each
# pulse.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - deployment.yaml
  - service.yaml

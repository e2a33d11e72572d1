# For the Prometheus operator and Grafana: scrape targets, alerts and the dashboard.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - servicemonitor.yaml
  - prometheusrule.yaml
configMapGenerator:
  - name: parkingd-dashboard
    files:
      - dashboard.json
    options:
      disableNameSuffixHash: true
      labels:
        app.kubernetes.io/name: parkingd
        app.kubernetes.io/instance: parkingd
        grafana_dashboard: "1"

# Nodes find each other by DNS and never use the Kubernetes API, so they get no token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: parkingd
automountServiceAccountToken: false

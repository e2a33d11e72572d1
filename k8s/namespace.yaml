# Created once and kept out of the overlays: deleting a namespace deletes its volumes, and the
# record with them. parkingd needs no privileges, and the label below enforces that.
apiVersion: v1
kind: Namespace
metadata:
  name: parking
  labels:
    pod-security.kubernetes.io/enforce: restricted

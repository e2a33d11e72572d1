# Read-only access to /v1/lot and /v1/status on any ready node.
apiVersion: v1
kind: Service
metadata:
  name: parkingd
spec:
  type: ClusterIP
  selector: {}
  ports:
    - name: ops
      port: 9744
      targetPort: ops

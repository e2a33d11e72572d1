apiVersion: v1
kind: Service
metadata:
  name: relay
  labels:
    app.kubernetes.io/name: relay
spec:
  selector:
    app.kubernetes.io/name: relay
  ports:
    - name: relay
      port: 8081
      targetPort: relay

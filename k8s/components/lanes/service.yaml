apiVersion: v1
kind: Service
metadata:
  name: parkingd-api
  labels:
    app.kubernetes.io/name: parkingd
    app.kubernetes.io/instance: parkingd
spec:
  type: LoadBalancer
  # The nodes and the network policy see the client's address.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: parkingd
    app.kubernetes.io/instance: parkingd
  ports:
    - name: api
      port: 9745
      targetPort: api

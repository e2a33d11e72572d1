apiVersion: v1
kind: Service
metadata:
  name: parkingd-office
  labels:
    app.kubernetes.io/name: parkingd
    app.kubernetes.io/instance: parkingd
spec:
  type: LoadBalancer
  # The nodes and the network policy see the client's address.
  externalTrafficPolicy: Local
  # Each pod has its own certificate, so a browser has to stay with one pod.
  sessionAffinity: ClientIP
  selector:
    app.kubernetes.io/name: parkingd
    app.kubernetes.io/instance: parkingd
  ports:
    - name: office
      port: 9746
      targetPort: office

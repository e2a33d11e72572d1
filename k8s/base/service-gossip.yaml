# Discovery: an SRV record for each pod, _gossip._tcp.parkingd-gossip. It includes pods that are not
# ready, because readiness depends on finding another node.
apiVersion: v1
kind: Service
metadata:
  name: parkingd-gossip
  labels:
    app.kubernetes.io/component: gossip
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {}
  ports:
    - name: gossip
      port: 7744
      targetPort: gossip
    - name: events
      port: 7745
      targetPort: events
    - name: ops
      port: 9744
      targetPort: ops

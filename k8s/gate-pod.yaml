# A pod that runs examples/gate.py beside the nodes: see "A program in a pod" in helm.md.
apiVersion: v1
kind: Pod
metadata:
  name: gate
  labels:
    app: gate
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: gate
      image: parkingd:dev
      command: [python, /etc/gate/gate.py, "1"]
      stdin: true
      env:
        - name: PARKINGD_CONTROL
          value: >-
            https://parkingd-0.parkingd-gossip:9746,
            https://parkingd-1.parkingd-gossip:9746,
            https://parkingd-2.parkingd-gossip:9746
        - name: PARKINGD_TOKEN_FILE
          value: /etc/gate/token
        - name: PARKINGD_CA
          value: /etc/gate/ca.crt
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop:
            - ALL
      volumeMounts:
        - name: gate
          mountPath: /etc/gate
          readOnly: true
  volumes:
    - name: gate
      secret:
        secretName: gate
        defaultMode: 0440

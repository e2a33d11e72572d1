apiVersion: apps/v1
kind: Deployment
metadata:
  name: relay
  labels:
    app.kubernetes.io/name: relay
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: relay
  template:
    metadata:
      labels:
        app.kubernetes.io/name: relay
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The stand-in has no state, and does not handle SIGTERM.
      terminationGracePeriodSeconds: 1
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: relay
          image: parkingd
          imagePullPolicy: IfNotPresent
          command:
            - python3
            - -c
            - |
              from parkingd.testing import StandInRelay

              def report(pulse):
                  print(f"relay {pulse.number} is on for {pulse.value / 1000:g} s")

              StandInRelay("0.0.0.0", 8081, report).serve_forever()
          ports:
            - name: relay
              containerPort: 8081
          startupProbe:
            tcpSocket:
              port: relay
            periodSeconds: 2
            failureThreshold: 30
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL

# A temporary pod that opens the volume of one node. restore.sh fills in the words in capitals.
apiVersion: v1
kind: Pod
metadata:
  name: parkingd-volume
spec:
  nodeName: "MACHINE"
  automountServiceAccountToken: false
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: shell
      image: IMAGE
      imagePullPolicy: IfNotPresent
      command: [sleep, "3600"]
      workingDir: /var/lib/parkingd
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop:
            - ALL
      volumeMounts:
        - name: data
          mountPath: /var/lib/parkingd
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: CLAIM

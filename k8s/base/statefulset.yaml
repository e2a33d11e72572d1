apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parkingd
spec:
  serviceName: parkingd-gossip
  replicas: 3
  # No node needs another one to start, and after an outage all should start at once.
  podManagementPolicy: Parallel
  # A new node takes over gates after it has been alive for three seconds.
  minReadySeconds: 5
  updateStrategy:
    type: RollingUpdate
  # A volume holds a node's data, so it outlives scaling down and deletion of the StatefulSet.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels: {}
  template:
    spec:
      serviceAccountName: parkingd
      automountServiceAccountToken: false
      # A Service called parkingd would set PARKINGD_PORT in every container.
      enableServiceLinks: false
      # After the five seconds of preStop, leaving takes at most ten.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: parkingd
          image: parkingd
          imagePullPolicy: IfNotPresent
          ports:
            - name: gossip
              containerPort: 7744
            - name: events
              containerPort: 7745
            - name: ops
              containerPort: 9744
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: PARKINGD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: PARKINGD_CONFIG
              value: /etc/parkingd/parkingd.toml
            - name: PARKINGD_COOKIE_FILE
              value: /etc/parkingd-cookie/cookie
            # Keeps two car parks from merging when a pod address is reused.
            - name: PARKINGD_CLUSTER
              value: $(POD_NAMESPACE).parkingd
            # A short name: the search domains in the pod's resolv.conf complete it.
            - name: PARKINGD_SRV
              value: _gossip._tcp.parkingd-gossip
          # Cameras reach a stopping pod until the Service has dropped it, which takes some seconds.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "5"]
          startupProbe:
            httpGet:
              path: /livez
              port: ops
            # An earlier probe finds no open port and leaves a warning at each start.
            initialDelaySeconds: 1
            periodSeconds: 2
            timeoutSeconds: 2
            # A day: the port opens after the record is loaded, and a restart would load it again.
            failureThreshold: 43200
          livenessProbe:
            httpGet:
              path: /livez
              port: ops
            periodSeconds: 10
            timeoutSeconds: 2
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: ops
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests:
              cpu: 50m
              memory: 192Mi
            # No CPU limit: a throttled node looks dead to the others.
            limits:
              memory: 384Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/parkingd
            - name: run
              mountPath: /run/parkingd
            - name: config
              mountPath: /etc/parkingd
              readOnly: true
            - name: cookie
              mountPath: /etc/parkingd-cookie
              readOnly: true
      volumes:
        # The control socket: in memory, for this pod alone, never on the network.
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: parkingd
        - name: cookie
          secret:
            secretName: parkingd-cookie
            defaultMode: 0400
            items:
              - key: cookie
                path: cookie
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 256Mi

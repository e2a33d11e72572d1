apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: parkingd-etcd
  labels:
    app.kubernetes.io/name: parkingd-etcd
    app.kubernetes.io/instance: parkingd
spec:
  serviceName: parkingd-etcd
  # Do not scale: the member list below is static.
  replicas: 3
  # Start in parallel: no member is ready until two have formed a quorum.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: parkingd-etcd
      app.kubernetes.io/instance: parkingd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: parkingd-etcd
        app.kubernetes.io/instance: parkingd
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # With enough machines, the failure of one machine affects only one member.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: parkingd-etcd
              app.kubernetes.io/instance: parkingd
      containers:
        - name: etcd
          image: quay.io/coreos/etcd:v3.6.7
          imagePullPolicy: IfNotPresent
          command:
            - /usr/local/bin/etcd
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
          env:
            - name: ETCD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ETCD_DATA_DIR
              value: /var/lib/etcd/member
            - name: ETCD_LISTEN_CLIENT_URLS
              value: http://0.0.0.0:2379
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://$(ETCD_NAME).parkingd-etcd:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: http://0.0.0.0:2380
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: http://$(ETCD_NAME).parkingd-etcd:2380
            - name: ETCD_INITIAL_CLUSTER
              value: "parkingd-etcd-0=http://parkingd-etcd-0.parkingd-etcd:2380,\
                parkingd-etcd-1=http://parkingd-etcd-1.parkingd-etcd:2380,\
                parkingd-etcd-2=http://parkingd-etcd-2.parkingd-etcd:2380"
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom:
                configMapKeyRef:
                  name: parkingd-etcd
                  key: state
            - name: ETCD_AUTO_COMPACTION_RETENTION
              value: 1h
          # Liveness ignores the quorum: restarting this member would not restore it.
          livenessProbe:
            tcpSocket:
              port: client
            periodSeconds: 10
            timeoutSeconds: 2
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /health
              port: client
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            # No CPU limit: a throttled member delays every car.
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/etcd
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: parkingd-etcd
          app.kubernetes.io/instance: parkingd
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 4Gi

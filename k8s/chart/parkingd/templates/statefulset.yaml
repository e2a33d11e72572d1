{{- $name := include "parkingd.fullname" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "parkingd.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-gossip
  replicas: {{ .Values.replicaCount }}
  podManagementPolicy: Parallel
  minReadySeconds: 5
  updateStrategy:
    type: RollingUpdate
  {{- if .Values.persistence.enabled }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  {{- end }}
  selector:
    matchLabels:
      {{- include "parkingd.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "parkingd.selectorLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ include "parkingd.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpread }}
      topologySpreadConstraints:
        {{- range . }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "parkingd.selectorLabels" $ | nindent 14 }}
        {{- end }}
      {{- end }}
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
          image: {{ include "parkingd.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          ports:
            - name: gossip
              containerPort: 7744
            - name: events
              containerPort: 7745
            - name: ops
              containerPort: 9744
            {{- range $key, $address := include "parkingd.listeners" . | fromJson }}
            - name: {{ $key }}
              containerPort: {{ splitList ":" $address | last }}
            {{- end }}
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
            - name: PARKINGD_CLUSTER
              value: {{ include "parkingd.cluster" . | quote }}
            - name: PARKINGD_SRV
              {{- if .Values.cluster.domain }}
              value: "_gossip._tcp.{{ $name }}-gossip.$(POD_NAMESPACE).svc.{{ .Values.cluster.domain }}"
              {{- else }}
              value: _gossip._tcp.{{ $name }}-gossip
              {{- end }}
            {{- if not .Values.persistence.enabled }}
            - name: PARKINGD_EPHEMERAL
              value: "1"
            {{- end }}
            {{- range $key, $value := .Values.env }}
            {{- if kindIs "map" $value }}
            - name: {{ quote $key }}
              valueFrom: {{ toJson $value }}
            {{- else if not (kindIs "invalid" $value) }}
            - name: {{ quote $key }}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
            {{- end }}
          lifecycle:
            preStop:
              exec:
                command: [sleep, "5"]
          startupProbe:
            httpGet:
              path: /livez
              port: ops
            initialDelaySeconds: 1
            periodSeconds: 2
            timeoutSeconds: 2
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
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            {{- if .Values.persistence.enabled }}
            - name: data
              mountPath: /var/lib/parkingd
            {{- end }}
            - name: run
              mountPath: /run/parkingd
            - name: config
              mountPath: /etc/parkingd
              readOnly: true
            - name: cookie
              mountPath: /etc/parkingd-cookie
              readOnly: true
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: run
          emptyDir:
            medium: Memory
            sizeLimit: 1Mi
        - name: config
          configMap:
            name: {{ $name }}
        - name: cookie
          secret:
            secretName: {{ include "parkingd.cookieSecret" . }}
            defaultMode: 0400
            items:
              - key: {{ .Values.cookie.key }}
                path: cookie
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          {{- include "parkingd.selectorLabels" . | nindent 10 }}
      spec:
        accessModes:
          - ReadWriteOnce
        {{- with .Values.persistence.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}

{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "parkingd.fullname" . }}
  labels:
    {{- include "parkingd.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "parkingd.selectorLabels" . | nindent 6 }}
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "parkingd.selectorLabels" . | nindent 14 }}
      ports:
        - protocol: TCP
          port: gossip
        - protocol: TCP
          port: events
    - from:
        - podSelector:
            matchLabels:
              {{- include "parkingd.testLabels" . | nindent 14 }}
        {{- with .Values.networkPolicy.readers }}
        - namespaceSelector:
            matchLabels:
              {{- toYaml . | nindent 14 }}
        {{- end }}
      ports:
        - protocol: TCP
          port: ops
    {{- range $port, $networks := dict "api" .Values.networkPolicy.devices "office" .Values.networkPolicy.attendants }}
    {{- with $networks }}
    - from:
        {{- include "parkingd.ipBlocks" . | trim | nindent 8 }}
      ports:
        - protocol: TCP
          port: {{ $port }}
    {{- end }}
    {{- end }}
    {{- with .Values.networkPolicy.programs }}
    - from:
        - podSelector:
            matchLabels:
              {{- toYaml . | nindent 14 }}
      ports:
        - protocol: TCP
          port: office
    {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "parkingd.selectorLabels" . | nindent 14 }}
      ports:
        - protocol: TCP
          port: gossip
        - protocol: TCP
          port: events
    - ports:
        - protocol: UDP
          port: 53
        - protocol: TCP
          port: 53
    {{- with .Values.networkPolicy.devices }}
    - to:
        {{- include "parkingd.ipBlocks" . | trim | nindent 8 }}
      ports:
        - protocol: TCP
    {{- end }}
    {{- with .Values.networkPolicy.notificationPorts }}
    - ports:
        {{- range . }}
        - protocol: TCP
          port: {{ . }}
        {{- end }}
    {{- end }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if (.Values.etcd).enabled }}
    - to:
        - podSelector:
            matchLabels:
              {{- include "parkingd.etcdLabels" . | nindent 14 }}
      ports:
        - protocol: TCP
          port: client
    {{- end }}
    {{- with .Values.config.etcd }}
    - ports:
        {{- range uniq (regexFindAll ":[0-9]+( |$)" (join " " .) -1) }}
        - protocol: TCP
          port: {{ trimAll ": " . }}
        {{- end }}
    {{- end }}
{{- end }}

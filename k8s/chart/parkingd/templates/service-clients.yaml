{{- range $key, $address := include "parkingd.listeners" . | fromJson }}
{{- $service := get ($.Values.services | default dict) $key | default dict }}
{{- if $service.type }}
{{- $port := dict "name" $key "port" (splitList ":" $address | last | int) "targetPort" $key }}
{{- $spec := dict "type" $service.type "ports" (list $port) "selector" (include "parkingd.selectorLabels" $ | fromYaml) }}
{{- if ne $service.type "ClusterIP" }}
{{- $_ := set $spec "externalTrafficPolicy" "Local" }}
{{- end }}
{{- with $service.nodePort }}
{{- $_ := set $port "nodePort" (int .) }}
{{- end }}
{{- /* Each pod has its own certificate, so a browser has to stay with one pod. */}}
{{- if eq $key "office" }}
{{- $_ := set $spec "sessionAffinity" "ClientIP" }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "parkingd.fullname" $ }}-{{ $key }}
  labels:
    {{- include "parkingd.labels" $ | nindent 4 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- mergeOverwrite $spec ($service.spec | default dict) | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{/* The base name of all objects: the release name, plus the chart name unless it contains that. */}}
{{- define "parkingd.fullname" -}}
{{- if contains .Chart.Name .Release.Name -}}
{{- .Release.Name | trunc 52 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name .Chart.Name | trunc 52 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* The labels that select only the nodes. Selectors are immutable. */}}
{{- define "parkingd.selectorLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "parkingd.labels" -}}
{{ include "parkingd.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The pod of `helm test` must not be selected as a node. */}}
{{- define "parkingd.testLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-test
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "parkingd.image" -}}
{{- if .Values.image.digest -}}
{{- printf "%s@%s" .Values.image.repository .Values.image.digest -}}
{{- else -}}
{{- printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) -}}
{{- end -}}
{{- end -}}

{{/* The Secret with the cookie. The chart generates none, because every rendering would differ. */}}
{{- define "parkingd.cookieSecret" -}}
{{- if not .Values.cookie.existingSecret -}}
{{- fail (printf "\n\ncookie.existingSecret is not set. Create the Secret once, and name it:\n\n  openssl rand -hex 32 | kubectl --namespace %s create secret generic parkingd-cookie --from-file=cookie=/dev/stdin\n  helm ... --set cookie.existingSecret=parkingd-cookie\n" .Release.Namespace) -}}
{{- end -}}
{{- .Values.cookie.existingSecret -}}
{{- end -}}

{{/* The car park's name. The control socket's path has room for 81 bytes of this name plus the pod name. */}}
{{- define "parkingd.cluster" -}}
{{- $shown := .Values.cluster.name | default (printf "%s.%s" .Release.Namespace (include "parkingd.fullname" .)) -}}
{{- $pod := printf "%s-%d" (include "parkingd.fullname" .) (sub (int .Values.replicaCount) 1) -}}
{{- if or (gt (len $shown) 63) (gt (add (len $shown) (len $pod)) 81) -}}
{{- fail (printf "\n\nThe car park's name %s is too long: give a shorter one as cluster.name\n" $shown) -}}
{{- end -}}
{{- .Values.cluster.name | default (printf "$(POD_NAMESPACE).%s" (include "parkingd.fullname" .)) -}}
{{- end -}}

{{/* The etcd that the chart deploys. */}}
{{- define "parkingd.etcd" -}}
{{- include "parkingd.fullname" . }}-etcd
{{- end -}}

{{/* The labels that select the members of etcd. */}}
{{- define "parkingd.etcdLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-etcd
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/* The peer URLs of the members of etcd. */}}
{{- define "parkingd.etcdMembers" -}}
{{- $name := include "parkingd.etcd" . -}}
{{- range $number := until 3 -}}
{{- if $number }},{{ end -}}
{{ $name }}-{{ $number }}=http://{{ $name }}-{{ $number }}.{{ $name }}:2380
{{- end -}}
{{- end -}}

{{/* The admission mode and the addresses of etcd. */}}
{{- define "parkingd.admission" -}}
{{- if (.Values.etcd).enabled -}}
{{- if .Values.config.etcd -}}
{{- fail "\n\nconfig.etcd names an etcd, and etcd.enabled deploys another one: choose one of them\n" -}}
{{- end -}}
{{- $name := include "parkingd.etcd" . -}}
{{- $addresses := list -}}
{{- range $number := until 3 -}}
{{- $addresses = append $addresses (printf "http://%s-%d.%s:2379" $name $number $name) -}}
{{- end -}}
{{- dict "admission" "strong" "etcd" $addresses | toJson -}}
{{- else if and (eq .Values.config.admission "strong") (not .Values.config.etcd) -}}
{{- fail "\n\nconfig.admission is strong, which needs an etcd: set etcd.enabled=true, or name an existing one in config.etcd\n" -}}
{{- else -}}
{{- dict | toJson -}}
{{- end -}}
{{- end -}}

{{/* The addresses of the API and the office, if other pods can reach them. A Service turns its port on. */}}
{{- define "parkingd.listeners" -}}
{{- $listeners := dict -}}
{{- range $key, $default := dict "api" "0.0.0.0:9745" "office" "0.0.0.0:9746" -}}
{{- $type := dig $key "type" "" ($.Values.services | default dict) -}}
{{- $address := get $.Values.config $key | default (empty $type | ternary "" $default) | toString -}}
{{- if regexMatch `^(0\.0\.0\.0|\[::\]):[1-9][0-9]*$` $address -}}
{{- $_ := set $listeners $key $address -}}
{{- else if $type -}}
{{- fail (printf "\n\nconfig.%s is %s, which no Service can reach: set it to %s\n" $key $address $default) -}}
{{- end -}}
{{- end -}}
{{- toJson $listeners -}}
{{- end -}}

{{/* Refuses a setting that the chart would override, or on which its other objects depend. */}}
{{- define "parkingd.checkSettings" -}}
{{- $secret := "use cookie.existingSecret" -}}
{{- $reserved := dict
  "name" "each node has the name of its pod"
  "cluster" "use cluster.name"
  "cookie" $secret
  "cookie_file" $secret
  "join" "use cookie.existingSecret, cluster.name and config.peers"
  "srv" "use cluster.domain or config.peers"
  "port" "the nodes find each other on port 7744"
  "ops" "the probes need port 9744"
  "data_dir" "use persistence"
  "ephemeral" "use persistence.enabled"
  "runtime_dir" "the control socket is in /run/parkingd"
-}}
{{- range $key, $remedy := $reserved -}}
{{- if hasKey $.Values.config $key -}}
{{- fail (printf "\n\nconfig.%s cannot be set: %s\n" $key $remedy) -}}
{{- end -}}
{{- end -}}
{{- range $key, $remedy := merge (dict "config" "use config" "api" "use config.api" "office" "use config.office") $reserved -}}
{{- if hasKey ($.Values.env | default dict) (print "PARKINGD_" (upper $key)) -}}
{{- fail (printf "\n\nenv.PARKINGD_%s cannot be set: %s\n" (upper $key) $remedy) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* A value as TOML. JSON's scalars are TOML's too; toToml would write the 4 of a values file as 4.0. */}}
{{- define "parkingd.toml" -}}
{{- $items := list -}}
{{- if kindIs "map" . -}}
{{- range $key, $value := . -}}
{{- if not (kindIs "invalid" $value) -}}
{{- $items = append $items (printf "%s = %s" (toJson $key) (include "parkingd.toml" $value)) -}}
{{- end -}}
{{- end -}}
{{- printf "{%s}" (join ", " $items) -}}
{{- else if kindIs "slice" . -}}
{{- range . -}}
{{- $items = append $items (include "parkingd.toml" .) -}}
{{- end -}}
{{- printf "[%s]" (join "," $items) -}}
{{- else -}}
{{- toJson . -}}
{{- end -}}
{{- end -}}

{{/* The configuration file: the chart's own settings, then the values of config. */}}
{{- define "parkingd.config" -}}
{{- include "parkingd.checkSettings" . -}}
{{- $fixed := dict "port" 7744 "mdns" false "ops" "0.0.0.0:9744" "log_format" "json" -}}
{{- $admission := include "parkingd.admission" . | fromJson -}}
{{- $listeners := include "parkingd.listeners" . | fromJson -}}
{{- range $key, $value := mergeOverwrite $fixed (deepCopy .Values.config) $admission $listeners }}
{{- if not (kindIs "invalid" $value) }}
{{ $key }} = {{ include "parkingd.toml" $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Networks as the peers of a rule of a network policy. */}}
{{- define "parkingd.ipBlocks" -}}
{{- range . }}
- ipBlock:
    cidr: {{ quote . }}
{{- end }}
{{- end -}}

{{/* Names, labels and addresses. */}}

{{- define "raftmq.name" -}}
{{ contains "raftmq" .Release.Name | ternary .Release.Name (print .Release.Name "-raftmq") }}
{{- end }}

{{/* Takes (list $ COMPONENT). No label has a version, since selectors and claims cannot change. */}}
{{- define "raftmq.labels" -}}
{{ dict "app.kubernetes.io/name" "raftmq" "app.kubernetes.io/instance" (first .).Release.Name
        "app.kubernetes.io/component" (last .) | toJson }}
{{- end }}

{{/* A broker pod's host name is POD.DOMAIN. */}}
{{- define "raftmq.domain" -}}
{{ include "raftmq.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* How many nodes found the cluster. Their pods always exist. */}}
{{- define "raftmq.founders" -}}
{{ min .Values.replicas 3 }}
{{- end }}

{{- define "raftmq.nameservers" -}}
{{- $name := print (include "raftmq.name" .) "-nameserver" }}
{{- range $ordinal := until (int .Values.nameserver.replicas) }}
{{- if $ordinal }};{{ end }}{{ $name }}-{{ $ordinal }}.{{ $name }}.{{ $.Release.Namespace }}.svc:9876
{{- end }}
{{- end }}

{{- define "raftmq.secretName" -}}
{{ .Values.security.existingSecret | default (print (include "raftmq.name" .) "-keys") }}
{{- end }}

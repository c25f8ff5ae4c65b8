{{- if not .Values.security.existingSecret }}
{{- $name := include "raftmq.secretName" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
{{- if and (not $existing) (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "raftmq.name" .)) }}
{{- fail (printf "the Secret %s is missing, and a new key would split the running cluster: restore it, or set security.existingSecret" $name) }}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "raftmq.labels" (list . "broker") }}
  annotations: {helm.sh/resource-policy: keep}
# A tool that renders the chart without a cluster gets new keys. It must not be able to apply them.
immutable: true
{{- if $existing }}
data: {{ toJson $existing.data }}
{{- else }}
data:
  cluster.key: {{ randBytes 32 | sha256sum | printf "%s\n" | b64enc }}
  admin.credentials: {{ randAlphaNum 40 | printf "accessKey=admin\nsecretKey=%s\n" | b64enc }}
{{- end }}
{{- end }}

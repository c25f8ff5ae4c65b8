{{/* Takes a Secret, and gives its cluster keys, separated by blanks. */}}
{{- define "raftmq.clusterKeys" -}}
{{- $text := dig "data" "cluster.key" "" . | b64dec | lower | replace "\r" "\n" }}
{{- range regexFindAll "(?m)^[^#\n0-9a-f]*[0-9a-f]{64}" $text -1 }}{{ trunc -64 . }} {{ end }}
{{- end }}

{{/* Fails unless old and new pods accept each other's first key. Nameservers become ready with any
     key, so all of them would restart, and then have no routes. */}}
{{- define "raftmq.checkKeyChange" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "raftmq.name" .) }}
{{- $newName := include "raftmq.secretName" . }}
{{- $oldName := dig "spec" "template" "metadata" "annotations" "raftmq/keys" $newName $running }}
{{- $old := include "raftmq.clusterKeys" (lookup "v1" "Secret" .Release.Namespace $oldName) }}
{{- $new := include "raftmq.clusterKeys" (lookup "v1" "Secret" .Release.Namespace $newName) }}
{{- if and $old $new (not (and (contains (trunc 64 $old) $new) (contains (trunc 64 $new) $old))) }}
{{- fail (printf "the cluster.key of the Secret %s would split the running cluster: begin with a copy of the one in %s" $newName $oldName) }}
{{- end }}
{{- end }}

# The addresses for applications, as variables.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftmq.name" . }}-client
  labels: {{ include "raftmq.labels" (list . "client") }}
data:
  NAMESRV_ADDR: {{ include "raftmq.nameservers" . | quote }}
  GRPC_ENDPOINT: {{ include "raftmq.name" . }}-grpc.{{ .Release.Namespace }}.svc:8081
  # For the agent, which chooses among gateways itself.
  GRPC_NODES: "{{ range $n := until (include "raftmq.founders" . | int) }}{{ if $n }};{{ end }}{{ include "raftmq.name" $ }}-{{ $n }}.{{ include "raftmq.domain" $ }}:8081{{ end }}"

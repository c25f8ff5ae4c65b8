# What the volumes belong to, for the hook of the next change. Like them, it outlasts the release.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftmq.name" . }}-state
  labels: {{ include "raftmq.labels" (list . "broker") }}
  annotations: {helm.sh/resource-policy: keep}
data:
  clusterName: {{ quote .Values.clusterName }}
  replicas: "{{ int .Values.replicas }}"
  brokerGroups: {{ join " " .Values.brokerGroups | quote }}
  keys: {{ include "raftmq.secretName" . | quote }}
  revision: "{{ .Release.Revision }}"
  podChecksum: {{ include "raftmq.brokerPod" . | sha256sum | quote }}

{{- /* Takes (list $ SCRIPT). */}}
{{- define "raftmq.hookPod" -}}
{{- $script := last . }}{{ with first . }}
{{- $name := include "raftmq.name" . -}}
metadata:
  labels: {{ include "raftmq.labels" (list . "hook") }}
  annotations:
    raftmq/broker.conf: {{ include "raftmq.brokerConf" . | toJson }}
    raftmq/namesrv.conf: {{ include "raftmq.namesrvConf" . | toJson }}
    raftmq/profile: {{ include "raftmq.profile" . | toJson }}
spec:
  {{- include "raftmq.podSpec" (list . 990) | nindent 2 }}
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
    - name: hook
      {{- include "raftmq.container" . | nindent 6 }}
      workingDir: /tmp
      command: {{ include "raftmq.script" (list . "hook.sh" $script) }}
      {{- if and (eq $script "before.sh") (or .Values.settings .Values.nameserver.settings) }}
      args:
        {{- range $server, $settings := dict "broker" .Values.settings "nameserver" .Values.nameserver.settings }}
        {{- range $key, $value := $settings }}
        - {{ print $server ":" $key "=" (include "raftmq.settingValue" $value) | include "raftmq.literal" }}
        {{- end }}
        {{- end }}
      {{- end }}
      env:
        {{- include "raftmq.environment" . | nindent 8 }}
        - {name: NAME, value: {{ $name }}}
        - {name: CLUSTER_NAME, value: {{ quote .Values.clusterName }}}
        - {name: REPLICAS, value: "{{ int .Values.replicas }}"}
        - {name: REPLICATION_FACTOR, value: "{{ min .Values.replicationFactor .Values.replicas }}"}
        {{- if eq $script "after.sh" }}
        - {name: CHANGE, value: {{ include "raftmq.change" . }}}
        {{- end }}
        - {name: BROKER_GROUPS, value: {{ join " " .Values.brokerGroups | quote }}}
        - {name: POD_CHECKSUM, value: {{ include "raftmq.brokerPod" . | sha256sum | quote }}}
        - {name: EXISTING_SECRET, value: {{ quote .Values.security.existingSecret }}}
        - {name: KEYS, value: {{ include "raftmq.secretName" . | quote }}}
        - {name: RELEASE, value: {{ quote .Release.Name }}}
        - {name: REVISION, value: "{{ .Release.Revision }}"}
        - {name: ACCEPT_WARNINGS, value: "{{ .Values.upgrades.acceptWarnings }}"}
        - {name: ALLOW_NODES_DOWN, value: "{{ .Values.upgrades.allowNodesDown }}"}
      resources:
        requests: {cpu: 50m, memory: 64Mi}
      volumeMounts:
        - {name: files, mountPath: /etc/raftmq, readOnly: true}
        - {name: state, mountPath: /state, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - {{ include "raftmq.filesVolume" (list . "hook") | indent 6 | trim }}
    - name: state
      projected:
        sources:
          - configMap: {name: {{ $name }}-state, optional: true}
          - configMap: {name: {{ $name }}-change, optional: true}
    - {name: tmp, emptyDir: {}}
{{- end }}{{ end }}

{{- define "raftmq.change" -}}
{{ list .Release.Revision .Values.replicas .Values.replicationFactor .Values.brokerGroups | toJson | sha256sum | quote }}
{{- end }}

{{- $name := include "raftmq.name" . -}}
# Names the latest change. A Job that a timeout of Helm has left running ends when it sees another.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-change
  labels: {{ include "raftmq.labels" (list . "hook") }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  change: {{ include "raftmq.change" . }}
{{- range $script, $when := dict "before.sh" "pre" "after.sh" "post" }}{{ with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-hook{{ if eq $when "post" }}-after{{ end }}
  labels: {{ include "raftmq.labels" (list . "hook") }}
  annotations:
    helm.sh/hook: {{ $when }}-install,{{ $when }}-upgrade,{{ $when }}-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ int .Values.upgrades.timeoutSeconds }}
  template:
    {{- include "raftmq.pod" (list . "hook" (include "raftmq.hookPod" (list . $script))) | nindent 4 }}
{{- end }}{{ end }}

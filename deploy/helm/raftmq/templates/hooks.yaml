{{- $name := include "raftmq.name" . }}
{{- range $script, $when := dict "before.sh" "pre" "after.sh" "post" }}{{ with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # Both have one name, so that each ends any Job that a timeout of Helm has left running.
  name: {{ $name }}-hook
  labels: {{ include "raftmq.labels" (list . "hook") }}
  annotations:
    helm.sh/hook: {{ $when }}-install,{{ $when }}-upgrade,{{ $when }}-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ int .Values.upgrades.timeoutSeconds }}
  template:
    metadata:
      labels: {{ include "raftmq.labels" (list . "hook") }}
      annotations:
        raftmq/broker.conf: {{ include "raftmq.brokerConf" . | toJson }}
        raftmq/namesrv.conf: {{ include "raftmq.namesrvConf" . | toJson }}
        raftmq/profile: {{ include "raftmq.profile" . | toJson }}
    spec:
      {{- include "raftmq.podSpec" (list . 990) | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: hook
          {{- include "raftmq.container" . | nindent 10 }}
          command: {{ include "raftmq.script" (list . "hook.sh" $script) }}
          {{- if and (eq $when "pre") (or .Values.settings .Values.nameserver.settings) }}
          args:
            {{- range $server, $settings := dict "broker" .Values.settings "nameserver" .Values.nameserver.settings }}
            {{- range $key, $value := $settings }}
            - {{ print $server ":" $key "=" (include "raftmq.settingValue" $value) | include "raftmq.literal" }}
            {{- end }}
            {{- end }}
          {{- end }}
          env:
            {{- include "raftmq.environment" . | nindent 12 }}
            - {name: NAME, value: {{ $name }}}
            - {name: CLUSTER_NAME, value: {{ quote .Values.clusterName }}}
            - {name: REPLICAS, value: "{{ int .Values.replicas }}"}
            - {name: REPLICATION_FACTOR, value: "{{ int .Values.replicationFactor }}"}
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
        - {{ include "raftmq.filesVolume" (list . "hook") | indent 10 | trim }}
        - name: state
          projected:
            sources:
              - configMap: {name: {{ $name }}-state, optional: true}
        - {name: tmp, emptyDir: {}}
{{- end }}{{ end }}

{{- define "raftmq.nameserverPod" -}}
metadata:
  labels: {{ include "raftmq.labels" (list . "nameserver") }}
  annotations:
    raftmq/namesrv.conf: {{ include "raftmq.namesrvConf" . | toJson }}
spec:
  {{- include "raftmq.podSpec" (list . 990) | nindent 2 }}
  {{- include "raftmq.spread" (list . "nameserver") | nindent 2 }}
  terminationGracePeriodSeconds: 15
  containers:
    - name: nameserver
      {{- include "raftmq.container" . | nindent 6 }}
      command: [raftmq-nameserver, -c, /etc/raftmq/namesrv.conf]
      ports:
        - {name: http, containerPort: 9880}
      readinessProbe:
        httpGet: {path: /readyz, port: http}
        periodSeconds: 2
        timeoutSeconds: 5
      livenessProbe:
        httpGet: {path: /healthz, port: http}
        timeoutSeconds: 5
      resources: {{ toJson .Values.nameserver.resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/raftmq}
        - {name: files, mountPath: /etc/raftmq, readOnly: true}
  volumes:
    - {{ include "raftmq.filesVolume" (list . "nameserver") | indent 6 | trim }}
{{- end }}

{{- $name := print (include "raftmq.name" .) "-nameserver" }}
{{- $labels := include "raftmq.labels" (list . "nameserver") -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: routes, port: 9876}
---
{{ include "raftmq.budget" (list . "nameserver") }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
  annotations: {{ include "raftmq.claimNote" (list . $name "nameserver.storage" .Values.nameserver.storage) }}
spec:
  serviceName: {{ $name }}
  replicas: {{ int .Values.nameserver.replicas }}
  podManagementPolicy: Parallel
  # Brokers register every 10 s.
  minReadySeconds: 10
  selector: {matchLabels: {{ $labels }}}
  template:
    {{- include "raftmq.pod" (list . "nameserver" (include "raftmq.nameserverPod" .)) | nindent 4 }}
  {{- include "raftmq.claims" .Values.nameserver.storage | nindent 2 }}

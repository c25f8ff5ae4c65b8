{{/* The pod of a node. The hooks compare its checksum to tell whether the pods will restart. */}}
{{- define "raftmq.brokerPod" -}}
{{ include "raftmq.pod" (list . "broker" (include "raftmq.ownBrokerPod" .)) }}
{{- end }}

{{- define "raftmq.ownBrokerPod" -}}
{{- $labels := include "raftmq.labels" (list . "broker") -}}
metadata:
  labels: {{ $labels }}
  annotations: {{ merge (dict "raftmq/broker.conf" (include "raftmq.brokerConf" .)
                              "raftmq/profile" (include "raftmq.profile" .)
                              "raftmq/keys" (include "raftmq.secretName" .)
                              "kubectl.kubernetes.io/default-container" "raftmq")
                        .Values.podAnnotations | toJson }}
spec:
  {{- include "raftmq.podSpec" (list . 990) | nindent 2 }}
  {{- include "raftmq.spread" (list . "broker") | nindent 2 }}
  serviceAccountName: {{ include "raftmq.name" . }}
  # drain.sh takes up to 90 s more than the clients do.
  terminationGracePeriodSeconds: {{ add .Values.clientRefreshSeconds 120 }}
  {{- if .Values.placement.onePerHost }}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}
  {{- end }}
  {{- if .Values.placement.rackLabel }}
  initContainers:
    - name: find-rack
      {{- include "raftmq.container" . | nindent 6 }}
      workingDir: /tmp
      command: {{ include "raftmq.script" (list . "find-rack.sh") }}
      env:
        - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: RACK_LABEL, value: {{ quote .Values.placement.rackLabel }}}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: api, mountPath: /api, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  {{- end }}
  containers:
    - name: raftmq
      {{- include "raftmq.container" . | nindent 6 }}
      command: {{ include "raftmq.script" (list . "start.sh") }}
      env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        {{- include "raftmq.environment" . | nindent 8 }}
      ports:
        - {name: http, containerPort: 10915}
        - {name: grpc, containerPort: 8081}
      livenessProbe:
        httpGet: {path: /healthz, port: http}
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: http}
        periodSeconds: 2
        timeoutSeconds: 5
      {{- if gt (int .Values.replicas) 1 }}
      lifecycle:
        preStop:
          exec:
            # Kubernetes expands no variable here.
            command: [sh, -c, {{ .Files.Get "scripts/drain.sh" | toJson }}]
      {{- end }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/raftmq}
        - {name: files, mountPath: /etc/raftmq, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - {{ include "raftmq.filesVolume" (list . "broker") | indent 6 | trim }}
    - {name: tmp, emptyDir: {}}
    {{- if .Values.placement.rackLabel }}
    - name: api
      projected:
        sources:
          - serviceAccountToken: {path: token, expirationSeconds: 600}
          - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
    {{- end }}
{{- end }}

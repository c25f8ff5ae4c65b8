{{- $name := include "raftmq.name" . }}
{{- $own := include "raftmq.labels" (list . "monitoring") | fromJson }}
{{- $labels := merge (dict) $own .Values.monitoring.labels | toJson }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  # The rules expect the job "raftmq".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{ omit $own "app.kubernetes.io/component" | toJson }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [broker, nameserver]}
  podMetricsEndpoints:
    - {port: http, path: /metrics}
{{- end }}
{{- with .Values.monitoring.rules }}
{{- $groups := (fromYaml .).groups | required "monitoring.rules must be the text of a Prometheus rule file: use --set-file" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  groups: {{ toJson $groups }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
{{- $_ := (fromJson .).panels | required "monitoring.dashboard must be the JSON of a Grafana dashboard: use --set-file" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict "grafana_dashboard" "1") $own | toJson }}
data:
  raftmq.json: {{ toJson . }}
{{- end }}

{{- $name := include "raftmq.name" . }}
{{- $labels := include "raftmq.labels" (list . "broker") -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  # Pods must find each other before they can become ready.
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: http, port: 10915}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-grpc
  labels: {{ $labels }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: grpc, port: 8081}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
---
{{ include "raftmq.budget" (list . "broker") }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
  annotations: {{ include "raftmq.claimNote" (list . $name "storage" .Values.storage) }}
spec:
  serviceName: {{ $name }}
  replicas: {{ int .Values.replicas }}
  # A new broker group waits for all its nodes.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector: {matchLabels: {{ $labels }}}
  template:
    {{- include "raftmq.brokerPod" . | nindent 4 }}
  {{- include "raftmq.claims" .Values.storage | nindent 2 }}

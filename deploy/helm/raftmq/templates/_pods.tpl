{{/* What the pods share. */}}

{{/* Text for a command, an argument or a variable, in which Kubernetes would expand $(NAME). */}}
{{- define "raftmq.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{/* Takes (list $ FILE...), and gives a command that runs those scripts as one. */}}
{{- define "raftmq.script" -}}
{{- $text := "" }}
{{- range $file := rest . }}{{ $text = print $text ((first $).Files.Get (print "scripts/" $file)) }}{{ end -}}
[sh, -c, {{ include "raftmq.literal" $text }}, {{ last . }}]
{{- end }}

{{/* Takes (list $ USER). */}}
{{- define "raftmq.podSpec" -}}
{{- $values := (first .).Values -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: {{ last . }}
  runAsGroup: {{ last . }}
  fsGroup: {{ last . }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
nodeSelector: {{ toJson $values.placement.nodeSelector }}
tolerations: {{ toJson $values.placement.tolerations }}
{{- $secrets := list }}
{{- $global := ($values.global).imagePullSecrets }}
{{- range concat (kindIs "slice" $global | ternary $global list) $values.image.pullSecrets }}
{{- if kindIs "map" . }}{{ $secrets = append $secrets .name }}{{ else }}{{ $secrets = append $secrets . }}{{ end }}
{{- end }}
{{- with uniq $secrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "raftmq.confinement" -}}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Takes (list $ IMAGE). global.imageRegistry replaces the image's own registry, if it names another.
A parent chart shares `global`, so a value of another type there is not meant for this chart. */}}
{{- define "raftmq.image" -}}
{{- $registry := ((first .).Values.global).imageRegistry -}}
{{- $prefix := print (trimSuffix "/" (toString $registry)) "/" -}}
{{- if and $registry (kindIs "string" $registry) (not (hasPrefix $prefix (last .))) -}}
{{ print $prefix (regexReplaceAll "^(localhost|[^/]*[.:][^/]*)/" (last $) "") | quote }}
{{- else -}}
{{ quote (last $) }}
{{- end }}
{{- end }}

{{- define "raftmq.container" -}}
image: {{ include "raftmq.image" (list . (print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion))) }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{ include "raftmq.confinement" . }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "raftmq.spread" -}}
{{- $placement := (first .).Values.placement -}}
topologySpreadConstraints:
  {{- range list $placement.rackLabel "kubernetes.io/hostname" | compact | uniq }}
  - topologyKey: {{ quote . }}
    maxSkew: 1
    whenUnsatisfiable: {{ and (eq (last $) "broker") (eq . $placement.rackLabel) | ternary "DoNotSchedule" "ScheduleAnyway" }}
    nodeTaintsPolicy: Honor
    labelSelector: {matchLabels: {{ include "raftmq.labels" $ }}}
  {{- end }}
{{- end }}

{{/* The variables of a node, and of a hook that acts like one. */}}
{{- define "raftmq.environment" -}}
- {name: DOMAIN, value: {{ include "raftmq.domain" . }}}
- {name: CLIENT_REFRESH, value: "{{ int .Values.clientRefreshSeconds }}"}
- {name: TMPDIR, value: /tmp}
- {name: XDG_CONFIG_HOME, value: /etc}
- {name: RAFTMQ_PROFILE, value: pod}
{{- with .Values.archive.webIdentity }}{{ if .roleArn }}
- {name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /etc/raftmq/archive.token}
- {name: AWS_ROLE_ARN, value: {{ include "raftmq.literal" .roleArn }}}
{{- with .stsEndpoint }}
- {name: AWS_ENDPOINT_URL_STS, value: {{ include "raftmq.literal" . }}}
{{- end }}
{{- end }}{{ end }}
{{- end }}

{{/* Takes a `storage` value. */}}
{{- define "raftmq.claims" -}}
volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .className }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ quote .size }}}
{{- end }}

{{/* Takes (list $ STATEFULSET KEY VALUE), and gives the annotations that note a `storage` value.
     Kubernetes rejects another one too, but only after the hook and all other changes have run. */}}
{{- define "raftmq.claimNote" -}}
{{- $note := printf "{size: %s, className: %q}" (last .).size (last .).className -}}
{{- $running := lookup "apps/v1" "StatefulSet" (first .).Release.Namespace (index . 1) -}}
{{- $earlier := dig "metadata" "annotations" "raftmq/storage" $note $running -}}
{{- if ne $earlier $note -}}
{{- fail (printf "%s must stay %s: enlarge the claims themselves" (index . 2) $earlier) -}}
{{- end -}}
{{ dict "raftmq/storage" $note | toJson }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "raftmq.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "raftmq.name" (first .) }}-{{ last . }}
  labels: {{ include "raftmq.labels" . }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {{ include "raftmq.labels" . }}}
{{- end }}

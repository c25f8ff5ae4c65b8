{{/* Applies the user's podTemplates to a pod. */}}

{{/* Takes (list BASE PATCH), and changes the map BASE. A null removes a key. Sprig's merge would
     skip false and replace lists. */}}
{{- define "raftmq.mergeMap" -}}
{{- $base := first . }}
{{- range $key, $value := last . }}
  {{- $old := index $base $key }}
  {{- if kindIs "invalid" $value }}
    {{- $_ := unset $base $key }}
  {{- else if and (kindIs "map" $value) (kindIs "map" $old) }}
    {{- include "raftmq.mergeMap" (list $old $value) }}
  {{- else if and (kindIs "slice" $value) (kindIs "slice" $old) $value (kindIs "map" (first $value)) }}
    {{- include "raftmq.mergeList" (list $base $key $value) }}
  {{- else if has $key (list "containers" "initContainers") }}
    {{- include "raftmq.mergeList" (list $base $key $value) }}
  {{- else }}
    {{- $_ := set $base $key (deepCopy $value) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes (list BASE KEY ITEMS). An item changes the one of its name, or else is appended. The
     container "*" changes all. */}}
{{- define "raftmq.mergeList" -}}
{{- $base := first . }}
{{- $key := index . 1 }}
{{- $id := get (dict "volumeMounts" "mountPath" "topologySpreadConstraints" "topologyKey") $key | default "name" }}
{{- range $item := last . }}
  {{- $name := get $item $id | toString }}
  {{- $found := eq $name "*" }}
  {{- range $old := index $base $key }}
    {{- if and $name (has $name (list "*" (get $old $id))) }}
      {{- if eq $key "env" }}{{ $_ := unset $old "value" }}{{ $_ = unset $old "valueFrom" }}{{ end }}
      {{- include "raftmq.mergeMap" (list $old (omit $item $id)) }}
      {{- $found = true }}
    {{- end }}
  {{- end }}
  {{- if not $found }}
    {{- if and (has $key (list "containers" "initContainers")) (not $item.image) }}
      {{- fail (printf "podTemplates: a pod has no container %s, and a new one needs an image; \"*\" names every container" $name) }}
    {{- end }}
    {{- $_ := set $base $key (append (index $base $key | default list) (deepCopy $item)) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes (list OWN MERGED). Fails if a selector, a file or a variable of the chart has changed.
     A RAFTMQ_ variable would override the configuration, which the hook has checked. */}}
{{- define "raftmq.checkMerged" -}}
{{- $own := first . }}
{{- $merged := last . }}
{{- range $part := list "labels" "annotations" }}
  {{- range $key, $value := index $own.metadata $part }}
    {{- if and (or (eq $part "labels") (hasPrefix "raftmq/" $key)) (ne $value (dig "metadata" $part $key "" $merged)) }}
      {{- fail (printf "podTemplates: the chart decides %s" $key) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $before := first $own.spec.containers }}
{{- $names := list }}
{{- range $before.env }}{{ $names = append $names .name }}{{ end }}
{{- range (first $merged.spec.containers).env }}
  {{- if and (or (has .name $names) (hasPrefix "RAFTMQ_" .name)) (not (has . ($before.env | default list))) }}
    {{- fail (printf "podTemplates: the chart decides %s; use `settings` or the chart's other values" .name) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes (list $ COMPONENT TEXT), where TEXT is the chart's own template of the pod. */}}
{{- define "raftmq.pod" -}}
{{- $templates := (first .).Values.podTemplates | default dict }}
{{- $pod := fromYaml (last .) }}
{{- with $pod.Error }}{{ fail . }}{{ end }}
{{- range list "all" (index . 1) }}
  {{- include "raftmq.mergeMap" (list $pod (get $templates . | default dict)) }}
{{- end }}
{{- include "raftmq.checkMerged" (list (fromYaml (last .)) $pod) }}
{{- toYaml $pod }}
{{- end }}

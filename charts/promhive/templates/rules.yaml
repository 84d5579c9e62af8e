{{- include "promhive.values" . -}}
{{- if .Values.defaultRules.create }}
{{- $values := .Values.defaultRules }}
{{- $ofJob := ternary .Values.serviceMonitor.interval (.Values.scrapeConfigs.promhive).scrape_interval .Values.serviceMonitor.enabled }}
{{- $ownInterval := coalesce $ofJob (.Values.extraConfig.global).scrape_interval (.Values.server.global).scrape_interval "1m" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "promhive.fullname" . }}-rules
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "server") | nindent 4 }}
data:
  {{- range $file, $text := .Files.Glob "rules/*.yaml" }}
  {{- $groups := list }}
  {{- range $group := (toString $text | replace "< 3 * 30s" (print "< 3 * " $ownInterval) | fromYaml).groups }}
  {{- $rules := list }}
  {{- range $rule := $group.rules }}
  {{- if not (index $values.disabled (default $rule.record $rule.alert)) }}
  {{- if and $rule.alert $values.additionalRuleLabels }}
  {{- $_ := set $rule "labels" (mergeOverwrite (default dict $rule.labels) $values.additionalRuleLabels) }}
  {{- end }}
  {{- $rules = append $rules $rule }}
  {{- end }}
  {{- end }}
  {{- if and $rules (not (index $values.disabled $group.name)) (include "promhive.hasJob" (dict "root" $ "group" $group.name)) }}
  {{- $groups = append $groups (merge (dict "rules" $rules) $group) }}
  {{- end }}
  {{- end }}
  {{- if $groups }}
  default_{{ trimSuffix ".yaml" (base $file) }}.yml: |
    {{- toYaml (dict "groups" $groups) | nindent 4 }}
  {{- end }}
  {{- end }}
{{- end }}

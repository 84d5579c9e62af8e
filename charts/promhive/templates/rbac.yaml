{{- include "promhive.values" . -}}
{{- if .Values.rbac.create }}
{{- $name := printf "%s-%s" .Release.Namespace (include "promhive.fullname" .) }}
{{- $server := dict "root" . "component" "server" "account" (include "promhive.serviceAccount" .) }}
{{- $discovery := include "promhive.discoveryRules" . }}
{{- $resources := include "promhive.resourceRules" .Values.monitors }}
{{- if and .Values.monitors.enabled .Values.monitors.namespaces }}
{{- include "promhive.grant" (merge (dict "name" $name "rules" $discovery) $server) }}
{{- include "promhive.grant" (merge (dict "name" $name "rules" $resources "namespaces" .Values.monitors.namespaces) $server) }}
{{- with .Values.monitors.prometheus }}
{{- $rules := "- { apiGroups: [monitoring.coreos.com], resources: [prometheuses], verbs: [get, list, watch] }" }}
{{- include "promhive.grant" (merge (dict "name" (print $name "-prometheus") "rules" $rules "namespaces" (list (dir .))) $server) }}
{{- end }}
{{- else }}
{{- include "promhive.grant" (merge (dict "name" $name "rules" (print $discovery $resources)) $server) }}
{{- end }}
{{- if .Values.hive.enabled }}
{{- /* A pod that shuts down checks whether it was removed by scaling down. */}}
{{- $set := include "promhive.fullname" . }}
{{- $rules := printf "- { apiGroups: [apps], resources: [statefulsets], resourceNames: [%s], verbs: [get] }" $set }}
{{- include "promhive.grant" (merge (dict "name" $set "rules" $rules "namespaces" (list .Release.Namespace)) $server) }}
{{- end }}
{{- end }}

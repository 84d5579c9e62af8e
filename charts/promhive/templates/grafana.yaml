{{- include "promhive.values" . -}}
{{- $name := include "promhive.fullname" . }}
{{- $labels := include "promhive.labels" (dict "root" . "component" "dashboards") }}
{{- with .Values.grafana.dashboards }}
{{- if .enabled }}
{{- $values := . }}
{{- range $file, $text := $.Files.Glob "dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard-{{ trimSuffix ".json" (base $file) }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
    {{ $values.label }}: {{ $values.labelValue | quote }}
  {{- with $values.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
data:
  {{ base $file }}: |
    {{- toString $text | trim | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
{{- $access := include "promhive.accessSecret" . }}
{{- with .Values.grafana.datasource }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-datasource
  namespace: {{ $.Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
    {{ .label }}: {{ .labelValue | quote }}
data:
  {{ $name }}.yaml: |
    apiVersion: 1
    datasources:
      - name: {{ .name }}
        uid: {{ .uid }}
        type: prometheus
        access: proxy
        isDefault: {{ .isDefault }}
        url: {{ lower $.Values.server.probeScheme }}://{{ $name }}.{{ $.Release.Namespace }}:{{ $.Values.server.service.servicePort }}{{ include "promhive.routePrefix" $.Values.server }}/
        jsonData: { httpMethod: POST, timeInterval: {{ default "1m" $.Values.server.global.scrape_interval }}{{ if $access }}, httpHeaderName1: Authorization{{ end }} }
        {{- if $access }}
        secureJsonData: { httpHeaderValue1: Bearer $PROMHIVE_TOKEN }
        {{- end }}
      {{- if $.Values.alertmanager.enabled }}
      - name: {{ .name }} Alertmanager
        uid: {{ .uid }}-alertmanager
        type: alertmanager
        access: proxy
        url: http://{{ $name }}-alertmanager.{{ $.Release.Namespace }}:9093{{ include "promhive.routePrefix" $.Values.alertmanager }}/
        jsonData: { implementation: prometheus, handleGrafanaManagedAlerts: false{{ if $access }}, httpHeaderName1: Authorization{{ end }} }
        {{- if $access }}
        secureJsonData: { httpHeaderValue1: Bearer $PROMHIVE_TOKEN }
        {{- end }}
      {{- end }}
{{- end }}
{{- end }}

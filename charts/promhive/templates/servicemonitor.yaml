{{- include "promhive.values" . -}}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "promhive.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "server") | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ include "promhive.name" . }}
      app.kubernetes.io/instance: {{ .Release.Name }}
  endpoints:
    {{- range $component := compact (list "server" (ternary "alertmanager" "" .Values.alertmanager.enabled)) }}
    {{- $values := get $.Values $component }}
    - port: http
      path: {{ include "promhive.routePrefix" $values }}/metrics
      {{- if eq (toString $values.probeScheme) "HTTPS" }}
      scheme: https
      tlsConfig: { insecureSkipVerify: true }
      {{- end }}
      {{- with include "promhive.accessSecret" $ }}
      authorization: { credentials: { name: {{ . }}, key: token } }
      {{- end }}
      {{- with $.Values.serviceMonitor.interval }}
      interval: {{ . }}
      {{- end }}
      relabelings:
        - { sourceLabels: [__meta_kubernetes_service_label_app_kubernetes_io_component], regex: {{ $component }}, action: keep }
    {{- end }}
{{- end }}

{{- include "promhive.values" . -}}
{{- if .Values.serviceAccounts.server.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "promhive.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "server") | nindent 4 }}
  {{- with .Values.serviceAccounts.server.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

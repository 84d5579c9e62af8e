{{- include "promhive.values" . -}}
{{- $name := include "promhive.fullname" . }}
{{- $parts := list (dict "component" "server" "name" $name "ingress" .Values.server.ingress) }}
{{- if .Values.alertmanager.enabled }}
{{- $parts = append $parts (dict "component" "alertmanager" "name" (printf "%s-alertmanager" $name) "ingress" .Values.alertmanager.ingress) }}
{{- end }}
{{- range $part := $parts }}
{{- with $part.ingress }}
{{- if .enabled }}
{{- $ingress := . }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $part.name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" $ "component" $part.component) | nindent 4 }}
  {{- with .annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .ingressClassName }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .tls }}
  tls: {{ toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range (default (list "") .hosts) }}
    - http:
        paths:
          - path: {{ $ingress.path }}
            pathType: {{ $ingress.pathType }}
            backend:
              service:
                name: {{ $part.name }}
                port: { name: http }
      {{- with . }}
      host: {{ . | quote }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}

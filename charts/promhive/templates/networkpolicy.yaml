{{- include "promhive.values" . -}}
{{- /* Who may reach the pods: the parts of this release each other, and networkPolicy.from the web servers and their sidecars. */ -}}
{{- if .Values.networkPolicy.enabled }}
{{- $name := include "promhive.fullname" . }}
{{- $from := .Values.networkPolicy.from }}
{{- $web := list (dict "component" "server" "web" .Values.server) }}
{{- if .Values.alertmanager.enabled }}
{{- $web = append $web (dict "component" "alertmanager" "web" .Values.alertmanager) }}
{{- end }}
{{- $parts := $web }}
{{- if (index .Values "kube-state-metrics").enabled }}
{{- $parts = append $parts (dict "component" "kube-state-metrics") }}
{{- end }}
{{- if and .Values.hive.enabled (not .Values.hive.nats.urls) }}
{{- $parts = append $parts (dict "component" "nats") }}
{{- end }}
{{- range $part := $parts }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-{{ $part.component }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" $ "component" $part.component) | nindent 4 }}
spec:
  policyTypes: [Ingress]
  podSelector:
    matchLabels: {{ include "promhive.selectorLabels" (dict "root" $ "component" $part.component) | nindent 6 }}
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ include "promhive.name" $ }}
              app.kubernetes.io/instance: {{ $.Release.Name }}
    {{- with $part.web }}
    - ports:
        - { port: http }
        {{- $sidecars := list }}
        {{- range .sidecarContainers }}
        {{- $sidecars = append $sidecars . }}
        {{- end }}
        {{- range .extraInitContainers }}
        {{- if eq (toString .restartPolicy) "Always" }}
        {{- $sidecars = append $sidecars . }}
        {{- end }}
        {{- end }}
        {{- range $sidecars }}
        {{- range .ports }}
        - { port: {{ .containerPort }}, protocol: {{ default "TCP" .protocol }} }
        {{- end }}
        {{- end }}
      {{- with $from }}
      from: {{ toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}

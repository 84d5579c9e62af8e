{{- include "promhive.values" . -}}
{{- $name := include "promhive.fullname" . }}
{{- $part := dict "root" . "component" "server" }}
{{- with .Values.server.service }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  selector: {{ include "promhive.selectorLabels" $part | nindent 4 }}
  ports:
    - name: http
      port: {{ .servicePort }}
      targetPort: http
      {{- if and .nodePort (ne .type "ClusterIP") }}
      nodePort: {{ .nodePort }}
      {{- end }}
{{- end }}
---
# Names for the nodes themselves: they ask each other, ready or not.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "promhive.selectorLabels" $part | nindent 4 }}
  ports:
    - { name: nodes, port: 9090, targetPort: http }

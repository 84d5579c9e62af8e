{{- include "promhive.values" . -}}
{{- $name := include "promhive.fullname" . }}
{{- if and .Values.server.podDisruptionBudget.enabled (gt (int .Values.server.replicaCount) 1) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "server") | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.server.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{ include "promhive.selectorLabels" (dict "root" . "component" "server") | nindent 6 }}
{{- end }}
{{- if and .Values.alertmanager.enabled .Values.alertmanager.podDisruptionBudget.enabled (gt (int .Values.alertmanager.replicaCount) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-alertmanager
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "alertmanager") | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.alertmanager.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{ include "promhive.selectorLabels" (dict "root" . "component" "alertmanager") | nindent 6 }}
{{- end }}
{{- if and .Values.hive.enabled (not .Values.hive.nats.urls) (gt (int .Values.hive.nats.replicaCount) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-nats
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "nats") | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "promhive.selectorLabels" (dict "root" . "component" "nats") | nindent 6 }}
{{- end }}

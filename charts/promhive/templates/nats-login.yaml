{{- include "promhive.values" . -}}
{{- $logins := fromJsonArray (include "promhive.natsLogins" .) }}
{{- if and $logins (not .Values.hive.nats.login.existingSecret) }}
{{- $name := (first $logins).secret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "nats") | nindent 4 }}
  annotations:
    # Old pods need it during a rollback, and other clients keep their password after a reinstallation
    helm.sh/resource-policy: keep
data:
  password: {{ include "promhive.natsPassword" (list . $name) | default (randAlphaNum 40 | b64enc) | quote }}
{{- end }}

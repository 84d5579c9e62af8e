{{- include "promhive.values" . -}}
{{- if and .Values.hive.enabled (not .Values.hive.nats.urls) }}
{{- $name := printf "%s-nats" (include "promhive.fullname" .) }}
{{- $part := dict "root" . "component" "nats" }}
{{- $login := include "promhive.natsLogin" . }}
{{- $logins := fromJsonArray (include "promhive.natsLogins" .) }}
{{- with .Values.hive.nats }}
{{- $routes := list }}
{{- range $i := until (int .replicaCount) }}
{{- $routes = append $routes (printf "nats://%s-%d.%s:6222" $name $i $name) }}
{{- end }}
{{- if ne $login "required" }}
# WARNING: every pod that reaches this NATS can read and write all samples. See "Turn on the login" in docs/reference/kubernetes.md.
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
  # An upgrade checks that its pods can work with these
  annotations:
    promhive.io/login: {{ $login }}
    promhive.io/logins: {{ toJson $logins | quote }}
data:
  {{- /* A container that restarts before its pod is replaced reads the new files. So none depends on the login */}}
  nats.conf: |
    listen: "0.0.0.0:4222"
    http: "0.0.0.0:8222"
    server_name: $POD_NAME
    ping_interval: "10s"
    jetstream {
      store_dir: "/data"
      max_file: {{ include "promhive.natsMaxFile" . }}
      sync_interval: always
    }
    {{- if gt (int .replicaCount) 1 }}
    cluster {
      name: {{ $name }}
      listen: "0.0.0.0:6222"
      routes: {{ toJson $routes }}
    }
    {{- end }}
  # For pods with a password. Their start script sets the variables
  login.conf: |
    include nats.conf
    authorization: $NATS_AUTHORIZATION
    {{- if gt (int .replicaCount) 1 }}
    cluster {
      name: {{ $name }}
      listen: "0.0.0.0:6222"
      routes: $NATS_ROUTES
      authorization: $NATS_AUTHORIZATION
    }
    {{- end }}
  second-login.conf: |
    include login.conf
    authorization: { users: $NATS_USERS, timeout: 15 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "promhive.selectorLabels" $part | nindent 4 }}
  ports:
    - { name: client, port: 4222 }
    - { name: cluster, port: 6222 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  replicas: {{ .replicaCount }}
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "promhive.selectorLabels" $part | nindent 6 }}
  template:
    metadata:
      labels: {{ include "promhive.labels" $part | nindent 8 }}
        {{- with .podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        {{- with .podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        # NATS reads its configuration only at the start, so a change must restart the pods
        promhive.io/max-file: {{ include "promhive.natsMaxFile" . | quote }}
    spec:
      automountServiceAccountToken: false
      {{- include "promhive.pod" (merge (dict "values" . "user" 1000) $part) | nindent 6 }}
      containers:
        - name: nats
          image: {{ .image.repository }}:{{ .image.tag }}
          {{- if $logins }}
          command:
            - sh
            - -ec
            - |
              {{- include "promhive.natsStartScript" (dict "mode" $login "logins" $logins "routes" $routes) | nindent 14 }}
            - nats-server
          {{- end }}
          args: [--config=/etc/nats/{{ if not $logins }}nats{{ else if and .login.second (eq $login "required") }}second-login{{ else }}login{{ end }}.conf]
          securityContext: {{ include "promhive.containerSecurity" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports:
            - { name: client, containerPort: 4222 }
            - { name: cluster, containerPort: 6222 }
            - { name: monitor, containerPort: 8222 }
          startupProbe:
            httpGet: { path: /healthz, port: monitor }
            periodSeconds: 5
            timeoutSeconds: 15
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: '/healthz?js-enabled-only=true', port: monitor }
            {{- include "promhive.livenessTimes" . | nindent 12 }}
          readinessProbe:
            httpGet: { path: '/healthz?js-server-only=true', port: monitor }
            # Rollouts and drains stop the next server when this one is ready. Until then, DNS caches must have its new address
            initialDelaySeconds: 40
            {{- include "promhive.readinessTimes" . | nindent 12 }}
          resources: {{ toYaml .resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/nats }
            {{- range $logins }}
            - { name: {{ .volume }}, mountPath: /etc/{{ .volume }}, readOnly: true }
            {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ $name }} }
        {{- range $logins }}
        {{- include "promhive.natsLoginVolume" . | nindent 8 }}
        {{- end }}
        {{- if not .persistentVolume.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
  {{- if .persistentVolume.enabled }}
  volumeClaimTemplates:
    {{- include "promhive.claims" (dict "root" $ "set" $name "volume" .persistentVolume) | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}

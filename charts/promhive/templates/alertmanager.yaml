{{- include "promhive.values" . -}}
{{- if .Values.alertmanager.enabled }}
{{- $name := printf "%s-alertmanager" (include "promhive.fullname" .) }}
{{- $part := dict "root" . "component" "alertmanager" }}
{{- with .Values.alertmanager }}
{{- $peers := gt (int .replicaCount) 1 }}
{{- $follows := and .configs.enabled $.Values.rbac.create }}
{{- $config := .config }}
{{- $names := list }}
{{- range .config.receivers }}
{{- $names = append $names .name }}
{{- end }}
{{- include "promhive.checkReceivers" (list .config.route $names) }}
{{- if not (has "null" $names) }}
{{- $config = merge (dict "receivers" (append .config.receivers (dict "name" "null"))) .config }}
{{- end }}
{{- if .templates }}
{{- $config = merge (dict "templates" (list "/etc/alertmanager/config/*.tmpl")) $config }}
{{- end }}
{{- $prefix := include "promhive.routePrefix" . }}
{{- $flags := list "config.file=/etc/alertmanager/config/alertmanager.yml" "storage.path=/data" }}
{{- $flags = concat $flags (list "config.auto-reload" "config.auto-reload-interval=10s" "config.fallback-path=/data/last-valid-config") }}
{{- /* release 0.11 would let a request that hangs last that long */}}
{{- if include "promhive.imageIsAtLeast" (list $ "0.12") }}
{{- $flags = concat $flags (list "notify.retry-for=72h" "silences.send-resolved") }}
{{- end }}
{{- $access := include "promhive.accessSecret" $ }}
{{- if $access }}
{{- $flags = append $flags "web.access.file=/etc/access/access.yml" }}
{{- end }}
{{- with .baseURL }}
{{- $flags = append $flags (print "web.external-url=" .) }}
{{- end }}
{{- if $follows }}
{{- $flags = append $flags "kubernetes.configs" }}
{{- $files := include "promhive.trustedNamespaces" (list $ "" .configs.fileNamespaces) }}
{{- range $flag, $value := dict "selector" .configs.selector "namespaces" (join "," .configs.namespaces) "file-namespaces" $files }}
{{- if $value }}
{{- $flags = append $flags (printf "kubernetes.configs.%s=%s" $flag $value) }}
{{- end }}
{{- end }}
{{- if .configs.anyNamespace }}
{{- $flags = append $flags "kubernetes.configs.any-namespace" }}
{{- end }}
{{- end }}
{{- if $peers }}
{{- /* an IPv6 address needs the brackets, and an IPv4 address may have them */}}
{{- $flags = concat $flags (list "cluster.listen-address=0.0.0.0:9094" "cluster.advertise-address=[$(POD_IP)]:9094") }}
{{- /* a restarted pod has a new address, and the old one would count as a failed peer for six hours */}}
{{- $flags = append $flags "cluster.reconnect-timeout=5m" }}
{{- range $i := until (int .replicaCount) }}
{{- $flags = append $flags (printf "cluster.peer=%s-%d.%s-peers:9094" $name $i $name) }}
{{- end }}
{{- else }}
{{- $flags = append $flags "cluster.listen-address=" }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
stringData:
  alertmanager.yml: |
    {{- toYaml $config | nindent 4 }}
  {{- range $file, $text := .templates }}
  {{ trimSuffix ".tmpl" $file }}.tmpl: {{ toJson $text }}
  {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
  {{- with .service.annotations }}
  annotations: {{ toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .service.type }}
  selector: {{ include "promhive.selectorLabels" $part | nindent 4 }}
  ports:
    - name: http
      port: 9093
      targetPort: http
      {{- if and .service.nodePort (ne .service.type "ClusterIP") }}
      nodePort: {{ .service.nodePort }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "promhive.selectorLabels" $part | nindent 4 }}
  ports:
    - { name: alerts, port: 9093, targetPort: http }
    - { name: peers-tcp, port: 9094 }
    - { name: peers-udp, port: 9094, protocol: UDP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  replicas: {{ .replicaCount }}
  serviceName: {{ $name }}-peers
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "promhive.selectorLabels" $part | nindent 6 }}
  template:
    metadata:
      labels: {{ include "promhive.labels" $part | nindent 8 }}
        {{- with .podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .podAnnotations }}
      annotations: {{ toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- if $follows }}
      serviceAccountName: {{ $name }}
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      {{- include "promhive.pod" (merge (dict "values" . "user" 1000) $part) | nindent 6 }}
      containers:
        - name: alertmanager
          image: {{ include "promhive.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          securityContext: {{ include "promhive.containerSecurity" . | nindent 12 }}
          args: {{ include "promhive.args" (dict "command" "alertmanager" "flags" $flags "values" .) | nindent 12 }}
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- with .env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: http, containerPort: 9093 }
            - { name: peers-tcp, containerPort: 9094 }
            - { name: peers-udp, containerPort: 9094, protocol: UDP }
          livenessProbe:
            httpGet: { path: {{ $prefix }}/-/healthy, port: http }
            initialDelaySeconds: 10
            {{- include "promhive.livenessTimes" . | nindent 12 }}
          readinessProbe:
            httpGet: { path: {{ $prefix }}/-/ready, port: http }
            {{- include "promhive.readinessTimes" . | nindent 12 }}
          resources: {{ toYaml .resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
              {{- with .persistence.subPath }}
              subPath: {{ . }}
              {{- end }}
            - { name: config, mountPath: /etc/alertmanager/config }
            - { name: tmp, mountPath: /tmp }
            {{- if $access }}
            - { name: access, mountPath: /etc/access, readOnly: true }
            {{- end }}
            {{- include "promhive.extraVolumeMounts" . | trim | nindent 12 }}
        {{- include "promhive.sidecars" . | trim | nindent 8 }}
      volumes:
        - name: config
          secret: { secretName: {{ $name }} }
        - name: tmp
          emptyDir: {}
        {{- if $access }}
        - name: access
          secret: { secretName: {{ $access }} }
        {{- end }}
        {{- include "promhive.dataVolume" (dict "root" $ "set" $name "volume" .persistence "replicas" .replicaCount) | trim | nindent 8 }}
        {{- include "promhive.extraVolumes" . | trim | nindent 8 }}
  {{- if and .persistence.enabled (not .persistence.existingClaim) }}
  volumeClaimTemplates:
    {{- include "promhive.claims" (dict "root" $ "set" $name "volume" .persistence) | nindent 4 }}
  {{- end }}
{{- if $follows }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
{{- $grant := dict "name" (printf "%s-%s" $.Release.Namespace $name) "account" $name "namespaces" .configs.namespaces "rules" (include "promhive.alertmanagerRules" .) }}
{{- include "promhive.grant" (merge $grant $part) }}
{{- end }}
{{- end }}
{{- end }}

{{- include "promhive.values" . -}}
{{- include "promhive.checkHiveChange" . -}}
{{- include "promhive.checkNatsLogin" . -}}
{{- $logins := fromJsonArray (include "promhive.natsLogins" .) }}
{{- $name := include "promhive.fullname" . }}
{{- $part := dict "root" . "component" "server" }}
{{- with .Values.server }}
{{- $prefix := include "promhive.routePrefix" . }}
{{- $flags := list "config.file=/etc/promhive/prometheus.yml" "config.auto-reload" "storage.tsdb.path=/data" (print "storage.tsdb.retention.time=" .retention) }}
{{- $flags = append $flags "config.fallback-path=/data/last-valid-config" }}
{{- with .retentionSize }}
{{- $flags = append $flags (print "storage.tsdb.retention.size=" .) }}
{{- end }}
{{- if and .keepAvailability (include "promhive.imageIsAtLeast" (list $ "0.12")) }}
{{- $flags = append $flags "storage.keep-availability" }}
{{- end }}
{{- if include "promhive.imageIsAtLeast" (list $ "0.12") }}
{{- /* The server tells a new installation by its empty volume. Helm cannot: Argo CD calls every upgrade an installation. */}}
{{- $flags = append $flags "storage.dense-if-new" }}
{{- end }}
{{- if .retentionRules }}
{{- include "promhive.checkRetentionRules" $ }}
{{- $flags = append $flags "storage.retention.file=/etc/promhive/retention.yml" }}
{{- end }}
{{- $access := include "promhive.accessSecret" $ }}
{{- if $access }}
{{- $flags = append $flags "web.access.file=/etc/access/access.yml" }}
{{- else if include "promhive.imageIsAtLeast" (list $ "0.12") }}
{{- /* For dismissing blind spots. Without an access file, everybody can already set a silence in the Alertmanager. */}}
{{- $flags = append $flags "web.enable-silences" }}
{{- end }}
{{- if and ($.Values.defaultRules.disabled).BlindSpot (include "promhive.imageIsAtLeast" (list $ "0.12")) }}
{{- $flags = append $flags "no-blind-spots.notify" }}
{{- end }}
{{- with .baseURL }}
{{- $flags = append $flags (print "web.external-url=" .) }}
{{- end }}
{{- with $.Values.monitors }}
{{- if .enabled }}
{{- $flags = append $flags "kubernetes.monitors" }}
{{- $files := include "promhive.trustedNamespaces" (list $ .prometheus .fileNamespaces) }}
{{- $rules := include "promhive.trustedNamespaces" (list $ .prometheus .unrestrictedRuleNamespaces) }}
{{- range $flag, $value := dict "selector" .selector "namespace-selector" .namespaceSelector "namespaces" (join "," .namespaces) "prometheus" .prometheus "file-namespaces" $files "unrestricted-rule-namespaces" $rules }}
{{- if $value }}
{{- $flags = append $flags (printf "kubernetes.monitors.%s=%s" $flag $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if $.Values.rbac.create }}
{{- $flags = append $flags (print "kubernetes.dashboards=" $.Values.grafana.dashboards.label) }}
{{- end }}
{{- if $.Values.hive.enabled }}
{{- $flags = concat $flags (list
  (print "cluster.nats=" (include "promhive.nats" $))
  (print "cluster.hive=" $.Values.hive.name)
  "cluster.name=$(POD_NAME)"
  (printf "cluster.address=%s://$(POD_NAME).%s-nodes:9090%s" (lower .probeScheme) $name $prefix)
  (print "cluster.replicas=" $.Values.hive.copies)
  (print "cluster.stateful-set=" $name)) }}
{{- with include "promhive.natsLogSize" $ }}
{{- $flags = append $flags (printf "cluster.nats-log-size=%sB" .) }}
{{- end }}
{{- if $.Values.hive.nats.credentialsSecret }}
{{- $flags = append $flags "cluster.nats-credentials=/etc/nats/credentials" }}
{{- end }}
{{- if $logins }}
{{- $flags = append $flags "cluster.nats-password-file=/etc/nats-login/password" }}
{{- end }}
{{- /* The password of external servers may change in its Secret, so running nodes could have different ones */}}
{{- $mode := include "promhive.natsLogin" $ }}
{{- if and $mode (include "promhive.imageIsAtLeast" (list $ "0.12")) }}
{{- range $logins }}
{{- $flags = append $flags (printf "cluster.password-file=/etc/%s/password" .volume) }}
{{- end }}
{{- if eq $mode "optional" }}
{{- $flags = append $flags "cluster.password-file=" }}
{{- end }}
{{- end }}
{{- end }}
{{- /* the kubelet knows no password */}}
{{- $flags = append $flags "web.open-probes" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  replicas: {{ .replicaCount }}
  serviceName: {{ $name }}-nodes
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
      serviceAccountName: {{ include "promhive.serviceAccount" $ }}
      terminationGracePeriodSeconds: {{ default (ternary 3600 120 $.Values.hive.enabled) .terminationGracePeriodSeconds }}
      {{- include "promhive.pod" (merge (dict "values" . "user" 1000) $part) | nindent 6 }}
      containers:
        - name: promhive
          image: {{ include "promhive.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          securityContext: {{ include "promhive.containerSecurity" . | nindent 12 }}
          args: {{ include "promhive.args" (dict "command" "serve" "flags" $flags "values" .) | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- if and $.Values.hive.enabled (ne (toString $.Values.hive.zoneAware) "false") }}
            - name: PROMHIVE_POD_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: PROMHIVE_KUBERNETES_NODE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- end }}
            {{- with .env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: http, containerPort: 9090 }
          # recovering a large head takes a while, and the server says that it lives meanwhile
          startupProbe:
            httpGet: { path: {{ $prefix }}/-/healthy, port: http, scheme: {{ .probeScheme }} }
            periodSeconds: 5
            timeoutSeconds: 15
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: {{ $prefix }}/-/healthy, port: http, scheme: {{ .probeScheme }} }
            {{- include "promhive.livenessTimes" . | nindent 12 }}
          # rollouts and the disruption budget stop the next pod when this one is ready, so it must have its replicas by then
          readinessProbe:
            httpGet: { path: {{ $prefix }}/-/available, port: http, scheme: {{ .probeScheme }} }
            {{- include "promhive.readinessTimes" . | nindent 12 }}
          resources: {{ toYaml .resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
              {{- with .persistentVolume.subPath }}
              subPath: {{ . }}
              {{- end }}
            - { name: config, mountPath: /etc/promhive }
            - { name: tmp, mountPath: /tmp }
            {{- if $access }}
            - { name: access, mountPath: /etc/access, readOnly: true }
            {{- end }}
            {{- if and $.Values.hive.enabled $.Values.hive.nats.credentialsSecret }}
            - { name: nats, mountPath: /etc/nats, readOnly: true }
            {{- end }}
            {{- range $logins }}
            - { name: {{ .volume }}, mountPath: /etc/{{ .volume }}, readOnly: true }
            {{- end }}
            {{- include "promhive.extraVolumeMounts" . | trim | nindent 12 }}
        {{- include "promhive.sidecars" . | trim | nindent 8 }}
      volumes:
        - name: config
          {{- if $.Values.defaultRules.create }}
          projected:
            sources:
              - configMap: { name: {{ $name }} }
              - configMap: { name: {{ $name }}-rules }
          {{- else }}
          configMap: { name: {{ $name }} }
          {{- end }}
        - name: tmp
          emptyDir: {}
        {{- if $access }}
        - name: access
          secret: { secretName: {{ $access }} }
        {{- end }}
        {{- if and $.Values.hive.enabled $.Values.hive.nats.credentialsSecret }}
        - name: nats
          secret: { secretName: {{ $.Values.hive.nats.credentialsSecret }} }
        {{- end }}
        {{- range $logins }}
        {{- include "promhive.natsLoginVolume" . | nindent 8 }}
        {{- end }}
        {{- include "promhive.dataVolume" (dict "root" $ "set" $name "volume" .persistentVolume "replicas" .replicaCount) | trim | nindent 8 }}
        {{- include "promhive.extraVolumes" . | trim | nindent 8 }}
  {{- if and .persistentVolume.enabled (not .persistentVolume.existingClaim) }}
  volumeClaimTemplates:
    {{- include "promhive.claims" (dict "root" $ "set" $name "volume" .persistentVolume) | nindent 4 }}
  {{- end }}
{{- end }}

{{- include "promhive.values" . -}}
{{- $part := dict "root" . "component" "node-exporter" }}
{{- with index .Values "prometheus-node-exporter" }}
{{- if .enabled }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "promhive.fullname" $ }}-node-exporter
  namespace: {{ $.Release.Namespace }}
  labels: {{ include "promhive.labels" $part | nindent 4 }}
spec:
  selector:
    matchLabels: {{ include "promhive.selectorLabels" $part | nindent 6 }}
  updateStrategy:
    rollingUpdate: { maxUnavailable: 10% }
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
      automountServiceAccountToken: false
      {{- include "promhive.pod" (merge (dict "values" . "user" 65534) $part) | nindent 6 }}
      # it measures the machine, not the pod
      hostNetwork: true
      hostPID: true
      containers:
        - name: node-exporter
          image: {{ include "promhive.exporterImage" .image }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args:
            - --web.listen-address=:{{ .service.port }}
            - --path.procfs=/host/root/proc
            - --path.sysfs=/host/root/sys
            - --path.rootfs=/host/root
            - --path.udev.data=/host/root/run/udev/data
            {{- $extra := join " " .extraArgs }}
            {{- range $flag, $pattern := dict
              "collector.filesystem.mount-points-exclude" "^/(dev|proc|sys|run/containerd/.+|run/k3s/containerd/.+|var/lib/docker/.+|var/lib/containers/storage/.+|var/lib/kubelet/.+)($|/)"
              "collector.netclass.ignored-devices" "^(veth.*|cali.*|lxc.*|[a-f0-9]{15})$"
              "collector.netdev.device-exclude" "^(veth.*|cali.*|lxc.*|[a-f0-9]{15})$" }}
            {{- /* it refuses a flag that is given twice */ -}}
            {{- if not (contains (printf "--%s=" $flag) $extra) }}
            - --{{ $flag }}={{ $pattern }}
            {{- end }}
            {{- end }}
            {{- range .extraArgs }}
            - {{ . | quote }}
            {{- end }}
          securityContext: {{ include "promhive.containerSecurity" . | nindent 12 }}
          ports:
            - { name: metrics, containerPort: {{ .service.port }}, hostPort: {{ .service.port }} }
          readinessProbe:
            httpGet: { path: /, port: metrics }
          resources: {{ toYaml .resources | nindent 12 }}
          volumeMounts:
            - { name: root, mountPath: /host/root, mountPropagation: HostToContainer, readOnly: true }
      volumes:
        - name: root
          hostPath: { path: / }
{{- end }}
{{- end }}

{{- include "promhive.values" . -}}
{{- $name := printf "%s-kube-state-metrics" (include "promhive.fullname" .) }}
{{- $cluster := printf "%s-%s" .Release.Namespace $name }}
{{- $part := dict "root" . "component" "kube-state-metrics" }}
{{- $labels := include "promhive.labels" $part }}
{{- with index .Values "kube-state-metrics" }}
{{- if .enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{ $labels | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{ include "promhive.selectorLabels" $part | nindent 6 }}
  template:
    metadata:
      labels: {{ $labels | nindent 8 }}
        {{- with .podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .podAnnotations }}
      annotations: {{ toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "promhive.pod" (merge (dict "values" . "user" 65534) $part) | nindent 6 }}
      containers:
        - name: kube-state-metrics
          image: {{ include "promhive.exporterImage" .image }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args:
            - --port=8080
            - --telemetry-port=8081
            {{- range .extraArgs }}
            - {{ . | quote }}
            {{- end }}
          securityContext: {{ include "promhive.containerSecurity" . | nindent 12 }}
          ports:
            - { name: metrics, containerPort: 8080 }
            - { name: telemetry, containerPort: 8081 }
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            initialDelaySeconds: 5
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: telemetry }
            initialDelaySeconds: 5
            timeoutSeconds: 5
          resources: {{ toYaml .resources | nindent 12 }}
{{- if $.Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $cluster }}
  labels: {{ $labels | nindent 4 }}
rules:
  {{- range $group, $resources := dict
    "" (list "configmaps" "endpoints" "limitranges" "namespaces" "nodes" "persistentvolumeclaims" "persistentvolumes" "pods" "replicationcontrollers" "resourcequotas" "secrets" "serviceaccounts" "services")
    "admissionregistration.k8s.io" (list "mutatingwebhookconfigurations" "validatingwebhookconfigurations")
    "apps" (list "daemonsets" "deployments" "replicasets" "statefulsets")
    "autoscaling" (list "horizontalpodautoscalers")
    "batch" (list "cronjobs" "jobs")
    "certificates.k8s.io" (list "certificatesigningrequests")
    "coordination.k8s.io" (list "leases")
    "discovery.k8s.io" (list "endpointslices")
    "networking.k8s.io" (list "ingressclasses" "ingresses" "networkpolicies")
    "policy" (list "poddisruptionbudgets")
    "rbac.authorization.k8s.io" (list "clusterrolebindings" "clusterroles" "rolebindings" "roles")
    "storage.k8s.io" (list "storageclasses" "volumeattachments") }}
  - apiGroups: [{{ $group | quote }}]
    resources: {{ toJson $resources }}
    verbs: [list, watch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $cluster }}
  labels: {{ $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $cluster }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }} }]
{{- end }}
{{- end }}
{{- end }}

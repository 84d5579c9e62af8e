{{/*
Namespaces whose resources may name files, or whose rules reach all tenants, separated by commas: (list $ "namespace/prometheus" $listed). The owner of the
Prometheus resource can name files in its scrape classes anyway.
*/}}
{{- define "promhive.trustedNamespaces" -}}
{{- $ofPrometheus := first (splitList "/" (default "" (index . 1))) -}}
{{- concat (list (first .).Release.Namespace $ofPrometheus) (default list (last .)) | compact | uniq | join "," -}}
{{- end -}}

{{/* Not empty if the cluster lacks this namespace, so that a Role in it would fail the installation: (dict "root" $ "namespace" "shop") */}}
{{- define "promhive.lacksNamespace" -}}
{{- /* Without a cluster, as in `helm template`, lookup finds nothing at all */ -}}
{{- if and (ne .namespace .root.Release.Namespace) (lookup "v1" "Namespace" "" "kube-system") (not (lookup "v1" "Namespace" "" .namespace)) -}}
true
{{- end -}}
{{- end -}}

{{/*
Grants rules to a service account with a Role in each namespace, or with a ClusterRole if none is listed:
(dict "root" $ "component" "server" "name" … "account" … "namespaces" (list …) "rules" "YAML text")
*/}}
{{- define "promhive.grant" -}}
{{- range $namespace := uniq (default (list "") .namespaces) }}
{{- if not (and $namespace (include "promhive.lacksNamespace" (dict "root" $.root "namespace" $namespace))) }}
{{- $kind := ternary "ClusterRole" "Role" (empty $namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $.name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{ include "promhive.labels" $ | nindent 4 }}
rules:
  {{- $.rules | trim | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $.name }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{ include "promhive.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $.name }} }
subjects: [{ kind: ServiceAccount, name: {{ $.account }}, namespace: {{ $.root.Release.Namespace }} }]
{{- end }}
{{- end }}
{{- end -}}

{{- define "promhive.discoveryRules" }}
- apiGroups: ['']
  resources: [nodes, services, endpoints, pods, namespaces]
  verbs: [get, list, watch]
- apiGroups: ['']
  resources: [nodes/metrics]
  verbs: [get]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [get, list, watch]
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, watch]
# the owners of pods, for attach_metadata
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get, list, watch]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch]
- nonResourceURLs: [/metrics, /metrics/cadvisor, /metrics/slis]
  verbs: [get]
{{- end }}

{{/* Takes .Values.monitors. */}}
{{- define "promhive.resourceRules" }}
# dashboards
- apiGroups: ['']
  resources: [configmaps]
  verbs: [list, watch]
{{- if .enabled }}
- apiGroups: [monitoring.coreos.com]
  resources: [servicemonitors, podmonitors, probes, scrapeconfigs, prometheusrules, prometheuses]
  verbs: [get, list, watch]
# the status says whether a resource is used
- apiGroups: [monitoring.coreos.com]
  resources: [servicemonitors/status, podmonitors/status, probes/status, scrapeconfigs/status, prometheusrules/status]
  verbs: [patch]
# a rejected resource gets an event
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create]
{{- if .readSecrets }}
- apiGroups: ['']
  resources: [secrets, configmaps]
  verbs: [get, list, watch]
{{- end }}
{{- end }}
{{- end }}

{{- define "promhive.alertmanagerRules" }}
- apiGroups: [monitoring.coreos.com]
  resources: [alertmanagerconfigs]
  verbs: [list, watch]
# those that AlertmanagerConfigs refer to
- apiGroups: ['']
  resources: [secrets, configmaps]
  verbs: [list, watch]
# a rejected resource gets an event
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create]
{{- end }}

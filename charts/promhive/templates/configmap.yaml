{{- include "promhive.values" . -}}
{{- $name := include "promhive.fullname" . }}
{{- $jobs := list }}
{{- $own := dict "job_name" "promhive"
  "kubernetes_sd_configs" (list (dict "role" "pod" "namespaces" (dict "own_namespace" true)))
  "relabel_configs" (list
    (dict "source_labels" (list "__meta_kubernetes_pod_label_app_kubernetes_io_instance" "__meta_kubernetes_pod_label_app_kubernetes_io_name" "__meta_kubernetes_pod_container_port_name") "regex" (printf "%s;%s;http" .Release.Name (include "promhive.name" .)) "action" "keep")
    (dict "source_labels" (list "__meta_kubernetes_namespace") "target_label" "namespace")
    (dict "source_labels" (list "__meta_kubernetes_pod_name") "target_label" "pod")
    (dict "source_labels" (list "__meta_kubernetes_pod_label_app_kubernetes_io_component") "target_label" "component")) }}
{{- range $component := list "alertmanager" "server" }}
{{- $path := print (include "promhive.routePrefix" (get $.Values $component)) "/metrics" }}
{{- if ne $path "/metrics" }}
{{- $_ := set $own "relabel_configs" (append $own.relabel_configs (dict "source_labels" (list "component") "regex" $component "target_label" "__metrics_path__" "replacement" $path)) }}
{{- end }}
{{- end }}
{{- if eq .Values.server.probeScheme "HTTPS" }}
{{- $_ := set $own "tls_config" (dict "insecure_skip_verify" true) }}
{{- $_ := set $own "relabel_configs" (append $own.relabel_configs (dict "source_labels" (list "component") "regex" "server" "target_label" "__scheme__" "replacement" "https")) }}
{{- end }}
{{- $access := include "promhive.accessSecret" . }}
{{- $token := dict "credentials_file" "/etc/access/token" }}
{{- if and $access (not (default dict .Values.scrapeConfigs.promhive).basic_auth) }}
{{- $_ := set $own "authorization" (deepCopy $token) }}
{{- end }}
{{- if not .Values.serviceMonitor.enabled }}
{{- $jobs = append $jobs (mergeOverwrite $own (default dict .Values.scrapeConfigs.promhive)) }}
{{- end }}
{{- range $exporter := list "node-exporter" "kube-state-metrics" }}
{{- $isNode := eq $exporter "node-exporter" }}
{{- if (index $.Values (ternary "prometheus-node-exporter" $exporter $isNode)).enabled }}
{{- $rules := list (dict "source_labels" (list "__meta_kubernetes_pod_label_app_kubernetes_io_instance" "__meta_kubernetes_pod_label_app_kubernetes_io_name" "__meta_kubernetes_pod_label_app_kubernetes_io_component") "regex" (printf "%s;%s;%s" $.Release.Name (include "promhive.name" $) $exporter) "action" "keep") }}
{{- if $isNode }}
{{- range $label, $source := dict "namespace" "namespace" "pod" "pod_name" "node" "pod_node_name" "instance" "pod_node_name" }}
{{- $rules = append $rules (dict "source_labels" (list (printf "__meta_kubernetes_%s" $source)) "target_label" $label) }}
{{- end }}
{{- end }}
{{- $job := dict "job_name" $exporter "kubernetes_sd_configs" (list (dict "role" "pod" "namespaces" (dict "own_namespace" true))) "relabel_configs" $rules }}
{{- if not $isNode }}
{{- $_ := set $job "honor_labels" true }}
{{- end }}
{{- $jobs = append $jobs $job }}
{{- end }}
{{- end }}
{{- range $part := list (dict "values" .Values.kubeControllerManager "job" "kube-controller-manager" "port" 10257) (dict "values" .Values.kubeScheduler "job" "kube-scheduler" "port" 10259) }}
{{- if $part.values.enabled }}
{{- $jobs = append $jobs (dict "job_name" $part.job "scheme" "https"
  "authorization" (dict "credentials_file" "/var/run/secrets/kubernetes.io/serviceaccount/token")
  "tls_config" (dict "insecure_skip_verify" true)
  "kubernetes_sd_configs" (list (dict "role" "pod" "namespaces" (dict "names" (list "kube-system"))))
  "relabel_configs" (list
    (dict "source_labels" (list "__meta_kubernetes_pod_label_component") "regex" $part.job "action" "keep")
    (dict "source_labels" (list "__meta_kubernetes_pod_ip") "regex" "([0-9.]+)" "target_label" "__address__" "replacement" (printf "$1:%d" $part.port))
    (dict "source_labels" (list "__meta_kubernetes_pod_ip") "regex" "(.*:.*)" "target_label" "__address__" "replacement" (printf "[$1]:%d" $part.port))
    (dict "source_labels" (list "__meta_kubernetes_namespace") "target_label" "namespace")
    (dict "source_labels" (list "__meta_kubernetes_pod_name") "target_label" "pod"))) }}
{{- end }}
{{- end }}
{{- range $job, $config := omit .Values.scrapeConfigs "promhive" }}
{{- if $config }}
{{- $jobs = append $jobs (merge (dict "job_name" $job) $config) }}
{{- end }}
{{- end }}
{{- /*
Job names must be unique. The user's job replaces one for annotations, which would scrape the same targets again. Other jobs are needed by rules and
dashboards, so they get another name and keep their label `job`.
*/}}
{{- $extra := default list .Values.extraScrapeConfigs }}
{{- $taken := dict }}
{{- range $extra }}
{{- $_ := set $taken (toString .job_name) true }}
{{- end }}
{{- $kept := list }}
{{- range $job := reverse $jobs }}
{{- if not (hasKey $taken $job.job_name) }}
{{- $_ := set $taken $job.job_name true }}
{{- $kept = prepend $kept $job }}
{{- else if not (has $job.job_name (list "kubernetes-pods" "kubernetes-service-endpoints")) }}
{{- $rules := prepend (default list $job.relabel_configs) (dict "target_label" "job" "replacement" $job.job_name) }}
{{- $kept = prepend $kept (merge (dict "job_name" (print "chart/" $job.job_name) "relabel_configs" $rules) $job) }}
{{- end }}
{{- end }}
{{- $jobs = concat $kept $extra }}
{{- $config := dict "global" .Values.server.global "scrape_configs" $jobs }}
{{- $rules := list }}
{{- if .Values.defaultRules.create }}
{{- $rules = append $rules "/etc/promhive/default_*.yml" }}
{{- end }}
{{- if .Values.ruleFiles }}
{{- $rules = append $rules "/etc/promhive/rules_*.yml" }}
{{- end }}
{{- if .Values.alertmanager.enabled }}
{{- $peers := list }}
{{- range $i := until (int .Values.alertmanager.replicaCount) }}
{{- $peers = append $peers (printf "%s-alertmanager-%d.%s-alertmanager-peers:9093" $name $i $name) }}
{{- end }}
{{- $to := dict "static_configs" (list (dict "targets" $peers)) }}
{{- with include "promhive.routePrefix" .Values.alertmanager }}
{{- $_ := set $to "path_prefix" . }}
{{- end }}
{{- if $access }}
{{- $_ := set $to "authorization" $token }}
{{- end }}
{{- $_ := set $config "alerting" (dict "alertmanagers" (list $to)) }}
{{- end }}
{{- /* Senders with parallel queues, such as vmagent, deliver their backlog out of order. This covers a weekend. */}}
{{- if hasKey (fromJson (include "promhive.userFlags" .Values.server)) "web.enable-remote-write-receiver" }}
{{- $_ := set $config "storage" (dict "tsdb" (dict "out_of_order_time_window" "3d")) }}
{{- end }}
{{- $config = mergeOverwrite $config .Values.extraConfig }}
{{- /* The server sends BlindSpot without a rule, and routes need the same labels on it as on the default alerts */}}
{{- $relabeling := list }}
{{- range $label, $value := .Values.defaultRules.additionalRuleLabels }}
{{- if not (contains "{{" (toString $value)) }}
{{- $relabeling = append $relabeling (dict "source_labels" (list "alertname") "regex" "BlindSpot" "target_label" $label "replacement" (replace "$" "$$" (toString $value))) }}
{{- end }}
{{- end }}
{{- if and $relabeling $config.alerting }}
{{- $_ := set $config.alerting "alert_relabel_configs" (concat $relabeling (default list (.Values.extraConfig.alerting).alert_relabel_configs)) }}
{{- end }}
{{- with concat $rules (default list .Values.extraConfig.rule_files) }}
{{- $_ := set $config "rule_files" . }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ include "promhive.labels" (dict "root" . "component" "server") | nindent 4 }}
data:
  prometheus.yml: |
    {{- toYaml $config | nindent 4 }}
  {{- with .Values.server.retentionRules }}
  retention.yml: |
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $file, $rules := .Values.ruleFiles }}
  rules_{{ trimSuffix ".yml" (trimSuffix ".yaml" $file) }}.yml: |
    {{- toYaml $rules | nindent 4 }}
  {{- end }}

nameOverride: ''
fullnameOverride: ''
commonLabels: {}
image:
  repository: promhive
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []
serviceAccounts:
  server:
    create: true
    name: ''
    annotations: {}
rbac:
  create: true
monitors:
  enabled: true
  selector: ''
  namespaceSelector: ''
  namespaces: []
  prometheus: ''
  readSecrets: true
server:
  replicaCount: 1
  global:
    scrape_interval: 30s
    evaluation_interval: 30s
  retention: 15d
  retentionSize: ''
  baseURL: ''
  extraFlags: [web.enable-lifecycle]
  extraArgs: {}
  env: []
  probeScheme: HTTP
  extraVolumes: []
  extraVolumeMounts: []
  extraSecretMounts: []
  sidecarContainers: {}
  extraInitContainers: []
  persistentVolume:
    enabled: true
    existingClaim: ''
    subPath: ''
    size: 20Gi
    storageClass: ''
    accessModes: [ReadWriteOnce]
    annotations: {}
  resources:
    requests: { cpu: 200m, memory: 512Mi }
  service:
    type: ClusterIP
    servicePort: 9090
    nodePort: null
    annotations: {}
    labels: {}
  ingress:
    enabled: false
    ingressClassName: ''
    annotations: {}
    hosts: []
    path: /
    pathType: Prefix
    tls: []
  podAnnotations: {}
  podLabels: {}
  securityContext: {}
  containerSecurityContext: {}
  priorityClassName: ''
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  terminationGracePeriodSeconds: null
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
scrapeConfigs:
  kubernetes-apiservers:
    scheme: https
    authorization: { credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token }
    tls_config: { ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
    kubernetes_sd_configs: [{ role: endpointslice, namespaces: { names: [default] } }]
    relabel_configs:
      - source_labels: [__meta_kubernetes_service_name, __meta_kubernetes_endpointslice_port_name]
        regex: kubernetes;https
        action: keep
      - { target_label: job, replacement: apiserver }
  kubernetes-nodes: &nodes
    scheme: https
    authorization: { credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token }
    tls_config: { ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt, insecure_skip_verify: true }
    kubernetes_sd_configs: [{ role: node }]
    relabel_configs:
      - { regex: __meta_kubernetes_node_label_(.+), action: labelmap }
      - { source_labels: [__meta_kubernetes_node_name], target_label: node }
      - { source_labels: [__metrics_path__], target_label: metrics_path }
      - { target_label: job, replacement: kubelet }
  kubernetes-nodes-cadvisor:
    <<: *nodes
    metrics_path: /metrics/cadvisor
  kubernetes-service-endpoints:
    kubernetes_sd_configs: [{ role: endpointslice }]
    relabel_configs:
      - source_labels: [__meta_kubernetes_service_annotation_prometheus_io_scrape]
        regex: 'true'
        action: keep
      - source_labels: [__meta_kubernetes_pod_phase]
        regex: Pending|Succeeded|Failed|Completed
        action: drop
      - source_labels: [__meta_kubernetes_service_annotation_prometheus_io_scheme]
        regex: (https?)
        target_label: __scheme__
      - source_labels: [__meta_kubernetes_service_annotation_prometheus_io_path]
        regex: (.+)
        target_label: __metrics_path__
      - source_labels: [__address__, __meta_kubernetes_service_annotation_prometheus_io_port]
        regex: (.+?)(?::\d+)?;(\d+)
        target_label: __address__
        replacement: $1:$2
      - regex: __meta_kubernetes_service_annotation_prometheus_io_param_(.+)
        action: labelmap
        replacement: __param_$1
      - regex: __meta_kubernetes_service_label_(.+)
        action: labelmap
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_service_name]
        target_label: service
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      - source_labels: [__meta_kubernetes_pod_node_name]
        target_label: node
  kubernetes-pods:
    kubernetes_sd_configs: [{ role: pod }]
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scrape]
        regex: 'true'
        action: keep
      - source_labels: [__meta_kubernetes_pod_phase]
        regex: Pending|Succeeded|Failed|Completed
        action: drop
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scheme]
        regex: (https?)
        target_label: __scheme__
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_path]
        regex: (.+)
        target_label: __metrics_path__
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_port, __meta_kubernetes_pod_ip]
        regex: (\d+);((([0-9]+?)(\.|$)){4})
        target_label: __address__
        replacement: $2:$1
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_port, __meta_kubernetes_pod_ip]
        regex: (\d+);(([A-Fa-f0-9]{1,4}::?){1,7}[A-Fa-f0-9]{1,4})
        target_label: __address__
        replacement: '[$2]:$1'
      - regex: __meta_kubernetes_pod_label_(.+)
        action: labelmap
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
extraScrapeConfigs: []
ruleFiles: {}
extraConfig: {}
defaultRules:
  create: true
  disabled: {}
  additionalRuleLabels: {}
grafana:
  dashboards:
    enabled: true
    label: grafana_dashboard
    labelValue: '1'
    annotations: { grafana_folder: Kubernetes }
  datasource:
    enabled: true
    label: grafana_datasource
    labelValue: '1'
    name: Promhive
    uid: promhive
    isDefault: false
prometheus-node-exporter:
  enabled: true
  image: { registry: quay.io, repository: prometheus/node-exporter, tag: v1.12.1 }
  extraArgs: []
  service: { port: 9100 }
  resources:
    requests: { cpu: 20m, memory: 40Mi }
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ''
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: [{ operator: Exists }]
  affinity: {}
kube-state-metrics:
  enabled: true
  image: { registry: registry.k8s.io, repository: kube-state-metrics/kube-state-metrics, tag: v2.19.1 }
  extraArgs: []
  resources:
    requests: { cpu: 10m, memory: 100Mi }
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ''
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: []
  affinity: {}
kubeControllerManager:
  enabled: false
kubeScheduler:
  enabled: false
hive:
  enabled: false
  name: promhive
  copies: 2
  nats:
    urls: ''
    credentialsSecret: ''
    replicaCount: 3
    image: { repository: nats, tag: 2-alpine }
    persistentVolume: { enabled: true, size: 10Gi, storageClass: '' }
    resources:
      requests: { cpu: 100m, memory: 128Mi }
alertmanager:
  enabled: true
  replicaCount: 1
  baseURL: ''
  config:
    route:
      receiver: default
      group_by: [alertname, namespace]
      routes:
        - { receiver: 'null', matchers: ['alertname =~ "Watchdog|InfoInhibitor"'] }
    receivers: [{ name: default }]
    inhibit_rules:
      - { source_matchers: [severity = critical], target_matchers: ['severity =~ "warning|info"'], equal: [namespace, alertname] }
      - { source_matchers: [severity = warning], target_matchers: [severity = info], equal: [namespace, alertname] }
      - { source_matchers: [alertname = InfoInhibitor], target_matchers: [severity = info], equal: [namespace] }
  templates: {}
  configs:
    enabled: true
    selector: ''
    namespaces: []
    anyNamespace: false
  extraArgs: {}
  env: []
  extraVolumes: []
  extraVolumeMounts: []
  extraSecretMounts: []
  sidecarContainers: {}
  extraInitContainers: []
  persistence: { enabled: true, existingClaim: '', subPath: '', size: 1Gi, storageClass: '', accessModes: [ReadWriteOnce], annotations: {} }
  resources:
    requests: { cpu: 50m, memory: 128Mi }
  service: { type: ClusterIP, nodePort: null, annotations: {} }
  ingress:
    enabled: false
    ingressClassName: ''
    annotations: {}
    hosts: []
    path: /
    pathType: Prefix
    tls: []
  podAnnotations: {}
  podLabels: {}
  securityContext: {}
  containerSecurityContext: {}
  priorityClassName: ''
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
networkPolicy:
  enabled: false
  from: []
serviceMonitor:
  enabled: false
  interval: ''
  labels: {}

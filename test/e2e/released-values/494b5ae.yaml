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
  extraVolumes: []
  extraVolumeMounts: []
  persistentVolume:
    enabled: true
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
  priorityClassName: ''
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  terminationGracePeriodSeconds: 120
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
  kubernetes-nodes: &nodes
    scheme: https
    authorization: { credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token }
    tls_config: { ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt, insecure_skip_verify: true }
    kubernetes_sd_configs: [{ role: node }]
    relabel_configs: [{ regex: __meta_kubernetes_node_label_(.+), action: labelmap }]
  kubernetes-nodes-cadvisor:
    <<: *nodes
    metrics_path: /metrics/cadvisor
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
    route: { receiver: default, group_by: [alertname, namespace] }
    receivers: [{ name: default }]
  templates: {}
  persistence: { enabled: true, size: 1Gi, storageClass: '' }
  resources:
    requests: { cpu: 50m, memory: 128Mi }
serviceMonitor:
  enabled: false
  interval: ''
  labels: {}

# `helm upgrade --reuse-values` gives the templates the values.yaml of the installed chart, not this chart's. These values fill what the first chart lacks.
# They equal those of values.yaml, except that new parts are off, so that such an upgrade starts no new pods and grants no new permissions.
server:
  probeScheme: HTTP
defaultRules:
  create: false
  disabled: {}
grafana:
  dashboards: { enabled: false, label: grafana_dashboard, labelValue: '1', annotations: { grafana_folder: Kubernetes } }
  datasource:
    { enabled: false, label: grafana_datasource, labelValue: '1', name: Promhive, uid: promhive, isDefault: false }
prometheus-node-exporter:
  enabled: false
  image: { registry: quay.io, repository: prometheus/node-exporter, tag: v1.12.1 }
  service: { port: 9100 }
  resources:
    requests: { cpu: 20m, memory: 40Mi }
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: [{ operator: Exists }]
kube-state-metrics:
  enabled: false
  image: { registry: registry.k8s.io, repository: kube-state-metrics/kube-state-metrics, tag: v2.19.1 }
  resources:
    requests: { cpu: 10m, memory: 100Mi }
  nodeSelector: { kubernetes.io/os: linux }
kubeControllerManager:
  enabled: false
kubeScheduler:
  enabled: false
alertmanager:
  configs: { enabled: false }
  service: { type: ClusterIP }
  ingress: { enabled: false, path: /, pathType: Prefix }
  podDisruptionBudget: { enabled: true, maxUnavailable: 1 }
networkPolicy:
  enabled: false

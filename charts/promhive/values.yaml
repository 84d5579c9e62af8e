# Values have the same names as in the community's prometheus chart, if that chart has them. values.schema.json contains their types.

nameOverride: ''
fullnameOverride: ''
# Labels of all objects.
commonLabels: {}

image:
  # Build the image with `docker build`, and push it to a registry that the cluster can use.
  repository: promhive
  # Default: the chart's appVersion.
  tag: ''
  # The release of Promhive in the image, if it is older than the chart and the tag does not begin with it.
  version: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

serviceAccounts:
  server:
    create: true
    # Default: the release's name.
    name: ''
    annotations: {}

rbac:
  # Creates the roles with which Promhive can discover targets, and read the resources of prometheus-operator.
  create: true

# Uses ServiceMonitors, PodMonitors, Probes, ScrapeConfigs and PrometheusRules, without an operator. Has no effect if their definitions are not installed.
monitors:
  enabled: true
  # Label selectors, such as release=kube-prometheus-stack. Empty: all.
  selector: ''
  namespaceSelector: ''
  # Namespaces of these resources and of dashboards. Promhive may read Secrets and ConfigMaps only there. Empty: all.
  namespaces: []
  # Namespaces, besides that of the release, whose resources may name files of the pod, such as bearerTokenFile; ['*']: all. Their owners can read the
  # pod's token.
  fileNamespaces: []
  # If the access file has tenants: namespaces, besides that of the release, whose PrometheusRules read and write all tenants; ['*']: all. Others
  # reach only the tenant that is named like their namespace.
  unrestrictedRuleNamespaces: []
  # namespace/name of a Prometheus resource whose selectors and limits apply instead.
  prometheus: ''
  # Lets Promhive read the Secrets and ConfigMaps that resources refer to. Otherwise, resources that refer to any are rejected.
  readSecrets: true

server:
  # More than one node requires hive.enabled.
  replicaCount: 1
  global:
    scrape_interval: 30s
    evaluation_interval: 30s
  # How long to keep samples, and the maximum size of blocks, such as 50GB.
  retention: 15d
  retentionSize: ''
  # Keeps some series for less than `retention`: the content of --storage.retention.file, such as
  # { rules: [{ match: '{__name__=~"slo:.*"}', time: 2y }, { time: 30d }] }
  retentionRules: {}
  # Keeps `up` and the results of checks for 400 days, for reports of availability. To end that, set this to false, and
  # run `promhive keep-availability --off`.
  keepAvailability: true
  # URL under which users reach the server.
  baseURL: ''
  # More flags of `promhive serve`: `web.enable-admin-api`, or `name: value` under extraArgs. They replace flags of the chart with the same name.
  extraFlags: []
  extraArgs: {}
  env: []
  # HTTPS if web.config.file under extraArgs is a file with TLS settings.
  probeScheme: HTTP
  extraVolumes: []
  extraVolumeMounts: []
  # Secrets as files: { name: web, secretName: promhive-web, mountPath: /etc/web, readOnly: true }
  extraSecretMounts: []
  # Containers in the same pod, by name: { thanos: { image: …, args: […] } }
  sidecarContainers: {}
  extraInitContainers: []

  persistentVolume:
    # Without it, samples are lost with the pod.
    enabled: true
    # An existing claim, for a single node.
    existingClaim: ''
    # Directory in the volume: prometheus-db if prometheus-operator has created it.
    subPath: ''
    # It can be increased later, if the storage class allows this.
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
    # - { secretName: promhive-tls, hosts: [promhive.example.org] }
    tls: []

  podAnnotations: {}
  podLabels: {}
  # Replaces the chart's defaults: user and group 1000, no privileges, a read-only file system. `runAsUser: null` removes that default.
  securityContext: {}
  containerSecurityContext: {}
  priorityClassName: ''
  nodeSelector: {}
  tolerations: []
  # Default: nodes of a hive run on different machines if possible.
  affinity: {}
  # Default: nodes of a hive, like its NATS servers, are spread evenly over the zones if possible.
  topologySpreadConstraints: []
  # Default: 120, and an hour in a hive: a node that is removed by scaling down first transfers its samples to others.
  terminationGracePeriodSeconds: null
  podDisruptionBudget:
    # Only with more than one node.
    enabled: true
    maxUnavailable: 1

# Jobs of prometheus.yml by name. `job: null` removes one. `promhive: { basic_auth: … }` is added to the job for the servers themselves.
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
      # the usual rules and dashboards for Kubernetes require the labels `job` and `metrics_path`
      - { target_label: job, replacement: apiserver }
  kubernetes-nodes: &nodes
    scheme: https
    authorization: { credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token }
    tls_config: { ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt, insecure_skip_verify: true }
    kubernetes_sd_configs: [{ role: node }]
    relabel_configs:
      # series get the labels of their node, except those that mean something else to the rules and dashboards
      - regex: __meta_kubernetes_node_label_(cluster|instance|namespace|pod|container|image|id|device|interface|persistentvolumeclaim|le|quantile)
        action: labeldrop
      - { regex: __meta_kubernetes_node_label_(.+), action: labelmap }
      - { source_labels: [__meta_kubernetes_node_name], target_label: node }
      - { source_labels: [__metrics_path__], target_label: metrics_path }
      - { target_label: job, replacement: kubelet }
  kubernetes-nodes-cadvisor:
    <<: *nodes
    metrics_path: /metrics/cadvisor
    # cAdvisor sends timestamps, so sums would otherwise count an ended series for five more minutes
    track_timestamps_staleness: true
  # Services with the annotation prometheus.io/scrape: "true", and optionally prometheus.io/port, /path, /scheme and /param_<name>: each of their endpoints.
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
      # the IPv6 address of an endpoint without a port has no brackets
      - source_labels: [__address__]
        regex: ([\da-f]*:[\da-f]*:[\da-f:]*)
        target_label: __address__
        replacement: '[$1]'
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
  # Pods with the annotation prometheus.io/scrape: "true", and optionally prometheus.io/port, /path and /scheme.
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
      # one target for each pod, at the port in its annotation
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_port, __meta_kubernetes_pod_ip]
        regex: (\d+);((([0-9]+?)(\.|$)){4})
        target_label: __address__
        replacement: $2:$1
      - source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_port, __meta_kubernetes_pod_ip]
        regex: (\d+);(.*:.*)
        target_label: __address__
        replacement: '[$2]:$1'
      - regex: __meta_kubernetes_pod_label_(.+)
        action: labelmap
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
# Further jobs as a list, as in prometheus.yml. A job named kubernetes-pods or kubernetes-service-endpoints replaces that of the chart.
extraScrapeConfigs: []
# Rule files by name: { groups: [...] } each.
ruleFiles: {}
# More sections of prometheus.yml, such as remote_write, storage and blind_spots.
extraConfig: {}

# Rules and alerts for most clusters: the mixins for Kubernetes, node-exporter, kube-state-metrics, Prometheus and Alertmanager.
defaultRules:
  create: true
  # Alerts, recorded metrics and groups to omit, by their names: { KubeCPUOvercommit: true }
  disabled: {}
  # Labels of all these alerts.
  additionalRuleLabels: {}

# Dashboards and a data source, which the sidecar of Grafana's chart finds by their labels. Promhive's own web application also displays all dashboards with this label, including those of others.
grafana:
  # The dashboards of the mixins for Kubernetes, node-exporter, Prometheus and Alertmanager.
  dashboards:
    enabled: true
    label: grafana_dashboard
    labelValue: '1'
    # The sidecar's folderAnnotation, for example.
    annotations: { grafana_folder: Kubernetes }
  datasource:
    enabled: true
    label: grafana_datasource
    labelValue: '1'
    name: Promhive
    uid: promhive
    isDefault: false

# Metrics of the machines. The pods use the machine's files and network, which namespaces with restricted pod security reject.
prometheus-node-exporter:
  enabled: true
  image: { registry: quay.io, repository: prometheus/node-exporter, tag: v1.12.1 }
  # More flags, such as --collector.systemd.
  extraArgs: []
  # The port is used on every machine. Change it if another node-exporter already uses it.
  service: { port: 9100 }
  resources:
    requests: { cpu: 20m, memory: 40Mi }
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ''
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: [{ operator: Exists }]
  affinity: {}

# Metrics of the cluster's objects, such as waiting pods and failed jobs.
kube-state-metrics:
  enabled: true
  image: { registry: registry.k8s.io, repository: kube-state-metrics/kube-state-metrics, tag: v2.19.1 }
  # More flags, such as --metric-labels-allowlist=pods=[team].
  extraArgs: []
  resources:
    requests: { cpu: 10m, memory: 100Mi }
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ''
  nodeSelector: { kubernetes.io/os: linux }
  tolerations: []
  affinity: {}

# Parts of the control plane, with their rules. They can be scraped if they run in pods and listen on all addresses (`--bind-address=0.0.0.0`), which is not the case on managed clusters.
kubeControllerManager:
  enabled: false
kubeScheduler:
  enabled: false

# Several nodes that share targets, rules and samples. This requires NATS.
hive:
  enabled: false
  name: promhive
  # Number of nodes with a copy of each sample.
  copies: 2
  # Whether the copies go to different zones, which should then have equally many nodes. Default: true.
  zoneAware: null
  nats:
    # Addresses of existing servers, separated by commas. Empty: the chart starts some.
    urls: ''
    # Secret with a key `credentials`: a seed or a .creds file.
    credentialsSecret: ''
    # For the clients and routes of the chart's servers. See docs/kubernetes.md#the-login-of-nats.
    login:
      # required, the default; optional: nodes and servers send the password, but nobody checks it; or disabled. A hive without a login must pass through optional.
      mode: null
      user: promhive
      # Secret with a key `password`. Empty: Helm generates one, which tools that only render the chart cannot do.
      # With `urls`, the password of the user that these name, as in nats://user@host:4222.
      existingSecret: ''
      # Accepted too, while the password is being replaced: { user: promhive-2, existingSecret: promhive-nats-2 }
      second: null
    replicaCount: 3
    # With a login, the image needs a shell, as the tags with `alpine` have.
    image: { repository: nats, tag: 2.15.4-alpine }
    persistentVolume: { enabled: true, size: 10Gi, storageClass: '' }
    # JetStream's max_file, such as 8Gi. Default: 80% of persistentVolume.size.
    maxFile: ''
    # Maximum size of each shard's log. Default: all logs together get half of maxFile; no limit on existing servers.
    logSize: ''
    resources:
      requests: { cpu: 100m, memory: 128Mi }
    podAnnotations: {}
    podLabels: {}
    securityContext: {}
    containerSecurityContext: {}
    priorityClassName: ''
    nodeSelector: {}
    tolerations: []
    affinity: {}
    topologySpreadConstraints: []

alertmanager:
  enabled: true
  # Number of peers. Only one of them notifies about each alert.
  replicaCount: 1
  # URL under which users reach it.
  baseURL: ''
  # alertmanager.yml. Lists that you set replace the ones here.
  config:
    route:
      receiver: default
      group_by: [alertname, namespace]
      routes:
        # Watchdog always fires, so that an external service can detect when alerting is broken. The chart adds the receiver "null", which sends nothing.
        - { receiver: 'null', matchers: ['alertname =~ "Watchdog|InfoInhibitor"'] }
    receivers: [{ name: default }]
    inhibit_rules:
      - source_matchers: [severity = critical]
        target_matchers: ['severity =~ "warning|info"']
        # The label subject tells the alerts BlindSpot apart
        equal: [namespace, alertname, subject]
      - { source_matchers: [severity = warning], target_matchers: [severity = info], equal: [namespace, alertname] }
      # alerts with the severity info are only sent while there is another problem in their namespace
      - { source_matchers: [alertname = InfoInhibitor], target_matchers: [severity = info], equal: [namespace] }
  # Files of templates by name.
  templates: {}
  # AlertmanagerConfigs of prometheus-operator. Requires rbac.create, which lets Alertmanager read all Secrets in their namespaces.
  configs:
    enabled: true
    # Label selector, such as alertmanagerConfig=main. Empty: all.
    selector: ''
    # Namespaces to look in. Empty: all.
    namespaces: []
    # As monitors.fileNamespaces, for fields such as botTokenFile.
    fileNamespaces: []
    # Applies their routes to alerts of all namespaces, not only of their own.
    anyNamespace: false
  # More flags of `promhive alertmanager`, `name: value`.
  extraArgs: {}
  env: []
  extraVolumes: []
  extraVolumeMounts: []
  # Secrets as files, for `api_url_file` and the like: { name: slack, secretName: slack, mountPath: /etc/slack, readOnly: true }
  extraSecretMounts: []
  sidecarContainers: {}
  extraInitContainers: []
  persistence:
    enabled: true
    existingClaim: ''
    subPath: ''
    size: 1Gi
    storageClass: ''
    accessModes: [ReadWriteOnce]
    annotations: {}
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
    # Only with more than one peer.
    enabled: true
    maxUnavailable: 1

# Rights, tokens, single sign-on and tenants for the servers and the Alertmanager.
access:
  # Secret with the keys access.yml, the files that it names, and token: a token with the rights read and write, with which the servers scrape themselves
  # and send alerts. Grafana's data sources then send the token in Grafana's environment variable PROMHIVE_TOKEN. Empty: everybody may do everything.
  existingSecret: ''

# Only pods of this release can reach each other; all others can only reach the web servers, and the `ports` of their sidecars.
networkPolicy:
  enabled: true
  # Sources that may reach the web servers, as in a NetworkPolicy: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ingress } } }]. Empty: all.
  from: []

serviceMonitor:
  # Makes another Prometheus scrape this one. Requires the definitions of prometheus-operator.
  enabled: false
  interval: ''
  labels: {}

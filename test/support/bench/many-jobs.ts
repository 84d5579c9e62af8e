// A configuration with a job for each service, and the relabelling that the Prometheus Operator gives each. All targets
// are dropped.
const copies = [
  'namespace',
  'service_name',
  'pod_name',
  'pod_container_name',
  'pod_node_name',
  'endpoint_port_name',
].map(
  (name) => `  - source_labels:
    - __meta_kubernetes_${name}
    target_label: ${name}
`,
)

const jobOf = (n: number): string => `- job_name: serviceMonitor/team-${n % 40}/service-${n}/0
  honor_labels: false
  scrape_interval: 30s
  static_configs:
  - targets: ['127.0.0.1:1']
  relabel_configs:
  - action: keep
    source_labels:
    - __meta_kubernetes_service_label_app
    - __meta_kubernetes_service_labelpresent_app
    regex: (service-${n});true
  - source_labels:
    - __meta_kubernetes_endpoint_address_target_kind
    - __meta_kubernetes_endpoint_address_target_name
    separator: ;
    regex: Pod;(.*)
    replacement: \${1}
    target_label: pod
${copies.join('')}  - action: drop
    source_labels: [__meta_kubernetes_pod_phase]
    regex: (Failed|Succeeded)
  - source_labels:
    - __address__
    target_label: __tmp_hash
    modulus: 1
    action: hashmod
  - source_labels:
    - __tmp_hash
    regex: "0"
    action: keep
  metric_relabel_configs:
  - source_labels: [__name__]
    regex: go_gc_.*|service_${n}_debug_.*
    action: drop
`

export const manyJobs = (count: number): string =>
  `scrape_configs:\n${Array.from({ length: count }, (_, n) => jobOf(n)).join('')}`

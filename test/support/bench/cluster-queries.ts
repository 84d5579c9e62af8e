// 33 requests in the style of Kubernetes dashboards and rules, for the series of cluster-series.ts.
const cadvisor = 'job="kubelet", metrics_path="/metrics/cadvisor", cluster="prod"'
const cpu = 'container_cpu_usage_seconds_total'
const memory = 'container_memory_working_set_bytes'
const buckets = 'http_request_duration_seconds_bucket'
const requests = 'http_request_duration_seconds_count'
const owner = 'namespace_workload_pod:kube_pod_owner:relabel'

const withNode = `* on (cluster, namespace, pod) group_left (node)
  topk by (cluster, namespace, pod) (1, max by (cluster, namespace, pod, node) (kube_pod_info{node!=""}))`
const cpuRule = `sum by (cluster, namespace, pod, container) (irate(${cpu}{${cadvisor}, image!=""}[5m])) ${withNode}`
const p99 = (by, filter = '') => `histogram_quantile(0.99, sum by (le, ${by}) (rate(${buckets}{${filter}}[5m])))`
const periods = (selector) =>
  `sum without (id, metrics_path, name, image, endpoint, job, node) (increase(${selector}[5m]))`

/**
 * A query without `hours` is an instant query. A request with `hoursAgo` reads a block instead of the head. `isPanel`
 * marks those that make up the refreshed dashboard.
 */
export const clusterQueries = [
  { name: 'join, CPU rule', query: cpuRule },
  { name: 'join, memory rule', query: `${memory}{${cadvisor}, image!=""} ${withNode}` },
  {
    name: 'join, all workloads',
    hours: 5,
    isPanel: true,
    query: `sum by (workload) (rate(${cpu}{${cadvisor}, image!=""}[5m])
      * on (namespace, pod) group_left (workload, workload_type) ${owner}{cluster="prod"})`,
  },
  {
    name: 'join, one workload',
    hours: 5,
    isPanel: true,
    query: `sum by (pod) (rate(container_network_receive_bytes_total{${cadvisor}, namespace="team-3"}[5m])
      * on (namespace, pod) group_left (workload, workload_type)
      ${owner}{cluster="prod", namespace="team-3", workload=~"app-3"})`,
  },
  {
    name: 'join, filter on one side',
    hours: 5,
    query: `sum by (pod) (rate(${cpu}{image!=""}[5m])
      * on (namespace, pod) group_left (node) kube_pod_info{node="node-7"})`,
  },
  {
    name: 'join, active requests',
    hours: 1,
    isPanel: true,
    query: `sum by (namespace) (kube_pod_container_resource_requests{resource="memory", job="kube-state-metrics"}
      * on (namespace, pod, cluster) group_left ()
      max by (namespace, pod, cluster) (kube_pod_status_phase{phase=~"Pending|Running"} == 1))`,
  },
  {
    name: 'join, throttling',
    hours: 1,
    query: `${periods('container_cpu_cfs_throttled_periods_total{container!=""}')}
      / on (cluster, namespace, pod, container, instance) group_left
      ${periods('container_cpu_cfs_periods_total')} > 0.25`,
  },
  {
    name: 'topk of pods',
    hours: 5,
    isPanel: true,
    query: `topk(10, sum by (namespace, pod) (rate(${cpu}{${cadvisor}, image!=""}[5m])))`,
  },
  { name: 'p99 by service, instant', query: p99('service') },
  { name: 'p99 by service', hours: 1, isPanel: true, query: p99('service') },
  { name: 'p99 by namespace', hours: 5, query: p99('namespace') },
  { name: 'p99 of a namespace', hours: 5, isPanel: true, query: p99('service, handler', 'namespace="team-3"') },
  {
    name: 'error ratio with or',
    hours: 5,
    isPanel: true,
    query: `(sum by (service) (rate(${requests}{code=~"5.."}[5m])) or 0 * sum by (service) (rate(${requests}[5m])))
      / sum by (service) (rate(${requests}[5m]))`,
  },
  {
    name: 'unless',
    hours: 1,
    query: `count by (namespace) (kube_pod_container_info
      unless on (namespace, pod, container) kube_pod_container_resource_limits{resource="cpu"})`,
  },
  {
    name: 'label_replace',
    hours: 1,
    query: `count by (workload) (max by (cluster, namespace, workload, pod) (
      label_replace(kube_pod_owner{owner_kind="ReplicaSet"}, "workload", "$1", "owner_name", "(.*)-[^-]+")))`,
  },
  { name: 'subquery', query: `max_over_time(sum by (namespace, pod) (rate(${cpu}{image!=""}[5m]))[4h:1m])` },
  {
    name: 'quantile over 4 hours',
    query: `max by (namespace, container) (quantile_over_time(0.95, ${memory}{image!=""}[4h]))`,
  },
  {
    name: 'quantile over an hour',
    hours: 3,
    query: `quantile_over_time(0.95, ${memory}{namespace=~"team-[1-5]", image!=""}[1h])`,
  },
  {
    name: 'patterns',
    hours: 5,
    query: `sum by (namespace) (rate({__name__=~"container_fs_reads_bytes_total", namespace=~"team-(1|2).*",
      pod=~".*-[bcdf].*", container!~"POD|istio-.*", image=~".+/app-.*", id=~"/kubepods/burstable/.*"}[5m]))`,
  },
  { name: 'raw panel', hours: 1, query: `${memory}{container="app"}` },
  { name: 'raw rates', hours: 5, query: 'rate(container_network_receive_bytes_total[5m])' },
  { name: 'count by name', query: 'count by (__name__) ({__name__=~".+"})' },
  { name: 'block: sum of rates', hoursAgo: 2.5, query: `sum by (namespace) (rate(${cpu}[5m]))` },
  { name: 'block: CPU rule', hoursAgo: 2.5, query: cpuRule },
  { name: 'block: p99', hoursAgo: 2.5, query: p99('service') },
  {
    name: 'block: one pod',
    hours: 1,
    hoursAgo: 2.25,
    query: `sum by (container) (rate(${cpu}{namespace="team-3", pod=~"app-3-.*"}[5m]))`,
  },
  { name: 'values of pod', hours: 5, list: 'label/pod/values' },
  {
    name: 'values of namespace, match',
    hours: 5,
    list: 'label/namespace/values',
    match: 'kube_pod_info{cluster="prod"}',
  },
  {
    name: 'values of pod, match',
    hours: 5,
    list: 'label/pod/values',
    match: `${memory}{cluster="prod", namespace="team-3"}`,
  },
  { name: 'values of service, wide match', hours: 5, list: 'label/service/values', match: buckets },
  { name: 'block: values of namespace', hours: 1, hoursAgo: 2.25, list: 'label/namespace/values' },
  { name: 'block: label names, match', hours: 1, hoursAgo: 2.25, list: 'labels', match: cpu },
  { name: 'series, match', hours: 5, list: 'series', match: 'kube_pod_info{cluster="prod"}' },
]

/** Without `mayReuse`, the request has `nocache=1`, which both VictoriaMetrics and Promhive obey. */
export function pathOf({ query, list, match, hours, hoursAgo = 0 }, { endMs, mayReuse = false }) {
  const end = endMs / 1_000 - hoursAgo * 3_600
  const parameters = {
    ...(query && { query }),
    ...(match && { 'match[]': match }),
    ...(hours === undefined ? { time: end } : { start: end - hours * 3_600, end, step: 60 }),
    ...(!mayReuse && { nocache: 1 }),
  }
  return `/api/v1/${list ?? (hours === undefined ? 'query' : 'query_range')}?${new URLSearchParams(parameters)}`
}

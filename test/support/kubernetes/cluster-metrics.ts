// The metrics of a made-up Kubernetes cluster of any size, with the names and labels that kube-prometheus' rules and
// dashboards read. A machine has about 5,600 series: its 30 pods in cAdvisor and kube-state-metrics, their
// applications, the kubelet and the node exporter.

type Labels = Readonly<Record<string, string | number>>
/** `growth` is added to `value` at each scrape. */
type Line = Readonly<{ series: string; value: number; growth: number }>
export type ClusterTarget = Readonly<{ job: string; labels: Labels; lines: readonly Line[] }>

const podsOfMachine = 30
const podsOfDeployment = 10
const namespaces = 20
const bounds = ['0.005', '0.01', '0.025', '0.05', '0.1', '0.25', '0.5', '1.0', '5.0', '30.0', '+Inf']
const words = (text: string): string[] => text.split(' ')
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

class Page {
  readonly lines: Line[] = []

  /** Names that end like counters grow. */
  add(names: string, labels: Labels = {}, value = 1, growth = 1 + (this.lines.length % 7)): void {
    const pairs = Object.entries(labels).map(([name, text]) => `${name}="${text}"`)
    for (const name of words(names))
      this.lines.push({
        series: `${name}{${pairs.join()}} `,
        value,
        growth: /_(total|count|sum|bucket)$/.test(name) ? growth : 0,
      })
  }

  histogram(name: string, labels: Labels = {}): void {
    for (const [i, le] of bounds.entries()) this.add(`${name}_bucket`, { ...labels, le }, 0, Math.min(i + 1, 6))
    this.add(`${name}_count ${name}_sum`, labels, 0, 6)
  }

  /** One series for each state, of which the first is 1. */
  states(name: string, labels: Labels, label: string, states: string): void {
    for (const [i, state] of words(states).entries()) this.add(name, { ...labels, [label]: state }, Number(i === 0))
  }
}

function podOf(number: number, machines: number) {
  const group = Math.floor(number / podsOfDeployment)
  const deployment = `app-${group}`
  const replicaset = `${deployment}-7c9d8b6f5d`
  const uid = `00000000-0000-4000-8000-${String(number).padStart(12, '0')}`
  return {
    namespace: `team-${group % namespaces}`,
    pod: `${replicaset}-${number}`,
    uid,
    deployment,
    replicaset,
    machine: number % machines,
  }
}
type Pod = ReturnType<typeof podOf>

function cadvisor(page: Page, { namespace, pod, uid }: Pod): void {
  const id = `/kubepods.slice/kubepods-burstable.slice/pod${uid}.slice`
  for (const container of ['main', 'proxy', '']) {
    const own =
      container === ''
        ? { id }
        : { container, id: `${id}/${container}.scope`, image: `${container}:1.2`, name: `${container}-${uid}` }
    const labels = { namespace, pod, ...own }
    const prefixed = (prefix: string, names: string): string => names.replace(/\S+/g, `container_${prefix}$&`)
    page.add(
      prefixed('memory_', 'working_set_bytes rss cache swap usage_bytes max_usage_bytes kernel_usage failcnt'),
      labels,
      2 ** 27,
    )
    page.add(
      prefixed('', 'cpu_usage_seconds_total oom_events_total last_seen processes threads sockets start_time_seconds'),
      labels,
    )
    page.add('container_cpu_cfs_periods_total', labels, 0, 100)
    page.add('container_cpu_cfs_throttled_periods_total', labels, 0, 1)
    page.add(prefixed('fs_', 'reads_total writes_total reads_bytes_total writes_bytes_total'), {
      ...labels,
      device: '/dev/nvme0n1',
    })
  }
  for (const way of ['receive', 'transmit'])
    for (const what of words('bytes packets packets_dropped errors'))
      page.add(`container_network_${way}_${what}_total`, { namespace, pod, id, image: 'pause:3.9', interface: 'eth0' })
}

function podState(page: Page, { namespace, pod, uid, replicaset, machine }: Pod): void {
  const labels = { namespace, pod, uid }
  const node = `node-${machine}`
  page.add('kube_pod_info', {
    ...labels,
    node,
    created_by_kind: 'ReplicaSet',
    created_by_name: replicaset,
    host_network: 'false',
  })
  page.add('kube_pod_owner', {
    ...labels,
    owner_kind: 'ReplicaSet',
    owner_name: replicaset,
    owner_is_controller: 'true',
  })
  page.add('kube_pod_created kube_pod_start_time kube_pod_restart_policy', labels)
  page.states('kube_pod_status_phase', labels, 'phase', 'Running Pending Succeeded Failed Unknown')
  for (const name of ['ready', 'scheduled'])
    page.states(`kube_pod_status_${name}`, labels, 'condition', 'true false unknown')
  for (const container of ['main', 'proxy']) {
    page.add(
      words('info status_ready status_running status_restarts_total')
        .map((name) => `kube_pod_container_${name}`)
        .join(' '),
      { ...labels, container },
      1,
      0,
    )
    for (const resource of ['cpu', 'memory'])
      page.add(
        'kube_pod_container_resource_requests kube_pod_container_resource_limits',
        { ...labels, container, node, resource },
        0.1,
      )
  }
}

function deploymentState(page: Page, { namespace, deployment, replicaset }: Pod): void {
  const names =
    'spec_replicas status_replicas_available status_replicas_updated status_observed_generation metadata_generation'
  page.add(names.replace(/\S+/g, 'kube_deployment_$&'), { namespace, deployment }, podsOfDeployment)
  page.states(
    'kube_deployment_status_condition',
    { namespace, deployment, condition: 'Progressing' },
    'status',
    'true false unknown',
  )
  page.add('kube_replicaset_owner', { namespace, replicaset, owner_kind: 'Deployment', owner_name: deployment })
}

function machineState(page: Page, node: string): void {
  page.add('kube_node_info', { node })
  page.states('kube_node_status_condition', { node, condition: 'Ready' }, 'status', 'true false unknown')
  for (const resource of words('cpu memory pods'))
    page.add('kube_node_status_allocatable kube_node_status_capacity', { node, resource }, 110)
}

function nodeExporter(page: Page, node: string): void {
  page.add('node_uname_info', { nodename: node, sysname: 'Linux' })
  page.add('node_exporter_build_info node_load1 node_load5 node_load15 node_timex_sync_status node_vmstat_pgmajfault')
  page.add('MemTotal MemAvailable MemFree Buffers Cached Slab'.replace(/\S+/g, 'node_memory_$&_bytes'), {}, 2 ** 36)
  for (const cpu of upTo(16))
    for (const mode of words('idle iowait irq nice softirq steal system user'))
      page.add('node_cpu_seconds_total', { cpu, mode })
  for (const i of upTo(4)) {
    const mount = { device: `/dev/nvme${i}n1`, fstype: 'ext4', mountpoint: `/data/${i}` }
    page.add('size_bytes avail_bytes files files_free'.replace(/\S+/g, 'node_filesystem_$&'), mount, 2 ** 38)
    page.add('node_filesystem_readonly', mount, 0)
    page.add(
      'read_bytes written_bytes io_time_seconds io_time_weighted_seconds'.replace(/\S+/g, 'node_disk_$&_total'),
      { device: `nvme${i}n1` },
    )
    for (const way of ['receive', 'transmit']) {
      page.add(`node_network_${way}_bytes_total node_network_${way}_packets_total`, { device: `eth${i}` })
      page.add(`node_network_${way}_errs_total node_network_${way}_drop_total`, { device: `eth${i}` }, 0, 0)
    }
  }
  for (const i of upTo(250)) page.add(`node_other_${i}`)
}

function kubelet(page: Page, node: string): void {
  page.add('kubelet_node_name', { node })
  page.add('kubelet_running_pods kubelet_running_containers', {}, podsOfMachine)
  for (const name of words('pleg_relist_interval pod_start_duration pleg_relist_duration'))
    page.histogram(`kubelet_${name}_seconds`)
  for (const operation_type of words('create update sync list status remove')) {
    page.add('kubelet_runtime_operations_total kubelet_runtime_operations_errors_total', { operation_type })
    for (const name of words('runtime_operations pod_worker cgroup_manager'))
      page.histogram(`kubelet_${name}_duration_seconds`, { operation_type })
  }
  for (const verb of words('GET POST PATCH')) page.histogram('rest_client_request_duration_seconds', { verb })
}

function apiServer(page: Page, resources: number): void {
  for (const i of upTo(resources)) {
    for (const verb of words('GET LIST POST PUT DELETE')) {
      const labels = {
        verb,
        resource: `resource-${i}`,
        scope: verb === 'LIST' ? 'namespace' : 'resource',
        version: 'v1',
      }
      page.add('apiserver_request_total', { ...labels, code: 200 })
      page.add('apiserver_request_total', { ...labels, code: 500 }, 0, 0)
      page.histogram('apiserver_request_sli_duration_seconds', labels)
    }
  }
}

function application(page: Page): void {
  for (const i of upTo(9)) page.histogram('http_request_duration_seconds', { handler: `/api/${i}`, method: 'GET' })
  for (const i of upTo(40)) page.add(`runtime_${i}`)
}

export function clusterTargets(series: number): ClusterTarget[] {
  const machines = Math.max(1, Math.round(series / 5_590))
  const pods = upTo(machines * podsOfMachine).map((number) => podOf(number, machines))
  const targets: ClusterTarget[] = []
  const add = (job: string, labels: Labels, fill: (page: Page) => void): void => {
    const page = new Page()
    fill(page)
    targets.push({ job, labels, lines: page.lines })
  }
  for (const [machine, own] of Map.groupBy(pods, (pod) => pod.machine)) {
    const node = `node-${machine}`
    const exporter = { ...own[0], namespace: 'monitoring', pod: `node-exporter-${machine}` }
    const ofKubelet = { instance: `${node}:10250`, node, service: 'kubelet', endpoint: 'https-metrics' }
    add('kubelet', { ...ofKubelet, metrics_path: '/metrics/cadvisor' }, (page) =>
      own.forEach((pod) => cadvisor(page, pod)),
    )
    add('kubelet', { ...ofKubelet, metrics_path: '/metrics' }, (page) => kubelet(page, node))
    add('node-exporter', { instance: node, namespace: 'monitoring', pod: exporter.pod }, (page) =>
      nodeExporter(page, node),
    )
    // As a DaemonSet, which is how kube-state-metrics is sharded in large clusters
    add('kube-state-metrics', { instance: `${node}:8443` }, (page) => {
      machineState(page, node)
      for (const pod of own) podState(page, pod)
      page.add('kube_pod_info', { namespace: exporter.namespace, pod: exporter.pod, node })
    })
    for (const { namespace, pod } of own.filter((_, i) => i % 3 === 0))
      add('apps', { instance: `${pod}:8080`, namespace, pod }, application)
  }
  add('kube-state-metrics', { instance: 'cluster:8443' }, (page) => {
    for (let i = 0; i < pods.length; i += podsOfDeployment) deploymentState(page, pods[i])
  })
  for (const i of upTo(3))
    add('apiserver', { instance: `control-${i}:6443` }, (page) => apiServer(page, Math.ceil(machines / 2)))
  return targets
}

/** Values for the variables of the dashboards. Others, such as `cluster`, are empty. */
export const dashboardVariables = {
  namespace: 'team-0',
  pod: podOf(0, 1).pod,
  workload: 'app-0',
  type: 'deployment',
  node: 'node-0',
  instance: 'node-0',
  __rate_interval: '2m',
}

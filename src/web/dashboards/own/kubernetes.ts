// Dashboards for a cluster, a namespace and a pod, from the metrics of kubelets and kube-state-metrics. No recording
// rules are needed.
//
// `graph`, `stack` and `opposite` take a title and a unit of Grafana. `opposite` draws the series that match its
// pattern below zero. Queries are keyed by their legends. `worse`, like the pair of a `gauge`, has the values at which
// a panel turns orange and red. `nothing` is the text for an empty result.
import { dashboard, gauge, graph, opposite, stack, stat, type Row } from './build.ts'

/** Selects real containers, because the kubelet also has series for each pod and its pause container. */
const real = 'container!="", container!="POD"'
const rate = (metric: string, matchers: string): string => `rate(${metric}{${matchers}}[$__rate_interval])`
const cpu = (matchers: string, by: string): string =>
  `sum by (${by}) (${rate('container_cpu_usage_seconds_total', `${matchers}, ${real}`)})`
const memory = (matchers: string, by: string): string =>
  `sum by (${by}) (container_memory_working_set_bytes{${matchers}, ${real}})`
/** The expression `used` as a share of what all nodes can allocate of this resource. */
const share = (used: string, resource: string): string =>
  `${used} / sum(kube_node_status_allocatable{resource="${resource}"})`

/** @param matchers is inserted before further matchers, so it must be empty or end with a comma. */
const trouble = (matchers: string): Row => ({
  title: 'Problems',
  panels: [
    {
      ...graph('Pods not running', 'short', {
        '{{namespace}} {{phase}}': `sum by (namespace, phase) (kube_pod_status_phase{${matchers}phase=~"Pending|Failed|Unknown"}) > 0`,
      }),
      nothing: 'All pods are running',
    },
    {
      ...graph('Restarts in an hour', 'short', {
        '{{namespace}}/{{pod}}': `topk(15, sum by (namespace, pod) (increase(kube_pod_container_status_restarts_total{${matchers}container!=""}[1h])) > 0)`,
      }),
      nothing: 'No restarts',
    },
    {
      title: 'Waiting containers',
      nothing: 'No container is waiting',
      kind: 'table',
      height: 7,
      queries: {
        '': `sum by (namespace, pod, container, reason) (kube_pod_container_status_waiting_reason{${matchers}reason!="ContainerCreating"}) > 0`,
      },
    },
    {
      title: 'Unavailable replicas',
      nothing: 'All replicas are available',
      kind: 'table',
      height: 7,
      queries: {
        '': `sum by (namespace, deployment) (kube_deployment_status_replicas_unavailable{${matchers}}) > 0`,
      },
    },
  ],
})

export const cluster = dashboard({
  uid: 'promhive-kubernetes-cluster',
  title: 'Kubernetes: cluster',
  description: 'What the nodes of a cluster have, what runs on them, and what does not.',
  tags: ['kubernetes'],
  variables: [],
  rows: [
    {
      title: 'Now',
      panels: [
        stat('Nodes ready', { ready: 'sum(kube_node_status_condition{condition="Ready", status="true"})' }),
        stat(
          'Nodes not ready',
          { trouble: 'sum(kube_node_status_condition{condition="Ready", status!="true"}) or vector(0)' },
          { worse: [1, 1] },
        ),
        stat('Pods', { pods: 'sum(kube_pod_status_phase{phase="Running"})' }),
        gauge('CPU', { used: share(`sum(${rate('container_cpu_usage_seconds_total', real)})`, 'cpu') }, [0.75, 0.9]),
        gauge('Memory', { used: share(`sum(container_memory_working_set_bytes{${real}})`, 'memory') }, [0.75, 0.9]),
        gauge(
          'Memory requested',
          { requested: share('sum(kube_pod_container_resource_requests{resource="memory"})', 'memory') },
          [0.85, 1],
        ),
      ],
    },
    {
      title: 'By namespace',
      panels: [
        stack('CPU', 'short', { '{{namespace}}': cpu('namespace!=""', 'namespace') }),
        stack('Memory', 'bytes', { '{{namespace}}': memory('namespace!=""', 'namespace') }),
        graph('Received', 'Bps', {
          '{{namespace}}': `sum by (namespace) (${rate('container_network_receive_bytes_total', 'namespace!=""')})`,
        }),
        graph('Sent', 'Bps', {
          '{{namespace}}': `sum by (namespace) (${rate('container_network_transmit_bytes_total', 'namespace!=""')})`,
        }),
      ],
    },
    {
      title: 'Volumes',
      panels: [
        {
          title: 'Fullest volumes',
          kind: 'bargauge',
          unit: 'percentunit',
          min: 0,
          max: 1,
          worse: [0.8, 0.9],
          width: 24,
          queries: {
            '{{namespace}}/{{persistentvolumeclaim}}':
              'topk(12, max by (namespace, persistentvolumeclaim) (kubelet_volume_stats_used_bytes / (kubelet_volume_stats_used_bytes + kubelet_volume_stats_available_bytes or kubelet_volume_stats_capacity_bytes)))',
          },
        },
      ],
    },
    trouble(''),
  ],
})

const inNamespace = 'namespace="$namespace"'

export const namespace = dashboard({
  uid: 'promhive-kubernetes-namespace',
  title: 'Kubernetes: namespace',
  description: 'What the pods of a namespace use, and what they requested.',
  tags: ['kubernetes'],
  variables: [{ name: 'namespace', label: 'Namespace', query: 'label_values(kube_pod_info, namespace)' }],
  rows: [
    {
      title: 'By pod',
      panels: [
        stack('CPU', 'short', { '{{pod}}': cpu(inNamespace, 'pod') }),
        stack('Memory', 'bytes', { '{{pod}}': memory(inNamespace, 'pod') }),
        graph('Memory usage of requests', 'percentunit', {
          '{{pod}}': `${memory(inNamespace, 'pod')} / sum by (pod) (kube_pod_container_resource_requests{${inNamespace}, resource="memory"})`,
        }),
        {
          ...graph('CPU throttling', 'percentunit', {
            '{{pod}}': `sum by (pod) (${rate('container_cpu_cfs_throttled_periods_total', inNamespace)}) / sum by (pod) (${rate('container_cpu_cfs_periods_total', inNamespace)})`,
          }),
          description: 'Share of the periods in which a container had used up its CPU time.',
        },
      ],
    },
    trouble(`${inNamespace}, `),
  ],
})

/** The matchers for the chosen pod. */
const of = `${inNamespace}, pod=~"$pod"`

export const pod = dashboard({
  uid: 'promhive-kubernetes-pod',
  title: 'Kubernetes: pod',
  description: 'Each container of a pod, beside what it may use.',
  tags: ['kubernetes'],
  variables: [
    { name: 'namespace', label: 'Namespace', query: 'label_values(kube_pod_info, namespace)' },
    { name: 'pod', label: 'Pod', query: 'label_values(kube_pod_info{namespace="$namespace"}, pod)' },
  ],
  rows: [
    {
      title: 'By container',
      panels: [
        graph('CPU', 'short', {
          '{{container}}': cpu(of, 'container'),
          '{{container}} limit': `sum by (container) (kube_pod_container_resource_limits{${of}, resource="cpu"})`,
        }),
        graph('Memory', 'bytes', {
          '{{container}}': memory(of, 'container'),
          '{{container}} limit': `sum by (container) (kube_pod_container_resource_limits{${of}, resource="memory"})`,
        }),
        opposite('Network', 'Bps', '/sent/', {
          received: `sum(${rate('container_network_receive_bytes_total', of)})`,
          sent: `sum(${rate('container_network_transmit_bytes_total', of)})`,
        }),
        opposite('Disk', 'Bps', '/read/', {
          written: `sum(${rate('container_fs_writes_bytes_total', of)})`,
          read: `sum(${rate('container_fs_reads_bytes_total', of)})`,
        }),
        graph('Restarts', 'short', {
          '{{container}}': `sum by (container) (kube_pod_container_status_restarts_total{${of}})`,
        }),
      ],
    },
  ],
})

// The series of a Kubernetes cluster with churn: cAdvisor, kube-state-metrics and applications with histograms. 2,000
// pods have 145,000 active series, and a tenth of the workloads is replaced every hour. A value is a function of the
// series and the minute, so every server gets the same samples, and later runs can continue stored data.
import { ProtoWriter } from '../../../protocols/remote/protobuf.ts'
import { compressed } from '../remote-write.ts'

export const minuteMs = 60_000
/** The minutes of stored data: two blocks and a head. */
export const storedMinutes = 330
/** Pods are not replaced after this minute. */
const churnMinutes = storedMinutes + 15

/** A number from 0 to 1 that depends only on the arguments. */
function noise(a, b = 0) {
  let hash = Math.imul(a ^ 0x9e3779b9, 0x85ebca6b) + Math.imul(b, 0xc2b2ae35)
  hash = Math.imul(hash ^ (hash >>> 16), 0x7feb352d)
  hash = Math.imul(hash ^ (hash >>> 15), 0x846ca68b)
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32
}

const hexDigits = '0123456789abcdef'
const podNameLetters = 'bcdfghjklmnpqrstvwxz2456789'
const word = (seed, length, letters) =>
  Array.from({ length }, (_, i) => letters[Math.floor(noise(seed, i) * letters.length)]).join('')

// Values are functions of the series' age in minutes
const constant = (value) => () => value
const counter = (seed, perMinute) => (age) => Math.floor(perMinute * (age + 1 + 0.9 * noise(seed, age)))
const pages = (seed, bytes) => (age) =>
  4096 * Math.floor((bytes / 4096) * (1 + 0.2 * noise(seed, age >> 3) + 0.01 * noise(seed, age)))

function* podsOf(count) {
  for (let slot = 0; slot < count; slot++) {
    const app = slot % (count / 8)
    const replacedAt = Math.floor(noise(app, 1) * 600)
    const lives =
      replacedAt > churnMinutes
        ? [{ generation: 0, from: 0, to: Infinity }]
        : [
            { generation: 0, from: 0, to: replacedAt },
            { generation: 1, from: replacedAt, to: Infinity },
          ]
    for (const life of lives) if (life.from < life.to) yield describePod(2 * slot + life.generation + 1000, app, life)
  }
}

function describePod(seed, app, { generation, from, to }) {
  const workload = `app-${app}`
  const replicaSet = `${workload}-${word(2 * app + generation, 10, podNameLetters)}`
  const machine = Math.floor(noise(seed, 2) * 60)
  const uid = word(-seed, 32, hexDigits)
  const node = `node-${machine}`
  const common = {
    cluster: 'prod',
    namespace: `team-${app % 25}`,
    pod: `${replicaSet}-${word(seed, 5, podNameLetters)}`,
  }
  const ip = `10.${seed >> 14}.${(seed >> 7) & 127}.${seed & 127}`
  return {
    app,
    generation,
    from,
    to,
    workload,
    replicaSet,
    machine,
    node,
    ip,
    common,
    cgroup: `/kubepods/burstable/pod${uid}`,
    kubelet: {
      ...common,
      job: 'kubelet',
      metrics_path: '/metrics/cadvisor',
      endpoint: 'https-metrics',
      service: 'kubelet',
      node,
      instance: `192.168.0.${machine}:10250`,
    },
    state: {
      ...common,
      job: 'kube-state-metrics',
      endpoint: 'http',
      service: 'kube-state-metrics',
      instance: '10.9.0.1:8080',
      uid,
    },
    /** Each target is scraped at its own second of the minute. */
    offsetMsOf: (job) => Math.floor(noise({ kubelet: machine, [workload]: seed }[job] ?? 0, 3) * 59_000),
  }
}

/** @param container '' for the pod as a whole. */
function addContainer({ add, seed }, { app, generation, workload, cgroup, kubelet, state, node }, container) {
  const name = word(seed(), 64, hexDigits)
  const image = `registry.example.org/${container === 'app' ? workload : 'proxy'}:1.${generation}`
  const labels = container
    ? { ...kubelet, container, name, image, id: `${cgroup}/${name}` }
    : { ...kubelet, id: cgroup }
  const microseconds = counter(seed(), 6e7 * noise(seed()))
  add('container_cpu_usage_seconds_total', { ...labels, cpu: 'total' }, (age) => microseconds(age) / 1e6)
  for (const kind of ['working_set_bytes', 'rss', 'cache', 'usage_bytes'])
    add(`container_memory_${kind}`, labels, pages(seed(), 1e7 + 1e9 * noise(seed())))
  if (container === '') return

  add('container_memory_swap', labels, constant(0))
  add('container_cpu_cfs_periods_total', labels, counter(seed(), 600))
  add('container_cpu_cfs_throttled_periods_total', labels, counter(seed(), 300 * noise(seed()) ** 8))
  for (const kind of ['reads', 'writes', 'reads_bytes', 'writes_bytes'])
    add(`container_fs_${kind}_total`, { ...labels, device: '/dev/sda' }, counter(seed(), 1e5 * noise(seed()) ** 4))

  add('kube_pod_container_info', { ...state, container, image, container_id: `containerd://${name}` }, constant(1))
  add('kube_pod_container_status_restarts_total', { ...state, container }, constant(0))
  const cpu = { ...state, container, node, resource: 'cpu', unit: 'core' }
  const memory = { ...state, container, node, resource: 'memory', unit: 'byte' }
  add('kube_pod_container_resource_requests', cpu, constant(0.25))
  if (app % 4 !== 0) add('kube_pod_container_resource_limits', cpu, constant(0.25))
  add('kube_pod_container_resource_requests', memory, constant(2 ** 29))
  add('kube_pod_container_resource_limits', memory, constant(2 ** 29))
}

function addNetwork({ add, seed }, { kubelet, cgroup }) {
  const labels = { ...kubelet, id: cgroup, interface: 'eth0', image: 'registry.k8s.io/pause:3.9' }
  for (const direction of ['receive', 'transmit'])
    for (const [kind, perMinute] of Object.entries({ bytes: 1e7, packets: 1e4, packets_dropped: 0.1 }))
      add(`container_network_${direction}_${kind}_total`, labels, counter(seed(), perMinute * noise(seed())))
}

function addState({ add }, { state, common, node, machine, ip, replicaSet, workload }) {
  const creator = { created_by_kind: 'ReplicaSet', created_by_name: replicaSet }
  const network = { host_ip: `192.168.0.${machine}`, pod_ip: ip, host_network: 'false' }
  add('kube_pod_info', { ...state, ...creator, ...network, node }, constant(1))
  const owner = { owner_kind: 'ReplicaSet', owner_name: replicaSet, owner_is_controller: 'true' }
  add('kube_pod_owner', { ...state, ...owner }, constant(1))
  add(
    'namespace_workload_pod:kube_pod_owner:relabel',
    { ...common, workload, workload_type: 'deployment' },
    constant(1),
  )
  for (const phase of ['Failed', 'Pending', 'Running', 'Succeeded', 'Unknown'])
    add('kube_pod_status_phase', { ...state, phase }, constant(Number(phase === 'Running')))
  for (const condition of ['false', 'true', 'unknown'])
    add('kube_pod_status_ready', { ...state, condition }, constant(Number(condition === 'true')))
}

const routes = [
  { handler: '/api/items', code: '200', share: 1 },
  { handler: '/api/items', code: '500', share: 0.01 },
  { handler: '/api/users', code: '200', share: 0.5 },
  { handler: '/api/users', code: '404', share: 0.05 },
  { handler: '/healthz', code: '200', share: 0.02 },
]
const bounds = '0.005 0.01 0.025 0.05 0.1 0.25 0.5 1.0 2.5 5.0 10.0 +Inf'.split(' ')
const bucketShares = [0.05, 0.1, 0.2, 0.25, 0.2, 0.1, 0.05, 0.03, 0.012, 0.005, 0.002, 0.001]

function addRequests({ add, seed }, { common, workload, ip }) {
  const target = { job: workload, service: workload, container: 'app', endpoint: 'http', instance: `${ip}:8080` }
  for (const { handler, code, share } of routes) {
    const labels = { ...common, ...target, method: 'GET', handler, code }
    const requests = counter(seed(), 6000 * share * (0.1 + noise(seed())))
    const upTo = (bucket) => (age) => {
      const all = requests(age)
      let sum = 0
      for (let i = 0; i <= bucket; i++) sum += Math.floor(all * bucketShares[i])
      return sum
    }
    for (const [bucket, le] of bounds.entries())
      add('http_request_duration_seconds_bucket', { ...labels, le }, upTo(bucket))
    add('http_request_duration_seconds_count', labels, upTo(bounds.length - 1))
    add('http_request_duration_seconds_sum', labels, (age) => requests(age) * 0.0873)
  }
}

/** The labels as the fields of a TimeSeries of remote write. */
function encodeLabels(labels) {
  const writer = new ProtoWriter(1024)
  for (const name of Object.keys(labels).sort())
    writer.message(1, () => {
      writer.string(1, name)
      writer.string(2, labels[name])
    })
  return writer.written().slice()
}

export function clusterSeries(podCount) {
  const all = []
  for (const pod of podsOf(podCount)) {
    const { from, to } = pod
    const list = {
      seed: () => all.length + 1,
      add: (__name__, labels, valueAt) =>
        all.push({
          labels: encodeLabels({ __name__, ...labels }),
          valueAt,
          from,
          to,
          offsetMs: pod.offsetMsOf(labels.job),
        }),
    }
    for (const container of ['', 'app', ...(pod.app % 3 === 0 ? ['istio-proxy'] : [])])
      addContainer(list, pod, container)
    addNetwork(list, pod)
    addState(list, pod)
    if (pod.app % 8 < 3) addRequests(list, pod)
  }
  return all
}

/** The field `value` of a Sample with a staleness marker, whose bits JavaScript would change. */
const staleValue = Uint8Array.of(9, 2, 0, 0, 0, 0, 0, 0xf0, 0x7f)

/** Requests of remote write with the samples from the minute `first` to before `end`. */
export function* writeRequests(series, { beginMs, first, end }) {
  const seriesPerRequest = end - first > 4 ? 500 : 2000
  for (let at = 0; at < series.length; at += seriesPerRequest) {
    const writer = new ProtoWriter(1 << 20)
    for (const { labels, valueAt, from, to, offsetMs } of series.slice(at, at + seriesPerRequest)) {
      if (from >= end || to < first) continue
      writer.message(1, () => {
        writer.raw(labels)
        for (let minute = Math.max(first, from); minute < Math.min(end, to + 1); minute++)
          writer.message(2, () => {
            if (minute === to) writer.raw(staleValue)
            else writer.doubleAlways(1, valueAt(minute - from))
            writer.int64(2, beginMs + minute * minuteMs + offsetMs)
          })
      })
    }
    if (writer.written().length > 0) yield compressed(writer.written())
  }
}

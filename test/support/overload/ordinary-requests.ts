// Large requests in the shapes that real clients send. Release 0.4.0 served each of them within a limit of 256 MiB.
import { gzipSync } from 'node:zlib'
import { protobufOfJson } from '../../../protocols/otlp/json.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import {
  alerts,
  costlyRequests,
  dashboard,
  form,
  group,
  jsonType,
  list,
  protobufType,
  readRequest,
  silence,
} from './bodies.ts'

const pod = (i) => `checkout-api-7d9f8b6c5d-${(i * 7919 + 36 ** 4).toString(36)}`
const host = (i) => `10.0.${i >> 8}.${i & 255}:9100`
const podLabels = (i) => ({
  cluster: 'prod-eu-1',
  container: 'api',
  instance: host(i),
  job: 'kubelet',
  namespace: 'shop',
  pod: pod(i),
})
const attributes = (i) =>
  Object.entries(podLabels(i)).map(([key, stringValue]) => ({ key: `k8s.${key}.name`, value: { stringValue } }))
const sdkBounds = [0, 5, 10, 25, 50, 75, 100, 250, 500, 750, 1000, 2500, 5000, 7500, 10000]

/** The Collector's batch processor sends 8,192 points, and its exporter compresses them. */
function collectorBatch(encode, headers, pointsPerResource, histogramsEvery) {
  const time = `${Date.now()}000000`
  const metric = (i) => {
    const point = { attributes: attributes(i), startTimeUnixNano: time, timeUnixNano: time }
    const buckets = { count: '16', sum: 1.5, bucketCounts: Array(16).fill('1'), explicitBounds: sdkBounds }
    const description = 'The time that the server took to respond, by route.'
    return i % histogramsEvery === 0
      ? {
          name: 'http.duration',
          description,
          histogram: { aggregationTemporality: 2, dataPoints: [{ ...point, ...buckets }] },
        }
      : { name: `http.active${i % 50}`, description, gauge: { dataPoints: [{ ...point, asDouble: 1 }] } }
  }
  const resourceMetrics = list(8_192 / pointsPerResource, (r) => ({
    resource: { attributes: attributes(r) },
    scopeMetrics: [{ metrics: list(pointsPerResource, (i) => metric(r * pointsPerResource + i)) }],
  }))
  const body = gzipSync(encode(Buffer.from(JSON.stringify({ resourceMetrics }))))
  return { path: '/api/v1/otlp/v1/metrics', headers: { ...headers, 'content-encoding': 'gzip' }, body }
}

/** Series of cAdvisor, which have the longest labels in common use. */
function containerSeries(count) {
  const id = (i) => `/kubepods.slice/kubepods-burstable.slice/${'0'.repeat(150)}${i}.scope`
  const labelsOf = (i) =>
    Object.entries({
      __name__: 'container_cpu',
      id: id(i),
      image: 'i'.repeat(90),
      name: 'f'.repeat(64),
      ...podLabels(i),
    })
  const all = list(count, (i) => ({
    labels: labelsOf(i).sort(([a], [b]) => (a < b ? -1 : 1)),
    samples: [[1, Date.now()]],
  }))
  return { path: '/api/v1/write', headers: protobufType, body: compressed(encodeV1(all)) }
}

/** Grafana writes all values of a variable into each selector that uses it. */
const variable = (count, value) => `(${list(count, (i) => value(i).replaceAll('.', '\\\\.')).join('|')})`
const panelQuery = (pattern) =>
  form('/api/v1/query', { query: `sum(rate(a{l=~"${pattern}"}[5m])) / sum(b{l=~"${pattern}"})` })

const podAlert = (i) => ({
  labels: { alertname: 'KubePodCrashLooping', severity: 'warning', ...podLabels(i) },
  annotations: {
    description: `Pod shop/${pod(i)} (api) is waiting (reason: "CrashLoopBackOff").`,
    runbook_url: 'https://example.org/a',
  },
  startsAt: new Date().toISOString(),
  endsAt: new Date(Date.now() + 240_000).toISOString(),
  generatorURL: `http://prometheus:9090/graph?g0.expr=${'max_over_time%28'.repeat(10)}`,
})
const alertingRule = (i) =>
  `- alert: Errors${i}\n  expr: sum by (job, pod) (rate(http_total{job="shop-${i}", code=~"5.."}[5m])) > 0.05\n  for: 5m\n` +
  `  labels:\n    severity: warning\n  annotations:\n    summary: "{{ $labels.pod }} of {{ $labels.job }} has {{ $value }} errors"\n`
const panel = (id) => ({
  id,
  type: 'timeseries',
  gridPos: { x: 0, y: id * 8, w: 24, h: 8 },
  fieldConfig: {
    overrides: list(8, (i) => ({
      matcher: { id: 'byName', options: `s${i}` },
      properties: [{ id: 'color', value: { mode: 'fixed' } }],
    })),
  },
  targets: list(4, (i) => ({
    refId: `${i}`,
    datasource: { uid: '${ds}' },
    expr: `rate(m${i}{instance="$node",job="$job"}[5m])`,
    legendFormat: '{{cpu}}',
  })),
})
const replacingPush = (name, size) => ({ ...costlyRequests[name].make(size, 0), method: 'PUT' })
/** @param together how many the client sends at once. */
const usual = (make, together = 1) => ({ make, together })

export const ordinaryRequests = {
  OTLP: {
    'a batch of the Collector': usual(() => collectorBatch(protobufOfJson, protobufType, 16, 16)),
    'a batch of the Collector in JSON': usual(() => collectorBatch((text) => text, jsonType, 16, 16)),
  },
  'remote write': {
    'remote write from 50 shards of Prometheus': usual(() => containerSeries(2_000), 50),
    'remote write of 10,000 series, as from vmagent': usual(() => containerSeries(10_000), 4),
  },
  queries: {
    'panels with a variable of 2,000 hosts': usual(() => panelQuery(variable(2_000, host)), 20),
    'a panel with a variable of 15,000 hosts': usual(() => panelQuery(variable(15_000, host))),
    'a variable of 5,000 pods before a wildcard': usual(() => panelQuery(`${variable(5_000, pod)}-.*`)),
    'a variable of 1,500 pods within a pattern': usual(() => panelQuery(`${variable(1_500, pod)}(:[0-9]+)?`), 6),
    'series of a variable of 15,000 hosts': usual(() =>
      form('/api/v1/series', { 'match[]': `m{l=~"${variable(15_000, host)}"}` }),
    ),
    'remote read of a variable of 15,000 pods': usual(() => readRequest(1, 1, () => variable(15_000, pod))),
  },
  pushes: {
    'a push of 60,000 series': usual(() => replacingPush('push of series', 60_000)),
    'a push of 60,000 series in protobuf': usual(() => replacingPush('push in protobuf', 60_000)),
    'a push of 60,000 buckets': usual(() => replacingPush('push of buckets', 60_000)),
    'pushes of 2,000 series': usual(() => replacingPush('push of series', 2_000), 30),
  },
  'alerts and documents': {
    'batches of alerts from Prometheus': usual(() => alerts(list(256, podAlert)), 20),
    '5,000 alerts in one request, as from vmalert': usual(() => alerts(list(5_000, podAlert))),
    'a silence for 2,000 hosts': usual(() =>
      silence([{ name: 'instance', value: list(2_000, host).join('|'), isRegex: true }]),
    ),
    'a group of 500 alerting rules': usual(() => group(0, list(500, alertingRule).join(''))),
    'a dashboard of 300 panels': usual(() => dashboard(0, list(300, panel))),
  },
}

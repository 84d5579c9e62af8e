// Requests whose bodies take much memory when they are parsed, compiled or kept. Each can be made in any size.
import { gzipSync } from 'node:zlib'
import { writePushedProtobuf } from '../../../protocols/exposition/families.ts'
import { protobufOfJson } from '../../../protocols/otlp/json.ts'
import { ProtoWriter } from '../../../protocols/remote/protobuf.ts'
import { instant } from '../dashboards/query-batches.ts'
import { compressed, encodeV1, encodeV2 } from '../remote-write.ts'

export const list = (count, item) => Array.from({ length: count }, (_, i) => item(i))
export const jsonType = { 'content-type': 'application/json' }
export const protobufType = { 'content-type': 'application/x-protobuf' }
export const form = (path, fields) => ({ path, body: new URLSearchParams(fields) })
const json = (path, value) => ({
  path,
  headers: jsonType,
  body: typeof value === 'string' ? value : JSON.stringify(value),
})
const tree = (count, leaf, from = 0) =>
  count === 1
    ? leaf(from)
    : `(${tree(count >> 1, leaf, from)}+${tree(count - (count >> 1), leaf, from + (count >> 1))})`

const push = (round, body, headers = {}) => ({ to: 'pushgateway', path: `/metrics/job/j${round}`, body, headers })
export const alerts = (value) => ({ to: 'alertmanager', ...json('/api/v2/alerts', value) })
export const silence = (matchers, comment = 'c') => ({
  to: 'alertmanager',
  ...json('/api/v2/silences', { matchers, comment, createdBy: 'a', startsAt: '2020-01-01', endsAt: '2999-01-01' }),
})
export const group = (round, rules) => ({ path: '/config/v1/rules/n', body: `name: g${round}\nrules:\n${rules}` })
export const dashboard = (round, panels) => ({
  method: 'PUT',
  path: `/api/promhive/dashboard/source?uid=d${round}`,
  headers: { 'if-none-match': '*' },
  body: JSON.stringify({ uid: `d${round}`, title: 't', panels }),
})
const series = (count, round) =>
  list(count, (i) => ({
    labels: [
      ['__name__', 'm'],
      ['i', `${round}-${i}`],
    ],
    samples: [[1, Date.now()]],
  }))
const samples = (count, round) => [
  { labels: [['__name__', `s${round}`]], samples: list(count, (i) => [0, Date.now() - count + i]) },
]
const otlp = (dataPoints) =>
  JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics: [{ name: 'm', gauge: { dataPoints } }] }] }] })
const points = (count, round) =>
  list(count, (i) => ({
    timeUnixNano: `${Date.now()}000000`,
    asDouble: 1,
    attributes: [{ key: 'i', value: { stringValue: `${round}-${i}` } }],
  }))

export function readRequest(queries, matchers, pattern) {
  const out = new ProtoWriter(1 << 16)
  const matcher = (text) =>
    out.message(3, () => (out.int64(1, 2), out.data(2, Buffer.from('a')), out.data(3, Buffer.from(text))))
  for (let query = 0; query < queries; query++)
    out.message(1, () => list(matchers, (i) => matcher(pattern(query * matchers + i))))
  return { path: '/api/v1/read', body: compressed(out.written()) }
}

const formType = { 'content-type': 'application/x-www-form-urlencoded' }

/**
 * @param tooMany a size that a memory limit of 256 MiB cannot hold.
 * @param make `(size, round) => { to, method, path, headers, body }`. Requests of different rounds keep different
 * things.
 */
const costly = (tooMany, make) => ({ tooMany, make })

export const costlyRequests = {
  'form of brackets': costly(200_000, (n) => ({
    path: '/api/v1/query',
    headers: formType,
    body: `query=${'('.repeat(n)}`,
  })),
  'stream of a remote procedure': costly(200_000, (n) => {
    const frame = Buffer.alloc(5 + n, ' ')
    frame.writeUIntBE(n, 0, 5)
    return {
      to: 'alertmanager',
      path: '/api/grpc.health.v1.Health/Watch',
      headers: { 'content-type': 'application/connect+json' },
      body: frame,
    }
  }),
  'push of series': costly(80_000, (n, round) => push(round, list(n, (i) => `job_items{id="${i}"} ${i}\n`).join(''))),
  'push of families': costly(60_000, (n, round) => push(round, list(n, (i) => `m${i} 1\n`).join(''))),
  'push of labels': costly(400_000, (n, round) =>
    push(round, list(n / 20, (i) => `m{${list(20, (k) => `l${k}="${i}"`)}} 1\n`).join('')),
  ),
  'push of buckets': costly(80_000, (n, round) =>
    push(round, `# TYPE h histogram\n${list(n, (i) => `h_bucket{i="${i >> 4}",le="${i & 15}"} 1\n`).join('')}`),
  ),
  'push of a text': costly(8_000_000, (n, round) =>
    push(round, gzipSync(`m{a="${'x'.repeat(n)}"} 1\n`), { 'content-encoding': 'gzip' }),
  ),
  'push with a long path': costly(2_000, (n, round) =>
    push(`${round}${list(200, (i) => `/l${i}/value`).join('')}`, list(n, (i) => `m${i} 1\n`).join('')),
  ),
  'push in protobuf': costly(100_000, (n, round) => {
    const metrics = list(n, (i) => ({ labels: ['i', `${i}`], rest: String.fromCharCode(18, 0) }))
    return push(round, writePushedProtobuf([{ name: 'm', help: '', unit: '', type: 'GAUGE', metrics }]), {
      'content-type': 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
    })
  }),
  alerts: costly(60_000, (n, round) => alerts(list(n, (i) => ({ labels: { alertname: `a${round}`, i: `${i}` } })))),
  'alert with labels': costly(200_000, (n, round) =>
    alerts([{ labels: Object.fromEntries(list(n, (i) => [`l${i}`, `${round}`])) }]),
  ),
  'alert with a text': costly(8_000_000, (n, round) =>
    alerts([{ labels: { a: `${round}` }, annotations: { a: `${'x'.repeat(n)}€` } }]),
  ),
  'empty objects as alerts': costly(200_000, (n) => alerts(`[${'{},'.repeat(n)}{}]`)),
  'brackets as alerts': costly(400_000, (n) => alerts('['.repeat(n) + ']'.repeat(n))),
  'silence with matchers': costly(50_000, (n) =>
    silence(list(n, (i) => ({ name: `l${i}`, value: 'v', isRegex: false }))),
  ),
  'silence with patterns': costly(4_000, (n, round) =>
    silence(list(n, (i) => ({ name: 'l', value: `a+${round}-${i}`, isRegex: true }))),
  ),
  'silence with repetitions': costly(80, (n, round) =>
    silence([{ name: 'l', value: `${round}${'a{1000}'.repeat(n)}`, isRegex: true }]),
  ),
  'silence with a comment': costly(8_000_000, (n) =>
    silence([{ name: 'l', value: 'v', isRegex: false }], 'x'.repeat(n)),
  ),
  'rule group': costly(6_000, (n, round) =>
    group(round, list(n, (i) => `- record: r${i}\n  expr: sum by (job) (rate(m{i="${i}"}[5m]))\n`).join('')),
  ),
  'rule group of brackets': costly(65_000, (n, round) => group(round, `  [${'[],'.repeat(n)}]`)),
  'rule group of nested brackets': costly(40_000, (n, round) => group(round, `  ${'['.repeat(n)}${']'.repeat(n)}`)),
  'rule group of scalars': costly(40_000, (n, round) => group(round, '- a\n'.repeat(n))),
  'rule with a long expression': costly(12_000, (n, round) =>
    group(round, `- record: r\n  expr: ${tree(n, (i) => `m${i}`)}`),
  ),
  'rule with a template': costly(20_000, (n, round) =>
    group(round, `- alert: a\n  expr: m\n  annotations:\n    a: "${'{{.Value}}'.repeat(n)}"`),
  ),
  'rules with patterns': costly(30, (n, round) =>
    group(round, list(n, (i) => `- record: r\n  expr: m{a=~"${round}-${i}${'a{1000}'.repeat(5)}"}\n`).join('')),
  ),
  'routes of brackets': costly(30_000, (n) => ({
    path: '/mimir/api/v1/alerts',
    body: `alertmanager_config: "route: [${'[],'.repeat(n)}]"`,
  })),
  'backtest of brackets': costly(30_000, (n) =>
    form('/api/promhive/backtest', { start: '1', rules: `groups: [${'[],'.repeat(n)}]` }),
  ),
  dashboard: costly(20_000, (n, round) =>
    dashboard(
      round,
      list(n, (id) => ({ id, type: 'timeseries', title: 't', targets: [{ expr: `m${id}` }] })),
    ),
  ),
  'dashboard of empty panels': costly(40_000, (n, round) =>
    dashboard(
      round,
      list(n, () => ({})),
    ),
  ),
  draft: costly(40_000, (n) =>
    json('/api/promhive/dashboard/draft', {
      text: `{"panels":[${'{},'.repeat(n)}{}]}`,
      edits: [{ kind: 'dashboard', title: 't' }],
    }),
  ),
  'form of separators': costly(3_400_000, (n) => ({
    path: '/api/v1/query',
    headers: formType,
    body: 'aa&'.repeat(n),
  })),
  'form that is not UTF-8': costly(10_000_000, (n) => ({
    path: '/api/v1/query',
    headers: formType,
    body: `a=%ff${'a'.repeat(n)}`,
  })),
  'multipart form': costly(60_000, (n) => ({
    path: '/api/v1/query',
    headers: { 'content-type': 'multipart/form-data; boundary=b' },
    body: `${'--b\r\ncontent-disposition: form-data; name="a"\r\n\r\n\r\n'.repeat(n)}--b--\r\n`,
  })),
  'query of selectors': costly(12_000, (n) => form('/api/v1/query', { query: tree(n, (i) => `m${i}`) })),
  'batch of empty objects': costly(300_000, (n) => json('/api/promhive/query_batch', { queries: list(n, () => ({})) })),
  'query of selectors in a batch': costly(12_000, (n) =>
    json('/api/promhive/query_batch', { queries: [instant(tree(n, (i) => `m${i}`))] }),
  ),
  'query of numbers': costly(30_000, (n) => form('/api/v1/query', { query: tree(n, () => '1') })),
  'query of patterns': costly(4_000, (n) => form('/api/v1/query', { query: `m{${list(n, (i) => `a=~"b+${i}"`)}}` })),
  'query of repetitions': costly(80, (n) => form('/api/v1/query', { query: `m{a=~"${'a{1000}'.repeat(n)}"}` })),
  'query of classes': costly(2_000, (n) => form('/api/v1/query', { query: `m{a=~\`${'\\pL'.repeat(n)}\`}` })),
  'query of alternatives': costly(120_000, (n) =>
    form('/api/v1/query', { query: `m{a=~"${list(n, (i) => `host-${i}\\\\.lan`).join('|')}"}` }),
  ),
  'query of combinations': costly(150_000, (n) =>
    form('/api/v1/query', { query: `m{a=~"[0-9][0-9][0-9]${'a'.repeat(n)}"}` }),
  ),
  'syntax tree': costly(20_000, (n) => form('/api/v1/parse_query', { query: tree(n, () => 'm') })),
  'parts of a query': costly(20_000, (n) => form('/api/promhive/query_parts', { query: tree(n, () => 'm') })),
  'selectors of series': costly(100, (n) =>
    form(
      '/api/v1/series',
      list(n, (i) => ['match[]', `m{a=~"${i}a{1000}"}`]),
    ),
  ),
  'remote read of matchers': costly(300_000, (n) => readRequest(Math.ceil(n / 500), Math.min(n, 500), () => 'a')),
  'remote read of patterns': costly(100, (n) => readRequest(1, n, (i) => `${i}a{1000}`)),
  'remote write of series': costly(250_000, (n, round) => ({
    path: '/api/v1/write',
    body: compressed(encodeV1(series(n, round))),
    headers: protobufType,
  })),
  'remote write of samples': costly(1_200_000, (n, round) => ({
    path: '/api/v1/write',
    body: compressed(encodeV1(samples(n, round))),
    headers: protobufType,
  })),
  'remote write 2 of series': costly(350_000, (n, round) => ({
    path: '/api/v1/write',
    headers: { 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' },
    body: compressed(encodeV2(series(n, round))),
  })),
  'OTLP in JSON': costly(150_000, (n, round) => json('/api/v1/otlp/v1/metrics', otlp(points(n, round)))),
  'OTLP of empty points': costly(2_000_000, (n) => json('/api/v1/otlp/v1/metrics', otlp(list(n, () => ({}))))),
  'OTLP in protobuf': costly(350_000, (n, round) => ({
    path: '/api/v1/otlp/v1/metrics',
    headers: { ...protobufType, 'content-encoding': 'gzip' },
    body: gzipSync(
      Buffer.concat(
        Array(Math.ceil(n / 1_000)).fill(protobufOfJson(Buffer.from(otlp(points(Math.min(n, 1_000), round))))),
      ),
    ),
  })),
  'remote procedure': costly(60_000, (n) => ({
    to: 'alertmanager',
    ...json('/api/grpc.health.v1.Health/Check', `{"a":[${'{},'.repeat(n)}{}]}`),
  })),
}

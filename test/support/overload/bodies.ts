// Requests whose bodies take much memory when they are parsed, compiled or kept. Each can be made in any size.
import { gzipSync } from 'node:zlib'
import { writePushedProtobuf } from '../../../protocols/exposition/families.ts'
import { protobufOfJson } from '../../../protocols/otlp/json.ts'
import { ProtoWriter } from '../../../protocols/remote/protobuf.ts'
import { compressed, encodeV1, encodeV2 } from '../remote-write.ts'

const list = (count, item) => Array.from({ length: count }, (_, i) => item(i))
const [jsonType, protobufType] = [{ 'content-type': 'application/json' }, { 'content-type': 'application/x-protobuf' }]
const form = (path, fields) => ({ path, body: new URLSearchParams(fields) })
const json = (path, value) => ({ path, headers: jsonType, body: typeof value === 'string' ? value : JSON.stringify(value) })
const tree = (count, leaf, from = 0) =>
  count === 1 ? leaf(from) : `(${tree(count >> 1, leaf, from)}+${tree(count - (count >> 1), leaf, from + (count >> 1))})`

const push = (round, body, headers = {}) => ({ to: 'pushgateway', path: `/metrics/job/j${round}`, body, headers })
const alerts = (value) => ({ to: 'alertmanager', ...json('/api/v2/alerts', value) })
const silence = (matchers, comment = 'c') => ({
  to: 'alertmanager',
  ...json('/api/v2/silences', { matchers, comment, createdBy: 'a', startsAt: '2020-01-01', endsAt: '2999-01-01' }),
})
const group = (round, rules) => ({ path: '/config/v1/rules/n', body: `name: g${round}\nrules:\n${rules}` })
const dashboard = (round, panels) => ({
  method: 'PUT',
  path: `/api/promhive/dashboard/source?uid=d${round}`,
  headers: { 'if-none-match': '*' },
  body: JSON.stringify({ uid: `d${round}`, title: 't', panels }),
})
const series = (count, round) =>
  list(count, (i) => ({ labels: [['__name__', 'm'], ['i', `${round}-${i}`]], samples: [[1, Date.now()]] })) // prettier-ignore
const samples = (count, round) => [{ labels: [['__name__', `s${round}`]], samples: list(count, (i) => [0, Date.now() - count + i]) }]
const otlp = (dataPoints) => JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics: [{ name: 'm', gauge: { dataPoints } }] }] }] })
const points = (count, round) =>
  list(count, (i) => ({
    timeUnixNano: `${Date.now()}000000`,
    asDouble: 1,
    attributes: [{ key: 'i', value: { stringValue: `${round}-${i}` } }],
  }))

function readRequest(queries, matchers, pattern) {
  const out = new ProtoWriter(1 << 16)
  const matcher = (text) => out.message(3, () => (out.int64(1, 2), out.data(2, Buffer.from('a')), out.data(3, Buffer.from(text))))
  for (let query = 0; query < queries; query++) out.message(1, () => list(matchers, (i) => matcher(pattern(query * matchers + i))))
  return { path: '/api/v1/read', body: compressed(out.written()) }
}

/** By name: `(size, round) => { to, method, path, headers, body }`. Requests of different rounds keep different things. */
export const costlyRequests = {
  'push of series': (n, round) => push(round, list(n, (i) => `job_items{id="${i}"} ${i}\n`).join('')),
  'push of families': (n, round) => push(round, list(n, (i) => `m${i} 1\n`).join('')),
  'push of labels': (n, round) => push(round, list(n / 20, (i) => `m{${list(20, (k) => `l${k}="${i}"`)}} 1\n`).join('')),
  'push of buckets': (n, round) =>
    push(round, `# TYPE h histogram\n${list(n, (i) => `h_bucket{i="${i >> 4}",le="${i & 15}"} 1\n`).join('')}`),
  'push of a text': (n, round) => push(round, gzipSync(`m{a="${'x'.repeat(n)}"} 1\n`), { 'content-encoding': 'gzip' }),
  'push with a long path': (n, round) => push(`${round}${list(200, (i) => `/l${i}/value`).join('')}`, list(n, (i) => `m${i} 1\n`).join('')),
  'push in protobuf': (n, round) => {
    const metrics = list(n, (i) => ({ labels: ['i', `${i}`], rest: Uint8Array.of(18, 0) }))
    return push(round, writePushedProtobuf([{ name: 'm', help: '', unit: '', type: 'GAUGE', metrics }]), {
      'content-type': 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
    })
  },
  alerts: (n, round) => alerts(list(n, (i) => ({ labels: { alertname: `a${round}`, i: `${i}` } }))),
  'alert with labels': (n, round) => alerts([{ labels: Object.fromEntries(list(n, (i) => [`l${i}`, `${round}`])) }]),
  'alert with a text': (n, round) => alerts([{ labels: { a: `${round}` }, annotations: { a: `${'x'.repeat(n)}€` } }]),
  'empty objects as alerts': (n) => alerts(`[${'{},'.repeat(n)}{}]`),
  'brackets as alerts': (n) => alerts('['.repeat(n) + ']'.repeat(n)),
  'silence with matchers': (n) => silence(list(n, (i) => ({ name: `l${i}`, value: 'v', isRegex: false }))),
  'silence with patterns': (n, round) => silence(list(n, (i) => ({ name: 'l', value: `a+${round}-${i}`, isRegex: true }))),
  'silence with repetitions': (n, round) => silence([{ name: 'l', value: `${round}${'a{1000}'.repeat(n)}`, isRegex: true }]),
  'silence with a comment': (n) => silence([{ name: 'l', value: 'v', isRegex: false }], 'x'.repeat(n)),
  'rule group': (n, round) => group(round, list(n, (i) => `- record: r${i}\n  expr: sum by (job) (rate(m{i="${i}"}[5m]))\n`).join('')),
  'rule group of brackets': (n, round) => group(round, `  [${'[],'.repeat(n)}]`),
  'rule group of nested brackets': (n, round) => group(round, `  ${'['.repeat(n)}${']'.repeat(n)}`),
  'rule group of scalars': (n, round) => group(round, '- a\n'.repeat(n)),
  'rule with a long expression': (n, round) => group(round, `- record: r\n  expr: ${tree(n, (i) => `m${i}`)}`),
  'rule with a template': (n, round) => group(round, `- alert: a\n  expr: m\n  annotations:\n    a: "${'{{.Value}}'.repeat(n)}"`),
  'rules with patterns': (n, round) =>
    group(round, list(n, (i) => `- record: r\n  expr: m{a=~"${round}-${i}${'a{1000}'.repeat(5)}"}\n`).join('')),
  'routes of brackets': (n) => ({ path: '/mimir/api/v1/alerts', body: `alertmanager_config: "route: [${'[],'.repeat(n)}]"` }),
  'backtest of brackets': (n) => form('/api/promhive/backtest', { start: '1', rules: `groups: [${'[],'.repeat(n)}]` }),
  dashboard: (n, round) =>
    dashboard(
      round,
      list(n, (id) => ({ id, type: 'timeseries', title: 't', targets: [{ expr: `m${id}` }] })),
    ),
  'dashboard of empty panels': (n, round) =>
    dashboard(
      round,
      list(n, () => ({})),
    ),
  draft: (n) =>
    json('/api/promhive/dashboard/draft', { text: `{"panels":[${'{},'.repeat(n)}{}]}`, edits: [{ kind: 'dashboard', title: 't' }] }),
  'form of separators': (n) => ({
    path: '/api/v1/query',
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: 'aa&'.repeat(n),
  }),
  'form that is not UTF-8': (n) => ({
    path: '/api/v1/query',
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: `a=%ff${'a'.repeat(n)}`,
  }),
  'multipart form': (n) => ({
    path: '/api/v1/query',
    headers: { 'content-type': 'multipart/form-data; boundary=b' },
    body: `${'--b\r\ncontent-disposition: form-data; name="a"\r\n\r\n\r\n'.repeat(n)}--b--\r\n`,
  }),
  'query of selectors': (n) => form('/api/v1/query', { query: tree(n, (i) => `m${i}`) }),
  'query of numbers': (n) => form('/api/v1/query', { query: tree(n, () => '1') }),
  'query of patterns': (n) => form('/api/v1/query', { query: `m{${list(n, (i) => `a=~"b+${i}"`)}}` }),
  'query of repetitions': (n) => form('/api/v1/query', { query: `m{a=~"${'a{1000}'.repeat(n)}"}` }),
  'query of classes': (n) => form('/api/v1/query', { query: `m{a=~\`${'\\pL'.repeat(n)}\`}` }),
  'query of alternatives': (n) => form('/api/v1/query', { query: `m{a=~"${list(n, (i) => `host-${i}\\\\.lan`).join('|')}"}` }),
  'query of combinations': (n) => form('/api/v1/query', { query: `m{a=~"[0-9][0-9][0-9]${'a'.repeat(n)}"}` }),
  'syntax tree': (n) => form('/api/v1/parse_query', { query: tree(n, () => 'm') }),
  'parts of a query': (n) => form('/api/promhive/query_parts', { query: tree(n, () => 'm') }),
  'selectors of series': (n) =>
    form(
      '/api/v1/series',
      list(n, (i) => ['match[]', `m{a=~"${i}a{1000}"}`]),
    ),
  'remote read of matchers': (n) => readRequest(n / 100, 100, () => 'a'),
  'remote read of patterns': (n) => readRequest(n / 100, 100, (i) => `${i}a{1000}`),
  'remote write of series': (n, round) => ({ path: '/api/v1/write', body: compressed(encodeV1(series(n, round))), headers: protobufType }),
  'remote write of samples': (n, round) => ({
    path: '/api/v1/write',
    body: compressed(encodeV1(samples(n, round))),
    headers: protobufType,
  }),
  'remote write 2 of series': (n, round) => ({
    path: '/api/v1/write',
    headers: { 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' },
    body: compressed(encodeV2(series(n, round))),
  }),
  'OTLP in JSON': (n, round) => json('/api/v1/otlp/v1/metrics', otlp(points(n, round))),
  'OTLP of empty points': (n) => json('/api/v1/otlp/v1/metrics', otlp(list(n, () => ({})))),
  'OTLP in protobuf': (n, round) => ({
    path: '/api/v1/otlp/v1/metrics',
    headers: { ...protobufType, 'content-encoding': 'gzip' },
    body: gzipSync(protobufOfJson(Buffer.from(otlp(points(n, round))))),
  }),
  'remote procedure': (n) => ({ to: 'alertmanager', ...json('/api/grpc.health.v1.Health/Check', `{"a":[${'{},'.repeat(n)}{}]}`) }),
}

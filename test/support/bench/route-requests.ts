// The requests with which test/bench/routes.test.ts times a server's routes. A GET route is requested without
// parameters, unless it is listed here.
import { ProtoWriter } from '../../../protocols/remote/protobuf.ts'
import { attributes, nanos, requestOf } from '../otlp.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import { countOf, times } from './route-installation.ts'

export type Port = 'server' | 'alertmanager'
type Body = Readonly<{ body: string | Uint8Array; headers: Readonly<Record<string, string>> }>
/** With `post`, it is a POST. That function gets a number that no earlier call has had. */
export type TimedRequest = Readonly<{ title: string; port: Port; path: string; post?: (call: number) => Body }>

const hourMs = 3_600_000
const json = (value: unknown): Body => ({
  body: JSON.stringify(value),
  headers: { 'content-type': 'application/json' },
})
const form = (fields: Record<string, string>): Body => ({
  body: String(new URLSearchParams(fields)),
  headers: { 'content-type': 'application/x-www-form-urlencoded' },
})
const protobuf = (message: Uint8Array): Body => ({
  body: compressed(message),
  headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
})

/** Routes that cannot be timed, or that only repeat others. */
const leftOut = new RegExp(
  [
    // They end or change the server, never end, or need a login, a bucket, a backup or saved documents
    '^/(-/(quit|reload)|debug|login|promhive/peer|consoles|assets|ui/)',
    '/notifications/live|/backups/|/dashboard/(source|versions)|/verification|:namespace|/config/v1/rules',
    // They need an operator, or another protocol
    '/promhive/monitors|StatusService',
    // Other names of routes, and routes that stand for whole trees
    '^/(mimir|alertmanager)/|\\*$',
  ].join('|'),
)

/** The Alertmanager has another route with this path. */
const bucketRoute = '/api/promhive/history'

/** What the routes with an id in their path or parameters need. */
export type Ids = Readonly<Record<'silence' | 'annotation' | 'incident' | 'target' | 'dashboard', string>>

/** For each route that needs them, the paths to request. `?…` is short for the route's own path with parameters. */
function pathsOfRoutes(ids: Ids): Record<string, readonly string[]> {
  const now = Math.floor(Date.now() / 1000)
  const query = '?query=sum by (instance) (rate(node_cpu_seconds_total[5m]))'
  const range = `start=${now - 3600}&end=${now}`
  const rules = 'rules={groups: [{name: g, rules: [{alert: Load, expr: \'node_load1{instance=~"machine-."}\'}]}]}'
  return {
    '/api/annotations/:id': [`/api/annotations/${ids.annotation}`],
    '/api/promhive/availability/outages': [`?target=${ids.target}`],
    '/api/promhive/backtest': [`?${rules}&${range}`],
    '/api/promhive/backtest/unit_test': [`?${rules}&time=${now}`],
    '/api/promhive/cardinality/use': ['?metric=node_load1'],
    '/api/promhive/changes': [`?start=${now - 30}&end=${now}&match[]={instance="machine-1"}`],
    '/api/promhive/dashboard': [`?uid=${ids.dashboard}`],
    '/api/promhive/decisions': ['?filter=alertname="Load0"'],
    '/api/promhive/diagnosis': ['?query=node_load1{job="none"}'],
    '/api/promhive/incidents/:id': [`/api/promhive/incidents/${ids.incident}`],
    '/api/promhive/incidents/:id/markdown': [`/api/promhive/incidents/${ids.incident}/markdown`],
    '/api/promhive/query_parts': [query],
    '/api/promhive/query_plan': [query],
    '/api/promhive/receivers': ['?labels={"severity":"warning"}'],
    '/api/promhive/schedules/preview': ['?cron=0 2 * * SUN&duration=2h&timezone=Europe/Berlin'],
    '/api/promhive/storage/preview': ['?rules=rules: [{ match: up, time: 7d }]'],
    '/api/v1/format_query': [query],
    '/api/v1/label/:name/values': ['/api/v1/label/__name__/values', '/api/v1/label/instance/values'],
    '/api/v1/metadata': ['', '?metric=node_load1'],
    '/api/v1/parse_query': [query],
    '/api/v1/query': [query],
    '/api/v1/query_cost': [query],
    '/api/v1/query_exemplars': ['?query=written_total'],
    '/api/v1/query_range': [`${query}&${range}&step=15`],
    '/api/v1/query_range_cost': [`${query}&${range}&step=15`],
    '/api/v1/scrape_pools/config': ['?scrapePool=node'],
    '/api/v1/search/label_values': ['?label=instance'],
    '/api/v1/search/metric_names': ['?search[]=memory&include_metadata=true'],
    '/api/v1/series': ['?match[]=node_cpu_seconds_total'],
    '/api/v1/targets/metadata': ['', '?metric=node_load1', '?match_target={instance="machine-1"}'],
    '/api/v1/targets/relabel_steps': ['?scrapePool=checks&labels={"__address__":"shop"}'],
    '/api/v2/silence/:id': [`/api/v2/silence/${ids.silence}`],
    '/federate': ['?match[]=node_cpu_seconds_total'],
  }
}

/** @param routes the paths of the port's GET routes, as the server lists them. */
export function getRequests(port: Port, routes: readonly string[], ids: Ids): TimedRequest[] {
  const paths = pathsOfRoutes(ids)
  return routes
    .filter((route) => !leftOut.test(route) && !(port === 'server' && route === bucketRoute))
    .flatMap((route) => {
      const variants = paths[route] ?? ['']
      return variants.map((variant) => {
        const path = variant.startsWith('/') ? variant : route + variant
        return { title: `GET ${variants.length > 1 ? path : route}`, port, path }
      })
    })
}

function remoteRead(responseType: number): Body {
  const request = new ProtoWriter(256)
  request.message(1, () => {
    request.int64(2, Date.now())
    request.message(3, () => {
      const regexMatch = 2
      request.int64(1, regexMatch)
      request.string(2, '__name__')
      request.string(3, 'node_(cpu|filesystem).*')
    })
  })
  request.packedUint32(2, [responseType])
  return protobuf(request.written())
}

/** Each kind of POST. `setUpCount` says how many of them belong to the installation. */
export function postRequests(size: number): (TimedRequest & Readonly<{ setUpCount: number }>)[] {
  const machine = (n: number): string => `machine-${n % countOf('machines', size)}`
  const firstMs = Date.now()
  const endsAt = new Date(firstMs + hourMs)

  const written = (call: number): Body => {
    const timeMs = firstMs + call
    const series = times(200 * size, (n) => ({
      labels: Object.entries({ __name__: 'written_total', code: String(n % 4), sender: `sender-${n >> 2}` }),
      samples: [[call, timeMs]] as const,
      exemplars: call < 4 ? [{ labels: [['trace_id', `${call}-${n}`]] as const, value: 1, timeMs }] : [],
    }))
    return protobuf(encodeV1(series))
  }
  const otlp = (call: number): Body => {
    const dataPoints = times(10, (n) => ({
      attributes: attributes({ 'http.route': `/api/${n}`, 'http.request.method': 'GET', 'server.address': 'shop' }),
      timeUnixNano: nanos(firstMs + call),
      asDouble: n + 0.5,
    }))
    const metrics = times(100 * size, (n) => ({ name: `shop.gauge${n}`, gauge: { dataPoints } }))
    return { ...json(null), body: requestOf({ 'service.name': 'shop' }, metrics) }
  }
  const alerts = (): Body =>
    json(times(200 * size, (n) => ({ labels: { alertname: `Sent${n % 20}`, instance: `sender-${n}` }, endsAt })))
  const silence = (n: number): Body => {
    const matchers = [{ name: 'instance', value: `machine-${n * 4}(:.*)?`, isRegex: true }]
    return json({ matchers, startsAt: new Date(), endsAt, createdBy: 'ann', comment: 'new disks' })
  }
  const annotation = (n: number): Body => json({ text: `Deployed shop 2.${n}`, tags: ['shop', machine(n)] })
  const maintenance = (n: number): Body => {
    const labels = { instance: machine(n) }
    return json({ author: 'ann', labels, startMs: firstMs - hourMs, endMs: firstMs - n, reason: 'new disks' })
  }
  const service = (n: number): Body => form({ name: `Service ${n}`, target: `port-${n % countOf('checks', size)}` })

  // prettier-ignore
  const table = [
    ['server', '/api/v1/read', 'samples', 0, () => remoteRead(0)],
    ['server', '/api/v1/read', 'chunks', 0, () => remoteRead(1)],
    ['server', '/api/v1/write', '', 4, written],
    ['server', '/api/v1/otlp/v1/metrics', 'JSON', 0, otlp],
    ['server', '/api/annotations', '', countOf('annotations', size), annotation],
    ['server', '/api/promhive/maintenance', '', countOf('services', size), maintenance],
    ['server', '/api/promhive/status_page/services', '', countOf('services', size), service],
    ['alertmanager', '/api/v2/alerts', '', 0, alerts],
    ['alertmanager', '/api/v2/silences', '', countOf('silences', size), silence],
  ] as const
  return table.map(([port, path, variant, setUpCount, post]) => {
    return { title: `POST ${path} ${variant}`.trim(), port, path, setUpCount, post }
  })
}

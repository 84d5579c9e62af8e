// Requests to each of Promhive's own paths. The first successful one of an operation is its example in the manual.
import { stringify } from 'yaml'
import { until } from '../support/processes.ts'
import { exampleRule, type ExampleServer } from './example-server.ts'
import { send, type Exchange, type Request } from './exchange.ts'

/** Resolves to the response. Rejects if its status is not the expected one, by default 200. */
type Ask = (
  operation: string,
  parameters?: Request['parameters'],
  more?: Pick<Request, 'headers' | 'body'> & Readonly<{ status?: number }>,
) => Promise<Exchange['response']>

const asJson = { 'Content-Type': 'application/json' }
const nowSeconds = (): number => Math.floor(Date.now() / 1000)

export async function exchangeExamples({
  url,
  alertmanagerUrl,
  exporterAddress,
  startTrial,
}: ExampleServer): Promise<Exchange[]> {
  const exchanges: Exchange[] = []
  function clientOf(base: string): Ask {
    return async (operation, parameters = {}, { status = 200, ...more } = {}) => {
      const exchange = await send(base, { operation, parameters, ...more })
      if (exchange.status !== status) throw new Error(`expected status ${status}: ${JSON.stringify(exchange)}`)
      exchanges.push(exchange)
      return exchange.response
    }
  }

  await untilData(`${url}/api/promhive/incidents/notifications`, ({ count }) => count > 0)
  const trialUrl = await startTrial()
  // A backtest needs a few samples
  await untilData(`${url}/api/v1/query?query=shop_queue_length offset 3s`, ({ result }) => result.length > 0)
  await untilData(`${trialUrl}/api/promhive/trial`, () => true)

  for (const topic of [status, queries, alertmanager, incidents, backups, savedRules, dashboards, annotations])
    await topic(clientOf(url))
  await availability(clientOf(url))
  await blindSpots(clientOf(url), url, alertmanagerUrl)
  await trial(clientOf(trialUrl))
  await statusPage(clientOf(url))
  await addedTargets(clientOf(url), exporterAddress)

  // These come last, because they stop scrapes and move shards
  await targetsAndRules(clientOf(url))
  await hive(clientOf(url))
  return exchanges
}

async function untilData(url: string, isExpected: (data: Exchange['response']) => boolean): Promise<void> {
  await until(
    `${url} has the expected data`,
    async () => {
      const response = await fetch(url)
      return response.ok && isExpected((await response.json()).data)
    },
    90_000,
  )
}

async function status(ask: Ask): Promise<void> {
  for (const name of ['alert_counts', 'pending_silences', 'limits', 'history', 'monitors', 'caller', 'flag_defaults'])
    await ask(`GET /api/promhive/${name}`)
  await ask('GET /api/promhive/limits', {}, { headers: { 'X-Scope-OrgID': 'shop' } })
  await ask('GET /api/v1/targets/overview')
  await ask('GET /api/v1/targets/discovery')
  await ask('GET /api/promhive/removed_targets', { instance: 'shop-1:8080' })
  await ask('GET /api/promhive/changed_targets')
}

async function queries(ask: Ask): Promise<void> {
  await ask('GET /api/promhive/diagnosis', { query: 'up{job="shopp"}' })
  await ask('GET /api/promhive/diagnosis', { query: 'up' })
  await ask('GET /api/promhive/query_parts', { query: 'sum(up)' })
  await ask('GET /api/promhive/query_plan', { query: 'sum(up)' })
  const batch = { queries: [{ kind: 'instant', parameters: { query: 'sum(up)' } }] }
  await ask('POST /api/promhive/query_batch', {}, { headers: asJson, body: JSON.stringify(batch) })
  const end = Math.floor(Date.now() / 1000)
  await ask('GET /api/promhive/changes', { start: String(end - 600), end: String(end), 'match[]': 'up', limit: '1' })
  await ask('GET /api/promhive/queries')
  await ask('GET /api/promhive/query_costs', { by: 'rule_group', limit: '1' })
  await ask('POST /api/promhive/queries/stop', { id: '999999' }, { status: 404 })
  await ask('GET /api/promhive/cardinality/growth', { focusLabel: 'job' })
  await ask('GET /api/promhive/cardinality/use', { metric: 'shop_queue_length' })
  await ask('GET /api/promhive/cardinality/unused')
  await ask('GET /api/promhive/storage')
  await ask('GET /api/promhive/storage/contents')
  await ask('GET /api/promhive/storage/preview', { rules: `rules: [{ match: up, time: 7d }]` })

  const rules = stringify({ groups: [{ name: 'shop', rules: [exampleRule] }] })
  await ask('GET /api/promhive/backtest', { start: String(nowSeconds() - 60), rules })
  await ask('GET /api/promhive/backtest/unit_test', { time: String(nowSeconds()), rules })
}

async function alertmanager(ask: Ask): Promise<void> {
  const base = '/alertmanager/api/promhive'
  for (const name of ['history', 'groups', 'routes', 'notices', 'config']) await ask(`GET ${base}/${name}`)
  await ask(`GET ${base}/receivers`, { labels: '{"severity":"warning"}' })
  await ask(`GET ${base}/decisions`, {}, { status: 400 })

  const { groups } = await ask(`GET ${base}/decisions`, { filter: 'alertname="QueueLong"' })
  await ask(`POST ${base}/groups/flush`, { group: groups[0].group })

  await ask(`POST ${base}/receivers/test`, { receiver: 'pager' })
  await ask(`POST ${base}/config/test`, { receiver: 'chat' }, { status: 404 })
  await ask(`GET ${base}/deliveries`)

  const { fingerprint } = groups[0].decisions[0].alerts[0]
  const body = JSON.stringify({ name: 'ann', note: 'adding workers', duration: '4h' })
  await ask(`POST ${base}/alerts/{fingerprint}/acknowledgement`, { fingerprint }, { headers: asJson, body })
  await ask(`DELETE ${base}/alerts/{fingerprint}/acknowledgement`, { fingerprint })

  const weekly = { cron: '0 2 * * SUN', duration: '2h', timezone: 'Europe/Berlin' }
  const matchers = [{ name: 'instance', value: 'db-1', isRegex: false, isEqual: true }]
  const schedule = JSON.stringify({ matchers, ...weekly, createdBy: 'ann', comment: 'backup' })
  await ask(`GET ${base}/schedules/preview`, weekly)
  const { id } = await ask(`POST ${base}/schedules`, {}, { headers: asJson, body: schedule })
  await ask(`POST ${base}/schedules/{id}/skip`, { id }, { headers: asJson, body: '{}' })
  await ask(`GET ${base}/schedules`)
  await ask(`DELETE ${base}/schedules/{id}`, { id })
}

async function annotations(ask: Ask): Promise<void> {
  const withBody = (body: object) => ({ headers: asJson, body: JSON.stringify(body) })
  const { id } = await ask('POST /api/annotations', {}, withBody({ text: 'Deployed shop 2.4.1', tags: ['shop'] }))
  await ask('POST /api/annotations/graphite', {}, withBody({ what: 'Deployed search 1.9', tags: ['search'] }))
  await ask('GET /api/annotations', { tags: 'shop' })
  const parameters = { id: String(id) }
  await ask('GET /api/annotations/{id}', parameters)
  await ask('PATCH /api/annotations/{id}', parameters, withBody({ timeEnd: Date.now() }))
  await ask('PUT /api/annotations/{id}', parameters, withBody({ text: 'Deployed shop 2.4.2', tags: ['shop'] }))
  await ask('DELETE /api/annotations/{id}', parameters)
}

async function incidents(ask: Ask): Promise<void> {
  const { data } = await ask('GET /api/promhive/incidents', { receiver: 'pager' })
  const { id } = data.incidents[0]
  await ask('GET /api/promhive/incidents/{id}', { id })
  await ask('GET /api/promhive/incidents/{id}/markdown', { id })
  await ask('GET /api/promhive/incidents/summary', { timezone: 'Europe/Berlin' })
  await ask('GET /api/promhive/incidents/notifications')
}

async function availability(ask: Ask): Promise<void> {
  const { data } = await ask('GET /api/promhive/availability', { days: '1', timezone: 'Europe/Berlin' })
  await ask('GET /api/promhive/availability/outages', { target: data.targets[0].id, days: '1' })
  await ask('POST /api/promhive/availability/retention', { keep: 'true' })
  await ask('GET /api/promhive/availability/retention')

  const withBody = (body: object) => ({ headers: asJson, body: JSON.stringify({ author: 'ann', ...body }) })
  const times = { startMs: Date.now() - 1_800_000, endMs: Date.now() }
  const mark = withBody({ labels: { instance: data.targets[0].name }, ...times, reason: 'New disks' })
  const { id } = (await ask('POST /api/promhive/maintenance', {}, mark)).data
  await ask('GET /api/promhive/maintenance')
  await ask('POST /api/promhive/maintenance/{id}/unmark', { id }, withBody({ reason: 'It was a crash' }))
  await ask('GET /api/promhive/objectives', { days: '1' })
}

async function blindSpots(ask: Ask, url: string, alertmanagerUrl: string): Promise<void> {
  // The receiver of this alert refuses it
  await fetch(`${alertmanagerUrl}/api/v2/alerts`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify([{ labels: { alertname: 'Reminder', severity: 'info' } }]),
  })
  await untilData(`${url}/api/promhive/blind-spots`, ({ length }) => length > 0)
  const { data } = await ask('GET /api/promhive/blind-spots')
  await ask('POST /api/promhive/blind-spots/{id}/dismiss', { id: data[0].id })
}

async function backups(ask: Ask): Promise<void> {
  const { name, parts } = (await ask('POST /api/promhive/backups/start')).data
  const { path } = parts[0].files.find((file: { path: string }) => file.path.endsWith('meta.json'))
  await ask('GET /api/promhive/backups/file', { name, path })
  await ask('POST /api/promhive/backups/end', { name })

  await ask('POST /api/promhive/verification')
  await ask('GET /api/promhive/verification')
}

async function savedRules(ask: Ask): Promise<void> {
  const headers = { 'X-Scope-OrgID': 'shop' }
  const upload = {
    headers: { ...headers, 'Content-Type': 'application/yaml' },
    body: stringify({ name: 'queues', rules: [exampleRule] }),
  }
  const { version } = (await ask('POST /api/promhive/saved_rules/{namespace}', { namespace: 'orders' }, upload)).data

  const group = { namespace: 'orders', group: 'queues' }
  await ask('GET /api/promhive/saved_rules')
  await ask('GET /api/promhive/saved_rules/{namespace}/{group}', group, { headers })
  await ask('GET /api/promhive/saved_rules/{namespace}/{group}', { ...group, version }, { headers })
  const second = { ...upload, body: stringify({ name: 'queues', rules: [{ ...exampleRule, alert: 'QueueStuck' }] }) }
  const added = (await ask('POST /api/promhive/saved_rules/{namespace}', { namespace: 'orders' }, second)).data
  const condition = { headers: { ...headers, 'If-Match': `"${added.version}"` } }
  await ask('DELETE /api/promhive/saved_rules/{namespace}/{group}', { ...group, index: '1' }, condition)
  await ask('GET /api/promhive/saved_documents')
  await ask('DELETE /api/promhive/saved_documents', { tenant: 'shop' })
}

async function dashboards(ask: Ask): Promise<void> {
  const uid = 'shop'
  const text = JSON.stringify({ uid, title: 'Shop', panels: [] })
  const creation = { headers: { ...asJson, 'If-None-Match': '*' }, body: text }
  const { version } = (await ask('PUT /api/promhive/dashboard/source', { uid }, creation)).data

  await ask('GET /api/promhive/dashboard', { uid })
  await ask('GET /api/promhive/dashboard', { uid, file: '1' })
  await ask('GET /api/promhive/dashboard/source', { uid })
  await ask('GET /api/promhive/dashboard/versions', { uid })
  await ask('GET /api/promhive/dashboards_with_data')

  // The built-in dashboards have many kinds of panels
  const { data } = await ask('GET /api/promhive/dashboards')
  for (const listed of data.dashboards) await ask('GET /api/promhive/dashboard', { uid: listed.uid })

  const draft = JSON.stringify({ text, edits: [{ kind: 'dashboard', title: 'Orders' }], path: '' })
  await ask('POST /api/promhive/dashboard/draft', {}, { headers: asJson, body: draft })
  await ask('DELETE /api/promhive/dashboard/source', { uid }, { headers: { 'If-Match': `"${version}"` } })
  await ask('GET /api/promhive/dashboard/deleted')
}

async function trial(ask: Ask): Promise<void> {
  await ask('GET /api/promhive/trial/query', { query: 'up', time: String(nowSeconds()) })
  await ask('GET /api/promhive/trial/migration.md')
  await ask('GET /api/promhive/trial')
}

async function statusPage(ask: Ask): Promise<void> {
  const path = '/api/promhive/status_page'
  const [{ name: target, labels }] = (await ask('GET /api/promhive/availability', { days: '1' })).data.targets
  await ask(`POST ${path}/settings`, { title: 'Example Ltd', timezone: 'Europe/Berlin' })
  await ask(`POST ${path}/services`, { name: 'Store', target, job: labels.job })
  await ask(`POST ${path}/services/rename`, { service: 'Store', name: 'Shop' })
  await ask(`POST ${path}/destinations`, { listen: '' })
  await ask(`POST ${path}/notes`, { text: 'Payments are slow.', service: 'Shop' })
  await ask(`POST ${path}/notes/update`, { text: 'We have found the cause.' })
  const [note] = (await ask(`POST ${path}/notes/end`, { text: 'Payments work again.' })).data.notes
  await ask(`GET ${path}`)
  await ask(`GET ${path}/preview`)
  await ask(`POST ${path}/notes/remove`, { note: note.id })
  await ask(`POST ${path}/services/remove`, { service: 'Shop' })
}

async function addedTargets(ask: Ask, exporterAddress: string): Promise<void> {
  const path = '/api/promhive/added_targets'
  const settings = { target: `http://${exporterAddress}/orders/metrics`, name: 'orders-1', job: 'orders' }
  const request = { headers: asJson, body: JSON.stringify(settings) }
  await ask(`POST ${path}/try`, {}, request)
  await ask(`POST ${path}`, {}, request)

  const [{ id, version }] = (await ask(`GET ${path}`)).data.targets
  await ask(`PUT ${path}`, { id, version }, { ...request, body: JSON.stringify({ ...settings, job: 'checkout' }) })
  await ask(`DELETE ${path}`, { id, version }, { status: 412 })
  await ask(`DELETE ${path}`, { id })
}

async function targetsAndRules(ask: Ask): Promise<void> {
  await ask('GET /api/promhive/discovered', { search: 'shop' })
  await ask('POST /api/promhive/targets/scrape', { job: 'shop' })
  await ask('POST /api/promhive/rules/evaluate', { group: 'shop' })
  await ask('POST /api/promhive/rules/pause', { group: 'shop', duration: '2h' })
  await ask('POST /api/promhive/targets/pause', { job: 'shop', duration: '2h' })
}

async function hive(ask: Ask): Promise<void> {
  await ask('GET /api/v1/cluster')
  await ask('GET /api/v1/cluster/ok-to-stop', { node: 'node-1' })
  await ask('GET /api/promhive/copies')
  await ask('POST /api/v1/cluster/drain', { node: 'node-2' }, { status: 404 })
  await ask('POST /api/v1/cluster/drain-dead', { node: 'node-2' }, { status: 400 })
  await ask('POST /api/v1/cluster/restore', { node: 'node-1' })
  await ask('POST /api/v1/cluster/assign', { node: 'node-1', instance: 'localhost:9100' })
  await ask('POST /api/v1/cluster/rebalance')
  await ask('POST /api/v1/cluster/reshard', { shards: '2' })
}

// Runs in a pod beside the chart's. It writes samples, queries them, has outages and receives pages, and reports at
// /report what it saw. From inside the cluster it uses the Service and DNS, as other clients do.
import { createServer, request } from 'node:http'
import { json, text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

/** Enough to reach every shard. */
const seriesCount = 64
const outageEveryMs = 30_000
const outageMs = 90_000

const report = {
  seriesCount,
  outageMs,
  /** The timestamps of acknowledged writes. */
  acknowledged: [],
  failedWrites: 0,
  queries: { complete: 0, failed: 0, warned: 0 },
  /** Responses that lacked acknowledged samples, and had no warning. */
  silentGaps: [],
  /** The start times, which are also the labels `outage`. */
  outages: [],
  pages: [],
}
let isRunning = false

/** Uses a new connection, so that the Service chooses a pod each time. Rejects unless the status is 200. */
async function send(path, body) {
  const method = body === undefined ? 'GET' : 'POST'
  const headers = { 'content-type': 'application/json' }
  const options = { method, headers, agent: false, signal: AbortSignal.timeout(20_000) }
  const response = await new Promise((resolve, reject) =>
    request(`http://promhive:9090${path}`, options, resolve).on('error', reject).end(JSON.stringify(body)),
  )
  const content = await text(response)
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${content}`)
  return content
}

async function write() {
  const timeMs = Date.now()
  const dataPoints = Array.from({ length: seriesCount }, (_, i) => ({
    attributes: [{ key: 'series', value: { stringValue: String(i) } }],
    timeUnixNano: `${timeMs}000000`,
    asDouble: timeMs,
  }))
  const metrics = [{ name: 'workload_sample', gauge: { dataPoints } }]
  await send('/api/v1/otlp/v1/metrics', { resourceMetrics: [{ scopeMetrics: [{ metrics }] }] })
  report.acknowledged.push(timeMs)
}

async function query() {
  const expected = report.acknowledged.length * seriesCount
  // By default, a missing shard is an error, which would count like a pod that is stopping
  const path = '/api/v1/query?query=sum(count_over_time(workload_sample[1d]))&partial_response=true'
  const { data, warnings } = JSON.parse(await send(path))
  const found = Number(data.result[0]?.value[1] ?? 0)
  if (warnings?.length > 0) {
    report.queries.warned++
    console.log(warnings)
  } else if (found < expected) report.silentGaps.push({ at: new Date(), expected, found })
  else report.queries.complete++
}

async function repeat(intervalMs, step, countFailure) {
  while (isRunning) {
    try {
      await step()
    } catch (thrown) {
      console.log(step.name, thrown.message)
      countFailure()
    }
    await sleep(intervalMs)
  }
}

const routes = {
  '/start'() {
    isRunning = true
    void repeat(1_000, write, () => report.failedWrites++)
    void repeat(1_000, query, () => report.queries.failed++)
    void repeat(outageEveryMs, () => report.outages.push(Date.now()))
  },
  '/stop'() {
    isRunning = false
  },
  '/report': () => JSON.stringify(report),
  '/metrics'() {
    const current = report.outages.filter((startMs) => Date.now() < startMs + outageMs)
    return ['lasting', ...current].map((outage) => `workload_down{outage="${outage}"} 1\n`).join('')
  },
  async '/pages'(incoming) {
    const { alerts } = await json(incoming)
    for (const { labels, status } of alerts) report.pages.push({ labels, status, atMs: Date.now() })
  },
}

createServer((incoming, response) => {
  Promise.resolve(routes[incoming.url]?.(incoming)).then(
    (body) => response.setHeader('content-type', 'text/plain; version=0.0.4').end(body ?? '{}'),
    () => response.destroy(),
  )
}).listen(8080)

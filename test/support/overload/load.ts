// The load of test/bench/overload.test.ts: series without end, and clients that send the heaviest requests again and
// again.
import { request } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { compressed, encodeV1 } from '../remote-write.ts'

export const lines = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => `${line(i)}\n`).join('')

/** Counts responses by what they were. */
export class Tally extends Map<string, number> {
  count(key: string): void {
    this.set(key, (this.get(key) ?? 0) + 1)
  }
  override toString(): string {
    return Array.from(this, ([key, count]) => `${count} × ${key}`)
      .sort()
      .join(', ')
  }
}

/**
 * Sends a request and discards the body of a success. The status is 0 if the connection failed or the body was cut off.
 */
function send(url: string, signal: AbortSignal, body?: Uint8Array): Promise<{ status: number; text: string }> {
  const headers = body === undefined ? {} : { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' }
  return new Promise((resolve) => {
    const sent = request(url, { method: body === undefined ? 'GET' : 'POST', headers, signal }, (response) => {
      let text = ''
      if (response.statusCode! < 300) response.resume()
      else response.on('data', (chunk) => (text += String(chunk)))
      response.on('close', () => resolve({ status: response.complete ? response.statusCode! : 0, text }))
    })
    sent.on('error', ({ message }) => resolve({ status: 0, text: message })).end(body)
  })
}

/** Sends up to 10,000 new series a second, until the signal fires. */
export async function sendNewSeries(
  urls: readonly string[],
  signal: AbortSignal,
  tally: Tally,
  messages: Map<number, string>,
): Promise<void> {
  for (let batch = 0; !signal.aborted; batch++) {
    const next = sleep(500)
    const series = Array.from({ length: 5_000 }, (_, i) => ({
      labels: [['__name__', 'session_seconds'], ['job', 'sender'], ['region', `r${i % 4}`], ['session_id', `s${batch}-${i}`]] as const,
      samples: [[i, Date.now()] as const],
    })) // prettier-ignore
    const { status, text } = await send(
      `${urls[batch % urls.length]}/api/v1/write`,
      signal,
      compressed(encodeV1(series)),
    )
    if (!signal.aborted) tally.count(String(status))
    if (status >= 300) messages.set(status, text)
    await next
  }
}

const everything = '{__name__=~".+"}'
const range = (query: string, steps: number) => (): string => {
  const end = Math.floor(Date.now() / 1000)
  return `/api/v1/query_range?${new URLSearchParams({ query, start: `${end - 120}`, end: `${end}`, step: (120 / steps).toFixed(3), nocache: '1' })}`
}
const plain = (path: string, name: string, value: string) => (): string =>
  `${path}?${new URLSearchParams({ [name]: value })}`

/** Some of these can never fit, and others fit only a few at a time. */
const heaviest = [
  range(everything, 240),
  range(everything, 10_000),
  range('wide_total', 120),
  range('sum by (item) (rate(wide_total[1m]))', 60),
  range(`count by (job) (${everything})`, 20),
  range('topk(5, wide_total) / on () group_left () sum(wide_total)', 120),
  plain('/api/v1/query', 'query', everything),
  plain('/api/v1/query', 'query', `${everything}[10m]`),
  plain('/api/v1/query', 'query', 'count(count by (user_id) (requests_total))'),
  plain('/api/v1/query', 'query', 'wide_total[10m]'),
  plain('/api/v1/series', 'match[]', everything),
  plain('/api/v1/label/user_id/values', 'match[]', 'requests_total'),
  plain('/federate', 'match[]', everything),
  plain('/federate', 'match[]', 'wide_total'),
]

/** The panels of an ordinary dashboard. */
export const ordinary = [
  range('steady', 240),
  range('sum by (job) (rate(steady[1m]))', 240),
  plain('/api/v1/query', 'query', 'up'),
]

export const alertLists = [() => '/api/v1/alerts', () => '/api/v1/rules']

export async function sendQueries(
  url: string,
  client: number,
  signal: AbortSignal,
  tally: Tally,
  messages: Map<number, string>,
  paths = heaviest,
  pauseMs = 200,
): Promise<void> {
  for (let turn = client; !signal.aborted; turn++) {
    const { status, text } = await send(url + paths[turn % paths.length]!(), signal)
    if (signal.aborted) return
    tally.count(String(status))
    if (status >= 300) messages.set(status, text)
    await sleep(pauseMs)
  }
}

// A receiver of remote writes that is away for ten minutes and then answers badly, while the sender is killed once:
// LONG=1, some twenty minutes. What the simulation shows in virtual time (test/sim/remote-write.test.ts) is measured
// here: memory, scrapes and queries of a real server.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import type { SampleBatch } from '../../src/core/model/appender.ts'
import { printSeries } from '../../src/core/model/labels.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, until } from '../support/processes.ts'
import { RecordingAppender } from '../support/remote-write.ts'
import { ServerHome, type Server } from '../support/server.ts'
import { openReceiver } from '../support/write-receiver.ts'
import { mebibytesOf } from '../support/usage.ts'

const minuteMs = 60_000
const targets = 20
const series = 1_250

/** Counts what comes of each of the application's series, and what comes again. */
class CountingAppender extends RecordingAppender {
  fresh = 0
  again = 0
  readonly #newest = new Map<string, number>()
  readonly #names: string[] = []
  override append(batch: SampleBatch): ReturnType<RecordingAppender['append']> {
    for (let i = 0; i < batch.length; i++) {
      const handle = batch.handles[i]!
      const series = (this.#names[handle] ??= printSeries(this.series[handle]!))
      // marks of staleness are no samples to a query either
      if (!series.startsWith('app_') || Number.isNaN(batch.values[i])) continue
      const timeMs = batch.times?.[i] ?? batch.timeMs
      if (timeMs > (this.#newest.get(series) ?? 0)) {
        this.fresh++
        this.#newest.set(series, timeMs)
      } else this.again++
    }
    return super.append({ ...batch, length: 0 })
  }
}

const rssOf = (server: Server): number => mebibytesOf(server.process.pid, 'VmRSS')

it.skipIf(process.env['LONG'] !== '1')(
  'the receiver is away, slow and broken (LONG=1)',
  { timeout: 40 * minuteMs },
  async () => {
    const appender = new CountingAppender()
    const { receiver } = openReceiver({ appender, nowMs: Date.now })
    let answer: { status: number; headers?: Record<string, string>; delayMs?: number } = { status: 204 }
    const take = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
      const body = await buffer(request)
      const { status, headers = {}, delayMs = 0 } = answer
      await sleep(delayMs)
      if (status < 300) {
        const message = receiver.accept(request.headers['content-type'], request.headers['content-encoding'])
        await receiver.receive(message as 'prometheus.WriteRequest', body)
      }
      response.writeHead(status, headers).end()
    }
    const http = createServer((request, response) => void take(request, response).catch(() => response.destroy()))
    const listen = (port: number): Promise<void> =>
      new Promise((resolve) => void http.listen(port, '127.0.0.1', resolve))
    const leave = (): void => {
      http.closeAllConnections()
      http.close()
    }
    const port = await freePort()
    await listen(port)
    const body = Array.from(
      { length: series },
      (_, i) => `app_${i % 10}{item="${i}",path="/api/v1/resource/${i % 97}"} `,
    )
    const exporter = await Exporter.text(() => `${body.map((line, i) => `${line}${i * Date.now()}`).join('\n')}\n`)
    const list = Array.from(
      { length: targets },
      (_, i) => `{targets: ['${exporter.address}'], labels: {instance: 'node-${i}'}}`,
    )
    const home = new ServerHome({
      config: `
global: {scrape_interval: 5s, scrape_timeout: 4s}
scrape_configs: [{job_name: app, static_configs: [${list.join(', ')}]}]
remote_write: [{url: 'http://127.0.0.1:${port}/', remote_timeout: 2m, queue_config: {retry_on_http_429: true}}]
`,
    })
    let server = await home.start()
    onTestFinished(async () => {
      if (!server.process.ended) await server.stop('SIGKILL')
      leave()
      await exporter.stop()
      home.remove()
    })

    const figures: Record<string, Record<string, number>> = {}
    /** Lives for a while, and writes down what a user of the server would notice. */
    const phase = async (name: string, minutes: number): Promise<void> => {
      const endMs = performance.now() + minutes * minuteMs
      let rssMb = 0
      let queryMs = 0
      while (performance.now() < endMs) {
        const startMs = performance.now()
        await server.query('sum(rate(app_1[1m]))')
        queryMs = Math.max(queryMs, performance.now() - startMs)
        rssMb = Math.max(rssMb, rssOf(server))
        await sleep(5_000)
      }
      const range = `[${Math.floor(minutes * 60)}s]`
      figures[name] = {
        'memory MB': Math.round(rssMb),
        'slowest query ms': Math.round(queryMs),
        'failed scrapes': (await server.value(`sum(count_over_time(up${range}) - sum_over_time(up${range}))`)) ?? 0,
        'slowest scrape ms': Math.round(
          ((await server.value(`max(max_over_time(scrape_duration_seconds${range}))`)) ?? 0) * 1000,
        ),
      }
    }

    await phase('it takes all', 2)
    leave()
    await phase('away', 5)
    await server.stop('SIGKILL')
    server = await home.start()
    await phase('away, after kill -9', 5)
    answer = { status: 500 }
    await listen(port)
    await phase('500', 1)
    answer = { status: 429, headers: { 'retry-after': '20' } }
    await phase('429', 1)
    answer = { status: 204, delayMs: minuteMs }
    await phase('a minute for an answer', 3)
    answer = { status: 204 }
    await phase('it takes all again', 2)
    await exporter.stop()
    console.table(figures)

    await sleep(2_000)
    const kept = (await server.value('sum(count_over_time({__name__=~"app_.+"}[1h]))'))!
    await until('all of it has come', () => appender.fresh >= kept, 3 * minuteMs, 1_000)
    console.log({ kept, came: appender.fresh, again: appender.again })
    expect(appender.fresh).toBe(kept)
    const all = Object.values(figures)
    expect(all.map((phase) => phase['failed scrapes'])).toEqual(all.map(() => 0))
    for (const phase of all) expect(phase['memory MB']).toBeLessThan(1.5 * all[0]!['memory MB']! + 50)
  },
)

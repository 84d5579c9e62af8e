// Load for a hive that is moved about, and the same for a lone node beside it: targets that know when they were
// scraped, writers that go on until a sample is acknowledged, and an Alertmanager that notes what it is told.
import { setTimeout as sleep } from 'node:timers/promises'
import { Exporter } from '../exporter.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import type { Server } from '../server.ts'

/** Many targets at one address, told apart by the parameter `t`; `by` says who scrapes. */
export class Targets {
  readonly times = new Map<string, number[]>()
  #exporter: Exporter | null = null

  get address(): string {
    return this.#exporter!.address
  }

  /** Each gives the same values for ever, so that answers do not depend on who scraped when. */
  static async start(lines: number): Promise<Targets> {
    const targets = new Targets()
    targets.#exporter = await Exporter.start((request, response) => {
      const query = new URL(request.url!, 'http://localhost').searchParams
      const target = query.get('t')!
      if (query.get('by') === 'hive') {
        const times = targets.times.get(target) ?? []
        times.push(Date.now())
        targets.times.set(target, times)
      }
      const text = Array.from(
        { length: lines },
        (_, line) => `load{line="${line}"} ${Number(target) * lines + line}\n`,
      ).join('')
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(text)
    })
    return targets
  }

  /** The longest that any target waited for its next scrape since then, up to now. */
  longestWaitMs(sinceMs: number): number {
    let longest = 0
    for (const times of this.times.values()) {
      const first = times.findLastIndex((time) => time < sinceMs)
      const seen = [...times.slice(Math.max(0, first)), Date.now()]
      for (let i = 1; i < seen.length; i++) longest = Math.max(longest, seen[i]! - seen[i - 1]!)
    }
    return longest
  }

  async stop(): Promise<void> {
    await this.#exporter?.stop()
  }
}

/**
 * Writes samples of its own series to a hive, each to another node, and to a lone one.
 * A sample follows when the one before is acknowledged by both.
 */
export class Writer {
  readonly #name: string
  readonly #series: number
  readonly #lone: () => Server
  readonly #nodes: () => readonly Server[]
  #ended = false
  #running: Promise<void> | null = null
  /** Samples that each series has, and when the newest was taken. */
  acknowledged = 0
  newestMs = 0
  /** Longest time until a sample was acknowledged, since it was last set to 0. */
  slowestMs = 0
  /** The timestamps of samples whose write took a second or more. They may have been spooled. */
  readonly delayed = new Set<number>()
  readonly statuses = new Map<number, number>()

  constructor(name: string, series: number, nodes: () => readonly Server[], lone: () => Server) {
    this.#name = name
    this.#series = series
    this.#nodes = nodes
    this.#lone = lone
  }

  start(): void {
    this.#running = this.#run()
  }

  async stop(): Promise<void> {
    this.#ended = true
    await this.#running
  }

  async #run(): Promise<void> {
    for (let step = 1; !this.#ended; step++) {
      const timeMs = Math.max(Date.now(), this.newestMs + 1)
      const labels = (n: number) =>
        [
          ['__name__', 'written'],
          ['n', String(n)],
          ['writer', this.#name],
        ] as const
      const samples = [[step, timeMs]] as const
      const written = Array.from({ length: this.#series }, (_, n) => ({ labels: labels(n), samples }))
      const body = new Uint8Array(compressed(encodeV1(written)))
      const startMs = performance.now()
      for (let tries = 0; ; tries++) {
        const nodes = this.#nodes()
        const status = await this.#post(nodes[(step + tries) % nodes.length]!, body)
        this.statuses.set(status, (this.statuses.get(status) ?? 0) + 1)
        if (status === 204) break
        await sleep(50)
      }
      this.slowestMs = Math.max(this.slowestMs, performance.now() - startMs)
      if (performance.now() - startMs >= 1_000) this.delayed.add(timeMs)
      while ((await this.#post(this.#lone(), body)) !== 204) await sleep(50)
      this.newestMs = timeMs
      this.acknowledged = step
      await sleep(200)
    }
  }

  #post({ url }: Server, body: Uint8Array): Promise<number> {
    const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
    return fetch(`${url}/api/v1/write`, { method: 'POST', headers, body, signal: AbortSignal.timeout(20_000) }).then(
      ({ status }) => status,
      () => 0,
    )
  }
}

/** Notes when it was told that alerts fire, or are over. */
export class AlertNotes {
  readonly told: Readonly<{ name: string; atMs: number; isOver: boolean }>[] = []
  #exporter: Exporter | null = null

  get address(): string {
    return this.#exporter!.address
  }

  static async start(): Promise<AlertNotes> {
    const notes = new AlertNotes()
    notes.#exporter = await Exporter.start((request, response) => {
      let text = ''
      request.setEncoding('utf8').on('data', (part: string) => (text += part))
      request.on('end', () => {
        for (const { labels, endsAt } of JSON.parse(text) as { labels: { alertname: string }; endsAt: string }[])
          notes.told.push({ name: labels.alertname, atMs: Date.now(), isOver: Date.parse(endsAt) <= Date.now() })
        response.end()
      })
    })
    return notes
  }

  async stop(): Promise<void> {
    await this.#exporter?.stop()
  }
}

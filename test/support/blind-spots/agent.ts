// A sender of remote write in virtual time. It keeps what it cannot deliver, and later works off that backlog in order.
import type { WriteClient } from '../../../protocols/remote/write-client.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import { compressed, encodeV1, withStaleMarkers } from '../remote-write.ts'

export type SentLabels = Readonly<Record<string, string>>

/** A backlog takes a twentieth of its length to send. */
const scrapesPerRequest = 20
let agentCount = 0

export class Agent {
  /** The series that it sends, all with the value 1. */
  series: SentLabels[]
  /** A dead agent loses its backlog, and writes no staleness markers. */
  isAlive = true
  /** Stands for its address. Agents behind a relay have the same one. */
  source = `agent-${++agentCount}`
  /** Stands for its connection, or as a string for its process; null behind a proxy, where each request has its own. */
  connection: object | string | null = {}
  /** Whether each target has its own request, as when the scrapes of a small agent are spread over their interval. */
  sendsTargetsApart = false
  /** Series with such a job are scraped only once in so many intervals. */
  readonly slowJobs = new Map<string, number>()
  #scrapeCount = 0
  readonly #clock: Clock
  #scrapes: { labels: SentLabels; value: number; timeMs: number }[][] = []
  #ending: SentLabels[] = []

  constructor(
    series: SentLabels[],
    clock: Clock,
    intervalMs: number,
    send: (body: Uint8Array, client: WriteClient) => Promise<boolean>,
  ) {
    this.series = series
    this.#clock = clock
    let isSending = false
    const tick = (): void => {
      clock.after(intervalMs, tick)
      if (!this.isAlive) return void (this.#scrapes = [])
      this.#scrape()
      if (isSending) return
      isSending = true
      const sent = this.#scrapes.slice(0, scrapesPerRequest)
      const requests = Map.groupBy(sent.flat(), ({ labels }) => this.sendsTargetsApart && JSON.stringify(labels))
      const deliveries = Array.from(requests.values(), (samples) => send(requestOf(samples), this.#client()))
      void Promise.all(deliveries).then((areDelivered) => {
        isSending = false
        if (areDelivered.every(Boolean)) this.#scrapes.splice(0, sent.length)
      })
    }
    clock.after(intervalMs, tick)
  }

  /** Ends series with staleness markers, as when discovery drops their targets. */
  remove(isRemoved: (labels: SentLabels) => boolean): void {
    this.#ending.push(...this.series.filter(isRemoved))
    this.series = this.series.filter((labels) => !isRemoved(labels))
  }

  #client(): WriteClient {
    const channel = this.connection ?? {}
    const isProcess = typeof channel === 'string'
    return { sourceId: this.source, channel, isProcess, login: '', address: this.source, product: 'Agent' }
  }

  #scrape(): void {
    const timeMs = Math.floor(this.#clock.nowMs())
    this.#scrapeCount++
    const due = this.series.filter(({ job }) => this.#scrapeCount % (this.slowJobs.get(job) ?? 1) === 0)
    this.#scrapes.push([
      ...due.map((labels) => ({ labels, value: 1, timeMs })),
      ...this.#ending.splice(0).map((labels) => ({ labels, value: staleNaN, timeMs })),
    ])
  }
}

function requestOf(samples: readonly { labels: SentLabels; value: number; timeMs: number }[]): Uint8Array {
  const series = samples.map(({ labels, value, timeMs }) => ({
    labels: Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)),
    samples: [[value, timeMs] as const],
  }))
  return compressed(withStaleMarkers(encodeV1(series)))
}

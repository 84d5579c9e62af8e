// A client that writes numbered samples by remote write, and repeats each until a node accepts it.
// Remembers which samples were acknowledged.
import snappy from 'snappyjs'
import { setTimeout as sleep } from 'node:timers/promises'
import { encodeWriteV1 } from '../../../protocols/remote/write-encode.ts'
import { remoteWrite } from './node-api.ts'

export type WrittenSample = {
  readonly timeMs: number
  /** The sequence number of the sample. */
  readonly value: number
  /** When a node accepted the sample; Infinity until then. */
  ackedMs: number
  /** The node to which the sample was last sent. */
  nodeUrl: string
}

export const clientMetric = 'chaos_written'
/** A client writes this number of series at a time, with the same value in each. */
export const seriesPerClient = 10
const pauseMs = 100
const responseMsMax = 5_000
const acceptedStatus = 204
/** How long a client that is stopped may still retry its last sample. */
const retryAfterStopMs = 30_000

export class Client {
  readonly name: string
  readonly written: WrittenSample[] = []
  /** The 4xx responses, after which a sample is not retried. */
  readonly refusals: string[] = []
  /** The longest time that one sample has taken, including its retries. */
  slowestMs = 0
  readonly #nodeUrls: () => readonly string[]
  /** performance.now() at which `stop` was called; Infinity before. */
  #stoppedAtMs = Infinity
  #running: Promise<void> | null = null

  /** @param nodes URLs of the nodes that it may write to. It begins with the first. */
  constructor(name: string, nodes: () => readonly string[]) {
    this.name = name
    this.#nodeUrls = nodes
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Stops after the present sample. */
  async stop(): Promise<void> {
    this.#stoppedAtMs = performance.now()
    await this.#running
  }

  get acknowledged(): WrittenSample[] {
    return this.written.filter(({ ackedMs }) => ackedMs < Infinity)
  }

  async #run(): Promise<void> {
    let nodeIndex = 0
    const mayRetry = (): boolean => performance.now() < this.#stoppedAtMs + retryAfterStopMs

    while (this.#stoppedAtMs === Infinity) {
      // Timestamps must rise even if the clock has not moved
      const timeMs = Math.max(Date.now(), (this.written.at(-1)?.timeMs ?? 0) + 1)
      const sample: WrittenSample = { timeMs, value: this.written.length, ackedMs: Infinity, nodeUrl: '' }
      this.written.push(sample)
      const body = this.#encode(sample)

      const beganMs = performance.now()
      for (let tries = 0; mayRetry(); tries++) {
        const nodes = this.#nodeUrls()
        sample.nodeUrl = nodes[nodeIndex % nodes.length]!
        const response = await remoteWrite(sample.nodeUrl, body, responseMsMax)
        if (response.status === acceptedStatus) {
          sample.ackedMs = Date.now()
          break
        }
        if (response.status >= 400 && response.status < 500) {
          this.refusals.push(`sample ${sample.value}, try ${tries + 1}: ${response.status} ${response.text}`)
          break
        }
        nodeIndex++
        await sleep(pauseMs)
      }

      this.slowestMs = Math.max(this.slowestMs, performance.now() - beganMs)
      await sleep(pauseMs)
    }
  }

  #encode({ value, timeMs }: WrittenSample): Uint8Array<ArrayBuffer> {
    const series = Array.from({ length: seriesPerClient }, (_, n) => ({
      labels: ['__name__', clientMetric, 'client', this.name, 'n', String(n)],
      family: clientMetric,
      value,
      timeMs,
    }))
    return new Uint8Array(snappy.compress(encodeWriteV1(series, [])))
  }
}

/** Two clients, which begin with different nodes. They also use nodes that are added to the list later. */
export function createClients(nodes: readonly Readonly<{ url: string }>[], namePrefix = ''): Client[] {
  const urlsFrom = (first: number): string[] => [...nodes.slice(first), ...nodes.slice(0, first)].map(({ url }) => url)
  return [0, 1].map((index) => new Client(`${namePrefix}${index}`, () => urlsFrom(index)))
}

/** A range for queries that reaches back to the first sample of the clients, with an hour to spare for wrong clocks. */
export function writtenRange(clients: readonly Client[]): string {
  const firstMs = clients.reduce((first, { written }) => Math.min(first, written[0]?.timeMs ?? first), Date.now())
  const spareSeconds = 3_600
  return `${Math.ceil((Date.now() - firstMs) / 1000) + spareSeconds}s`
}

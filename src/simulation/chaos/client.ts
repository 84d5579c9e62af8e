// A client that writes numbered samples by remote write, and repeats each until a node accepts it.
// Remembers which samples were acknowledged.
import snappy from 'snappyjs'
import { setTimeout as sleep } from 'node:timers/promises'
import { encodeWriteV1 } from '../../../protocols/remote/write-encode.ts'

/**
 * `value` is the number of the sample. `ackedMs` is Infinity until a node has accepted it, and `by` is the URL of that
 * node.
 */
export type Written = { readonly timeMs: number; readonly value: number; ackedMs: number; by: string }

export const clientMetric = 'chaos_written'
/** A client writes this number of series at a time, with the same value in each. */
export const seriesOfClient = 10
const everyMs = 100
const responseMsMax = 5_000
/** How long a client that is stopped may still retry its last sample. */
const lastTriesMs = 30_000

export class Client {
  readonly name: string
  readonly written: Written[] = []
  /** The 4xx responses, after which a sample is not retried. */
  readonly refusals: string[] = []
  /** The longest time that one sample has taken, including its retries. */
  slowestMs = 0
  readonly #nodes: () => readonly string[]
  /** performance.now() at which `stop` was called; Infinity before. */
  #endMs = Infinity
  #running: Promise<void> | null = null

  /** @param nodes URLs of the nodes that it may write to. It begins with the first. */
  constructor(name: string, nodes: () => readonly string[]) {
    this.name = name
    this.#nodes = nodes
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Stops after the present sample. */
  async stop(): Promise<void> {
    this.#endMs = performance.now()
    await this.#running
  }

  get acknowledged(): Written[] {
    return this.written.filter(({ ackedMs }) => ackedMs < Infinity)
  }

  async #run(): Promise<void> {
    let preferred = 0
    while (this.#endMs === Infinity) {
      const timeMs = Math.max(Date.now(), (this.written.at(-1)?.timeMs ?? 0) + 1)
      const sample: Written = { timeMs, value: this.written.length, ackedMs: Infinity, by: '' }
      this.written.push(sample)
      const body = this.#encoded(sample)
      const beganMs = performance.now()
      for (let tries = 0; sample.ackedMs === Infinity && performance.now() < this.#endMs + lastTriesMs; tries++) {
        const nodes = this.#nodes()
        sample.by = nodes[preferred % nodes.length]!
        const response = await post(sample.by, body)
        if (response.status === 204) sample.ackedMs = Date.now()
        else {
          if (response.status >= 400 && response.status < 500) {
            this.refusals.push(`sample ${sample.value}, try ${tries + 1}: ${response.status} ${response.text}`)
            break
          }
          preferred++
          await sleep(everyMs)
        }
      }
      this.slowestMs = Math.max(this.slowestMs, performance.now() - beganMs)
      await sleep(everyMs)
    }
  }

  #encoded({ value, timeMs }: Written): Uint8Array<ArrayBuffer> {
    const series = Array.from({ length: seriesOfClient }, (_, n) => ({
      labels: ['__name__', clientMetric, 'client', this.name, 'n', String(n)],
      family: clientMetric,
      value,
      timeMs,
    }))
    return new Uint8Array(snappy.compress(encodeWriteV1(series, [])))
  }
}

/** A range for queries that reaches back to the first sample of the clients, with an hour to spare for wrong clocks. */
export function writtenRange(clients: readonly Client[]): string {
  const firstMs = clients.reduce((first, { written }) => Math.min(first, written[0]?.timeMs ?? first), Date.now())
  return `${Math.ceil((Date.now() - firstMs) / 1000) + 3_600}s`
}

/** The status is 0 if there was no response. */
async function post(url: string, body: Uint8Array<ArrayBuffer>): Promise<{ status: number; text: string }> {
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  try {
    const response = await fetch(`${url}/api/v1/write`, {
      method: 'POST',
      headers,
      body,
      signal: AbortSignal.timeout(responseMsMax),
    })
    return { status: response.status, text: (await response.text()).trim() }
  } catch {
    return { status: 0, text: '' }
  }
}

// Reports the outages by remote write: to one node of the hive, and to both servers of the pair, as far as it reaches
// them.
import { compressed, encodeV1, type WireSeries } from '../remote-write.ts'
import { ports } from './deployment.ts'
import type { Machine } from './machine.ts'
import { outages, type Targets } from './workload.ts'

const everyMs = 2_000
const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }

export class Sender {
  reaches: readonly Machine[]
  /** The times of the samples that the hive has acknowledged. */
  readonly acknowledged: number[] = []
  readonly #targets: Targets
  readonly #timer = setInterval(() => void this.#send(), everyMs)
  #isWaitingForHive = false

  constructor(targets: Targets, machines: readonly Machine[]) {
    this.#targets = targets
    this.reaches = machines
  }

  close(): void {
    clearInterval(this.#timer)
  }

  async #send(): Promise<void> {
    const timeMs = Date.now()
    const series = outages.map((outage): WireSeries => ({
      labels: Object.entries({ __name__: 'pushed_errors', outage }),
      samples: [[Number(this.#targets.outages.has(outage)), timeMs]],
    }))
    const body = compressed(encodeV1(series))
    for (const machine of this.reaches)
      if (machine.service('prometheus') !== undefined) void write(machine, ports.prometheus, body)

    // Concurrent requests could overtake each other
    if (this.#isWaitingForHive) return
    this.#isWaitingForHive = true
    if (await write(this.reaches[0], ports.node, body)) this.acknowledged.push(timeMs)
    this.#isWaitingForHive = false
  }
}

async function write(machine: Machine, port: number, body: Uint8Array): Promise<boolean> {
  try {
    const url = `${await machine.url(port)}/api/v1/write`
    return (await fetch(url, { method: 'POST', headers, body, signal: AbortSignal.timeout(30_000) })).ok
  } catch {
    return false
  }
}

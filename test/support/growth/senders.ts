// Sends the workloads to a hive as Prometheus does: a sender has queues, each of which keeps its order and repeats a
// request until it is accepted or refused for good. A slow hive makes the queues grow; it does not slow the rounds.
import { setTimeout as sleep } from 'node:timers/promises'
import type { HiveNode, Nodes } from './nodes.ts'
import type { Observe } from './observations.ts'
import { generationOf, markersRequest, samplesRequest, senderOf, seriesPerWorkload } from './workloads.ts'

/** `spread`: each request goes to the next node. `sticky`: a sender stays on its node while that is ready. */
export const routings = ['spread', 'sticky'] as const
export type Routing = (typeof routings)[number]

/** The samples of one request. */
export type Write = Readonly<{ workload: number; timeMs: number; sum: number }>
type Queued = Readonly<{ kind: 'samples' | 'markers'; workload: number; round: number }>

const queuesPerSender = 2
// The defaults of Prometheus' remote_timeout, min_backoff and max_backoff
const timeoutMs = 30_000
const backoffMsMin = 30
const backoffMsMax = 5_000
const tickMs = 20
/** Its multiples spread any number of workloads evenly over the interval. */
const goldenRatio = 0.618_033_988_7
const headers = {
  'Content-Encoding': 'snappy',
  'Content-Type': 'application/x-protobuf',
  'X-Prometheus-Remote-Write-Version': '0.1.0',
}

export class Senders {
  readonly startMs = Date.now()
  /** For each workload, the number and the sum of its acknowledged samples. */
  readonly ledger: { count: number; sum: number }[] = []
  /** The write that was acknowledged last. */
  newest: Write | null = null
  /** The time by which every series has had its first sample. */
  completeAtMs = 0
  routing: Routing
  readonly #nodes: Nodes
  readonly #nextNode: () => HiveNode
  readonly #intervalMs: number
  readonly #observe: Observe
  readonly #nextRounds: number[] = []
  /** A request stays at the head of its queue while it is being sent. */
  readonly #queues: Queued[][] = []
  readonly #timer = setInterval(() => this.#enqueueDue(), tickMs)
  #isClosed = false

  constructor(nodes: Nodes, intervalMs: number, routing: Routing, observe: Observe) {
    this.#nodes = nodes
    this.#nextNode = nodes.roundRobin()
    this.#intervalMs = intervalMs
    this.routing = routing
    this.#observe = observe
  }

  get series(): number {
    return this.ledger.length * seriesPerWorkload
  }

  get isIdle(): boolean {
    return this.#queues.every((queue) => queue.length === 0)
  }

  /** Adds workloads until there are this many series. */
  growTo(series: number): void {
    this.completeAtMs = Date.now() + this.#intervalMs
    while (this.series < series) {
      const workload = this.ledger.length
      this.ledger.push({ count: 0, sum: 0 })
      this.#nextRounds.push(Math.ceil((Date.now() - this.#timeOf(workload, 0)) / this.#intervalMs))
    }
  }

  /** Takes no more samples. Those in the queues are still sent. */
  endRounds(): void {
    clearInterval(this.#timer)
  }

  close(): void {
    this.endRounds()
    this.#isClosed = true
  }

  #timeOf(workload: number, round: number): number {
    return this.startMs + Math.floor((round + ((workload * goldenRatio) % 1)) * this.#intervalMs)
  }

  #enqueueDue(): void {
    const nowMs = Date.now()
    for (let workload = 0; workload < this.#nextRounds.length; workload++)
      while (this.#timeOf(workload, this.#nextRounds[workload]) <= nowMs) {
        const round = this.#nextRounds[workload]++
        const isRollout = generationOf(workload, round) !== generationOf(workload, round - 1)
        if (isRollout && this.ledger[workload].count > 0) this.#enqueue({ kind: 'markers', workload, round })
        this.#enqueue({ kind: 'samples', workload, round })
      }
  }

  #enqueue(item: Queued): void {
    const index = senderOf(item.workload) * queuesPerSender + (item.workload % queuesPerSender)
    const queue = (this.#queues[index] ??= [])
    queue.push(item)
    if (queue.length === 1) void this.#sendAll(queue)
  }

  async #sendAll(queue: Queued[]): Promise<void> {
    for (; queue.length > 0 && !this.#isClosed; queue.shift()) {
      const { kind, workload, round } = queue[0]
      const timeMs = this.#timeOf(workload, round)
      if (kind === 'markers') {
        await this.#send(workload, timeMs, markersRequest(workload, generationOf(workload, round - 1), timeMs))
        continue
      }

      const { body, sum } = samplesRequest(workload, round, timeMs)
      if (!(await this.#send(workload, timeMs, body))) continue
      this.ledger[workload].count += seriesPerWorkload
      this.ledger[workload].sum += sum
      this.newest = { workload, timeMs, sum }
    }
  }

  /** Returns whether the request was acknowledged. */
  async #send(workload: number, timeMs: number, body: Uint8Array): Promise<boolean> {
    for (let backoffMs = backoffMsMin; !this.#isClosed; backoffMs = Math.min(backoffMsMax, backoffMs * 2)) {
      const node = this.#nodeFor(workload)
      const startMs = performance.now()
      const { status, text } = await post(node, body)
      const observed = this.#observe()
      observed.sentBytes += body.length

      if (status === 204) {
        observed.samples += seriesPerWorkload
        observed.writesMs.push(performance.now() - startMs)
        observed.behindMs = Math.max(observed.behindMs, Date.now() - timeMs)
        return true
      }
      if (status === 'timeout') observed.problem(`a write to ${node.name} timed out`)
      else if (status === 'no response' || status === 429 || status >= 500)
        observed.note(`a write was repeated: ${status}`, text)
      else {
        observed.problem(`a write was refused for good: ${status} ${text.replace(/\d+/g, 'N').slice(0, 200)}`)
        return false
      }
      await sleep(backoffMs)
    }
    return false
  }

  #nodeFor(workload: number): HiveNode {
    const { all } = this.#nodes
    const ownNode = all[senderOf(workload) % all.length]
    return this.routing === 'sticky' && ownNode.isReady ? ownNode : this.#nextNode()
  }
}

async function post({ url }: HiveNode, body: Uint8Array) {
  const signal = AbortSignal.timeout(timeoutMs)
  try {
    const response = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body, signal })
    return { status: response.status, text: (await response.text()).trim() }
  } catch {
    return { status: signal.aborted ? 'timeout' : 'no response', text: '' } as const
  }
}

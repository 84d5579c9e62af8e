// Checks query results during the faults: repeatedly queries every node for the number of samples that the clients have
// written. A response may be an error, or be marked as partial. Any other response must contain all samples that were
// acknowledged before the request, except those that a partitioned node has spooled on its disk.
import { setTimeout as sleep } from 'node:timers/promises'
import { smallest } from '../../core/base/extremes.ts'
import { clientMetric, seriesPerClient, writtenRange, type Client, type WrittenSample } from './client.ts'
import { clusterStatus, valuesBy } from './node-api.ts'
import type { Program } from './program.ts'
import type { Timeline } from './timeline.ts'

const pauseMs = 500

export class Asker {
  /** Number of responses that lacked samples without a warning. */
  silentlyIncomplete = 0
  /** Number of responses that were marked as partial. */
  partial = 0
  /** Number of those that were errors. */
  refused = 0
  readonly #clients: readonly Client[]
  readonly #timeline: Timeline
  readonly #loops: Promise<unknown>
  /**
   * By URL of a node: the time up to which all samples that the node has accepted are known to be in the log of the
   * hive.
   */
  readonly #flushedUntilMs = new Map<string, number>()
  #isStopped = false

  /** @param nodes nodes that are added to this list later are queried as well. */
  constructor(nodes: readonly Program[], clients: readonly Client[], timeline: Timeline) {
    this.#clients = clients
    this.#timeline = timeline
    this.#loops = this.#watchNodes(nodes)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loops
  }

  async #watchNodes(nodes: readonly Program[]): Promise<void> {
    const watchedNodes = new Set<Program>()
    const loops: Promise<void>[] = []
    while (!this.#isStopped) {
      for (const node of nodes) {
        if (watchedNodes.has(node)) continue
        watchedNodes.add(node)
        loops.push(
          this.#repeat(node, () => this.#pollSpool(node)),
          this.#repeat(node, () => this.#checkCounts(node)),
        )
      }
      await sleep(pauseMs)
    }
    await Promise.all(loops)
  }

  /** Repeats a request until `stop` is called, skipping the times when the node is not running. Errors are ignored. */
  async #repeat(node: Program, request: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      if (node.isRunning && !node.isOutOfService) await request().catch(() => {})
      await sleep(pauseMs)
    }
  }

  /** Advances `#flushedUntilMs` if the node is connected to the hive and has no spooled records (`recordsKept`). */
  async #pollSpool(node: Program): Promise<void> {
    const nowMs = Date.now()
    const { cutOff, recordsKept } = await clusterStatus(node.url)
    if (!cutOff && recordsKept === 0) this.#flushedUntilMs.set(node.url, nowMs)
  }

  async #checkCounts(node: Program): Promise<void> {
    // A client writes a sample only after the previous one was acknowledged, so all samples up to this time are
    // acknowledged
    const timeMs = smallest(this.#clients.map(({ acknowledged }) => acknowledged.at(-1)!.timeMs))

    // A sample is required only if the node that accepted it has since passed everything on to the hive
    const isRequired = (sample: WrittenSample): boolean =>
      sample.timeMs <= timeMs && sample.ackedMs < (this.#flushedUntilMs.get(sample.nodeUrl) ?? 0)
    const requiredCounts = this.#clients.map(({ name, acknowledged }) => {
      return { name, count: acknowledged.filter(isRequired).length * seriesPerClient }
    })

    const query = `sum by (client) (count_over_time(${clientMetric}[${writtenRange(this.#clients)}]))`
    const { values, isPartial, refusal } = await valuesBy(node.url, 'client', query, timeMs)
    if (isPartial) this.partial++
    if (refusal !== null) {
      if (this.refused === 0) this.#timeline.emit(node.name, `is the first to refuse a query: ${refusal}`)
      this.refused++
    }

    let missing = 0
    for (const { name, count } of requiredCounts) missing += Math.max(0, count - (values.get(name) ?? 0))
    if (isPartial || missing === 0) return

    this.silentlyIncomplete++
    this.#timeline.emit(
      node.name,
      `lacks ${missing} samples until ${new Date(timeMs).toISOString()}, and does not say so`,
    )
  }
}

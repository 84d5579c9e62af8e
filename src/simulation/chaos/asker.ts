// Checks query results during the faults: repeatedly queries every node for the number of samples that the clients have
// written. A response may be an error, or be marked as partial. Any other response must contain all samples that were
// acknowledged before the request, except those that a partitioned node has spooled on its disk.
import { setTimeout as sleep } from 'node:timers/promises'
import { smallest } from '../../core/base/extremes.ts'
import { clientMetric, seriesOfClient, writtenRange, type Client } from './client.ts'
import { clusterStatus, valuesBy } from './node-api.ts'
import type { Program } from './program.ts'
import type { Timeline } from './timeline.ts'

const everyMs = 500

export class Asker {
  /** Number of responses that lacked samples without a warning. */
  silent = 0
  /** Number of responses that were marked as partial. */
  partial = 0
  readonly #clients: readonly Client[]
  readonly #timeline: Timeline
  readonly #asking: Promise<unknown>
  /**
   * By URL of a node: the time up to which all samples that the node has accepted are known to be in the log of the
   * hive.
   */
  readonly #storedMs = new Map<string, number>()
  #isOver = false

  /** @param nodes nodes that are added to this list later are queried as well. */
  constructor(nodes: readonly Program[], clients: readonly Client[], timeline: Timeline) {
    this.#clients = clients
    this.#timeline = timeline
    this.#asking = this.#requestAll(nodes)
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await this.#asking
  }

  async #requestAll(nodes: readonly Program[]): Promise<void> {
    const asked = new Set<Program>()
    const asking: Promise<void>[] = []
    while (!this.#isOver) {
      for (const node of nodes) {
        if (asked.has(node)) continue
        asked.add(node)
        asking.push(
          this.#repeat(node, () => this.#poll(node)),
          this.#repeat(node, () => this.#request(node)),
        )
      }
      await sleep(everyMs)
    }
    await Promise.all(asking)
  }

  /** Repeats a request until `stop` is called, skipping the times when the node is not running. Errors are ignored. */
  async #repeat(node: Program, request: () => Promise<void>): Promise<void> {
    while (!this.#isOver) {
      if (node.isRunning) await request().catch(() => {})
      await sleep(everyMs)
    }
  }

  /** Advances `#storedMs` if the node is connected to the hive and has no records (`recordsKept`) on its disk. */
  async #poll(node: Program): Promise<void> {
    const nowMs = Date.now()
    const { cutOff, recordsKept } = await clusterStatus(node.url)
    if (!cutOff && recordsKept === 0) this.#storedMs.set(node.url, nowMs)
  }

  async #request(node: Program): Promise<void> {
    // A client writes a sample only after the previous one was acknowledged, so all samples up to this time are
    // acknowledged
    const timeMs = smallest(this.#clients.map(({ acknowledged }) => acknowledged.at(-1)!.timeMs))
    // A sample is required only if the node that accepted it (`by`) has since passed everything on to the hive
    const counts = this.#clients.map(({ name, acknowledged }) => {
      const stored = acknowledged.filter(
        (sample) => sample.timeMs <= timeMs && sample.ackedMs < (this.#storedMs.get(sample.by) ?? 0),
      )
      return [name, stored.length * seriesOfClient] as const
    })
    const query = `sum by (client) (count_over_time(${clientMetric}[${writtenRange(this.#clients)}]))`
    const { values, isPartial } = await valuesBy(node.url, 'client', query, timeMs)
    if (isPartial) this.partial++
    const missing = counts.reduce((sum, [name, count]) => sum + Math.max(0, count - (values.get(name) ?? 0)), 0)
    if (isPartial || missing === 0) return
    this.silent++
    this.#timeline.emit(
      node.name,
      `lacks ${missing} samples until ${new Date(timeMs).toISOString()}, and does not say so`,
    )
  }
}

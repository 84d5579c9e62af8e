// Keeps the record of which metrics are read. Queries only touch a map in their worker, so the record costs them
// nothing more:
//
//   storage workers ──every minute──▶ table ──after a first use, hourly, at a stop──▶ ‹data›/promhive/metric-use.json
//   other nodes ──hourly, on request──┘
//
// The file is only the basis of advice. If it is missing or damaged, the observation starts over.
import type { MetricUseRow } from '../../../protocols/bus/metric-use.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { Serial } from '../../core/base/serial.ts'
import { count, integer, list, object, text, type Shape } from '../../core/base/shape.ts'
import { takeSlices } from '../../core/base/slices.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { readState, writeStateAsync } from '../../core/ports/state-file.ts'
import type { RecentUse } from '../shards/shared/usage-operations.ts'
import { UseTable } from './use-table.ts'

export type UseRecorderDependencies = Readonly<{
  disk: Disk
  clock: Clock
  logger: Logger
  dataDirectory: string
  /** The reads of each of this node's workers, at or after a wall time. */
  recentUse: (fromMs: number) => Promise<readonly RecentUse[]>
  /** Null outside a hive. */
  hive: Readonly<{
    /** The rows of all nodes. `onMissing` gets the name of each node that has not responded. */
    rows: (onMissing: (node: string) => void) => Promise<readonly MetricUseRow[]>
  }> | null
}>

export const collectUseEveryMs = 60_000
const storeEveryMs = hourMs
/** If more time passes between two collections, the process was frozen. Nobody could query, so it does not count. */
const intervalMsMax = 5 * collectUseEveryMs

const orNull =
  <T>(shape: Shape<T>): Shape<T | null> =>
  (value, path) =>
    value === null ? null : shape(value, path)
/** A stored `MetricUseRow`. Its durations count only the time in which reads were recorded. */
const rowShape = object({
  name: text,
  observedMs: count,
  sinceLossMs: orNull(count),
  absentMs: count,
  lastUse: orNull(object({ atMs: integer, idleMs: count })),
})
const format = { shape: object({ metrics: list(rowShape) }) }

export class UseRecorder {
  readonly #deps: UseRecorderDependencies
  readonly #path: string
  readonly #table = new UseTable()
  readonly #serial = new Serial()
  #isLoaded = false
  /** When the workers were last asked. */
  #lastCollection: Readonly<{ wallMs: number; monotonicMs: number }>
  /** The monotonic time of the next write. */
  #storeAtMs: number
  /** The monotonic time of the next request to other nodes. */
  #mergeAtMs: number

  constructor(deps: UseRecorderDependencies) {
    this.#deps = deps
    this.#path = `${deps.dataDirectory}/promhive/metric-use.json`
    this.#lastCollection = { wallMs: deps.clock.nowMs(), monotonicMs: deps.clock.monotonicMs() }
    this.#storeAtMs = this.#lastCollection.monotonicMs
    this.#mergeAtMs = this.#lastCollection.monotonicMs
  }

  /** To be called every `collectUseEveryMs`. */
  async maintain(): Promise<void> {
    const { clock } = this.#deps
    await this.#collect()
    if (clock.monotonicMs() >= this.#mergeAtMs) await this.#mergeOtherNodes()
    if (clock.monotonicMs() >= this.#storeAtMs) await this.#store()
  }

  /** This node's table, for another node that requests it. */
  async rows(): Promise<MetricUseRow[]> {
    await this.#collect()
    return this.#table.rows()
  }

  /** The record with the latest reads of all nodes, and warnings about reads that it may lack. */
  async current(): Promise<Readonly<{ table: Pick<UseTable, 'get' | 'rows'>; warnings: readonly string[] }>> {
    await this.#collect()
    return { table: this.#table, warnings: await this.#mergeOtherNodes() }
  }

  /** Stores the last reads. The workers must still be running. */
  async close(): Promise<void> {
    try {
      await this.#collect()
      await this.#store()
    } catch (thrown) {
      this.#deps.logger.warn({ err: messageOf(thrown) }, 'Cannot record the last reads of metrics')
    }
  }

  #collect(): Promise<void> {
    const { clock, recentUse } = this.#deps
    return this.#serial.run(async () => {
      const now = { wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() }
      const elapsedMs = now.monotonicMs - this.#lastCollection.monotonicMs
      this.#load()

      // After a step back of the clock, new reads have earlier times than the last collection
      const fromMs = Math.floor(Math.min(this.#lastCollection.wallMs, now.wallMs - elapsedMs))
      const reports = await recentUse(fromMs)
      this.#lastCollection = now

      const observedMs = Math.round(Math.min(elapsedMs, intervalMsMax))
      this.#table.advance(observedMs)

      for (const report of reports) {
        // A report is urgent if a metric in use would count as unused without it. The file is then written soon
        const { value: isUrgent } = (await takeSlices(this.#table.record(report), clock))!
        if (isUrgent) this.#storeAtMs = now.monotonicMs
      }
    })
  }

  /** Throws if the file cannot be read now, so that it is not replaced by an empty record. */
  #load(): void {
    if (this.#isLoaded) return
    const { value: state, problem } = readState(this.#deps.disk, this.#path, format)
    if (problem !== null)
      this.#deps.logger.warn(
        { file: this.#path, err: problem },
        'The record of used metrics is damaged. No metric counts as unused for a week',
      )
    else if (state !== null) this.#table.merge(state.metrics)
    this.#isLoaded = true
  }

  /** Merges the rows of the other nodes into the table. Returns warnings about the nodes whose reads are unknown. */
  async #mergeOtherNodes(): Promise<string[]> {
    const { clock, hive } = this.#deps
    if (hive === null) return []

    const warnings: string[] = []
    const onMissing = (node: string): void =>
      void warnings.push(`the node ${node} has not responded, so the latest reads on it are unknown`)
    this.#table.merge(await hive.rows(onMissing))
    this.#mergeAtMs = clock.monotonicMs() + storeEveryMs
    return warnings
  }

  #store(): Promise<void> {
    const { clock, disk, logger } = this.#deps
    return this.#serial.run(async () => {
      const metrics = this.#table.rows()
      if (metrics.length === 0) return
      // Postponed even if the write fails, so that a full disk causes only one warning an hour
      this.#storeAtMs = clock.monotonicMs() + storeEveryMs
      await writeStateAsync(disk, this.#path, format, { metrics }).catch((thrown: unknown) =>
        logger.warn({ err: messageOf(thrown) }, 'Cannot store the record of used metrics'),
      )
    })
  }
}

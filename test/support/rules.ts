import { StateRegistry } from '../../cluster/shared-state/registry.ts'
import type { AppendResult, Appender, SampleBatch } from '../../src/core/model/appender.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import { labelsFromObject, printSeries } from '../../src/core/model/labels.ts'
import { isStaleAt } from '../../src/core/model/staleness.ts'
import type { QueryVector } from '../../src/alerting/rules/querying.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Disk } from '../../src/core/ports/disk.ts'
import type { RuleStore } from '../../src/alerting/rules/environment.ts'
import { RuleRecords } from '../../src/alerting/rules/records.ts'
import { DurableRuleStore } from '../../src/server/rule-store.ts'

/** The store of a lone server that has just started. */
export function startedRuleStore(clock: Clock, disk: Disk): DurableRuleStore {
  const deps = {
    clock,
    disk,
    logger: silentLogger,
    dataDirectory: '/data',
    hive: null,
    registry: new StateRegistry(null, clock),
    hasReceivers: false,
    hasTargets: () => true,
  }
  const store = new DurableRuleStore(deps)
  store.start()
  return store
}

/** A store in memory, of a server that has never been down. */
export function memoryRuleStore(records = new RuleRecords()): RuleStore {
  const uptime = { downtimes: () => [], downMs: () => 0, repeated: [], receivedMs: -Infinity }
  return {
    records,
    uptime,
    resumedMs: -Infinity,
    whenCurrent: () => undefined,
    clockProblem: () => null,
    whenDurable: (task) => task(),
    unrecorded: () => null,
    noteEarlierWork: () => {},
  }
}

/** Remembers what is appended, as text: `time series value`. */
export class RecordingAppender implements Appender {
  readonly lines: string[] = []
  readonly open_ = new Map<number, Labels>()
  opened = 0
  /** Set to make the next appends fail or be refused. */
  failure: Error | null = null
  refusal = ''
  open(labels: Labels): number {
    this.open_.set(++this.opened, labels)
    return this.opened
  }
  openBytes(): number {
    throw new Error('not used')
  }
  isRefused(): boolean {
    return false
  }

  release(handle: number): void {
    if (!this.open_.delete(handle)) throw new Error(`handle ${handle} is not open`)
  }
  append(batch: SampleBatch): Promise<AppendResult> {
    if (this.failure !== null) return Promise.reject(this.failure)
    const bits = new Uint32Array(batch.values.buffer, batch.values.byteOffset, batch.length * 2)
    const name = (handle: number): string => {
      const labels = this.open_.get(handle)
      if (labels === undefined) throw new Error(`handle ${handle} is not open`)
      return printSeries(labels)
    }
    for (let i = 0; i < batch.length; i++) {
      this.lines.push(`${batch.timeMs} ${name(batch.handles[i]!)} ${isStaleAt(bits, i) ? 'stale' : batch.values[i]}`)
    }
    for (const { handle, timeMs } of batch.histograms ?? []) this.lines.push(`${timeMs} ${name(handle)} histogram`)
    const count = batch.length + (batch.histograms?.length ?? 0)
    const refused = this.refusal === '' ? 0 : 1
    return Promise.resolve({
      appended: count - refused,
      outOfOrder: 0,
      duplicate: refused,
      outOfBounds: 0,
      tooOld: 0,
      histogramsRefused: 0,
      overLimit: 0,
      firstOverLimit: null,
      exemplarsOutOfOrder: 0,
      pending: false,
      firstError: refused === 0 ? null : this.refusal,
    })
  }
  /** The lines since the last call. */
  take(): string[] {
    return this.lines.splice(0)
  }
}

/** A vector from label objects and values. */
export function vectorOf(
  ...samples: readonly (readonly [labels: Record<string, string>, value: number])[]
): QueryVector {
  return {
    labels: samples.map(([labels]) => labelsFromObject(labels)),
    values: Float64Array.from(samples, ([, value]) => value),
    warnings: [],
  }
}

// Records from which source each watched target arrives. A source is a client of remote write or OTLP, as far as its
// requests tell it from others. The node that has served a request calls this, whichever node has decoded it.
import type { SubjectRecord, TargetSource } from '../../../protocols/bus/blind-spot-records.ts'
import type { WriteClient } from '../../../protocols/remote/write-client.ts'
import { metricNameLabel, withLabel, type Labels } from '../../core/model/labels.ts'
import { isReported, type BlindSpotRecords } from './records.ts'
import { isTarget, senderOf } from './sender-series.ts'
import { TargetGroups } from './target-groups.ts'

/** The most sources whose first request is remembered. */
const sourcesMax = 100_000

export class TargetSources {
  readonly #records: BlindSpotRecords
  readonly #groups: TargetGroups
  readonly #lookbackMs: number
  readonly #handOverMs: number
  /** The time of the first request of any source. */
  #startMs: number | null = null
  /** When each source has first sent a target to this process. */
  readonly #firstRequestMs = new Map<string, number>()
  /** When the recorded source has last sent the target to this process. */
  readonly #confirmedMs = new WeakMap<SubjectRecord, number>()

  constructor(records: BlindSpotRecords, lookbackMs: number) {
    this.#records = records
    this.#lookbackMs = lookbackMs
    // Shorter than the lookback, so that a replaced agent's targets have moved before one of them can be missed
    this.#handOverMs = lookbackMs / 2
    this.#groups = new TargetGroups(this.#handOverMs)
  }

  /**
   * @param targetIds the records of the senders whose `up` or `target_info` was in a request of the client.
   * @param isAccepted whether the response to that request was a success.
   */
  note(client: WriteClient, targetIds: readonly string[], nowMs: number, isAccepted: boolean): void {
    const { sourceId } = client
    const sinceMs = this.#firstRequestMs.get(sourceId) ?? this.#addSource(sourceId, nowMs)
    const arrivals: { record: SubjectRecord; source: TargetSource; isOfSource: boolean }[] = []
    // A backlog has each target many times
    for (const id of new Set(targetIds)) {
      const record = this.#records.get({ kind: 'silent-sender', id })
      if (record === undefined || record.state === 'ended' || !isTarget(record)) continue

      const recorded = record.source
      // Only stored samples end an entry, because these may have been refused. But an entry of release 0.10 needs its
      // first source now: a slow target is listed whenever its samples arrive, and would be listed again after each
      const needsFirstSource = isAccepted && record.state === 'open' && recorded === undefined
      if (isReported(record) && !needsFirstSource) continue

      if (recorded?.id === sourceId) {
        this.#confirmedMs.set(record, nowMs)
        arrivals.push({ record, source: recorded, isOfSource: true })
      } else if (recorded === undefined || this.#hasSourceStopped(record, nowMs)) {
        const source = { id: sourceId, sinceMs, ...(recorded && { formerId: recorded.id }) }
        arrivals.push({ record, source, isOfSource: false })
      }
    }

    const groups = this.#groups.assign(client, arrivals, nowMs)
    for (const [i, { record, source }] of arrivals.entries())
      if (groups[i] !== source.group) this.#records.setSource(record, { ...source, group: groups[i]! })
  }

  /** Both servers of an HA pair send the same targets. Without a wait, each of their requests would change records. */
  #hasSourceStopped(record: SubjectRecord, nowMs: number): boolean {
    const lastMs = this.#confirmedMs.get(record) ?? record.version
    // The clock may have been set back
    return Math.abs(nowMs - lastMs) >= this.#handOverMs
  }

  #addSource(sourceId: string, nowMs: number): number {
    if (this.#firstRequestMs.size >= sourcesMax) this.#firstRequestMs.delete(this.#firstRequestMs.keys().next().value!)
    this.#startMs ??= nowMs
    // A source that turns up right after a start may have run for long, and must not pass for a replacement
    // 0 means that the beginning is unknown
    const sinceMs = nowMs - this.#startMs < this.#lookbackMs ? 0 : nowMs
    this.#firstRequestMs.set(sourceId, sinceMs)
    return sinceMs
  }
}

/**
 * Forgets the source of each target that this node now scrapes itself, with the same labels. Its `up` would otherwise
 * show forever that its former agent is alive.
 */
export function forgetSourcesOfScraped(
  records: BlindSpotRecords,
  scraped: readonly Readonly<{ labels: Labels }>[],
): void {
  const noTenantLabel = ''
  for (const { labels } of scraped) {
    const target = senderOf(withLabel(labels, metricNameLabel, 'up'), noTenantLabel)
    const record = target && records.get(target)
    if (record && record.state !== 'ended' && record.source !== undefined) records.setSource(record, null)
  }
}

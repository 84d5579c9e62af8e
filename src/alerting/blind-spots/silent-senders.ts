// Finds senders of remote write and OTLP whose samples have stopped, and lists them as blind spots (records.ts).
//
// A missing staleness marker is no evidence of a fault: agents write none for a removed job, for what changes while
// they restart, or for federated samples. But a live agent reports a dead target with `up` 0. So a target that stops is
// listed only if its agent has stopped too (live-agents.ts), and otherwise gets a note. OTLP has no such `up`, so a job
// that stops is always listed.
//
// The receiving endpoints report which senders exist, when they open a series (`noteReceived`). Stored samples cannot
// show that, because a federated `up`, or that of a target which was removed during a restart, also ends without a
// marker. Everything else is read from the storage, by one node of a hive.
//
// A sender's record is `new` when it is first seen, and `expected` once it has sent for long enough (`isExpected`). If
// it then falls silent, the record is `open`: listed for users. It is "reported" while it is open or dismissed. A
// sender is either a target of an agent, or an OTLP job. A successor is a similar new pod that replaces an ended one.
//
// Each target has its own record, because only its labels last. Which targets come from one agent is inferred, and
// changes (target-groups.ts). Dismissals, exemptions and tenants also refer to a target's labels, and an entry must
// outlast the target's samples.
import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { dayMs, hourMs } from '../../core/base/time/units.ts'
import { labelPairs, labelValue, metricNameLabel, type Labels } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import type {
  InstantSample,
  LastSample,
  LastSampleReads,
  Selector,
  SeriesReads,
} from '../rules/selectors/stored-series.ts'
import { LiveAgents, type SampledTarget } from './live-agents.ts'
import { isReported, type BlindSpotRecords, type Subject } from './records.ts'
import type { Round } from './round.ts'
import { namedGroups, silentSenderReport, stoppedTargetsNote } from './sender-reports.ts'
import { isTarget, senderMetrics, senderOf } from './sender-series.ts'
import { isClient } from './silent-clients.ts'
import { isPod, replacedPods, returnedPods, type Predecessor } from './successors.ts'

export type SenderDependencies = Readonly<{
  records: BlindSpotRecords
  /** `latest` and `lastSamples` reject if some samples cannot be read. */
  latest: SeriesReads['latest']
  lastSamples: LastSampleReads
  /** For how long the server was down within a range. */
  downMs: (fromMs: number, toMs: number) => number
  /** '' if there are no tenants. */
  tenantLabel: () => string
  /** `blind_spots.agent_labels`. */
  agentLabels: () => readonly string[]
  /** Is called for each sender that is not watched because of a limit. */
  onRefused: () => void
}>

/** An expected sender without a current sample. */
type Suspect = Readonly<{
  record: SubjectRecord
  /** The time of its last sample. */
  lastMs: number
  /** How often in a row that sample was found unchanged. */
  checks: number
}>

export const senderLimits = { recordsMax: 100_000, labelCharsMax: 2_000 } as const
/** Reads reach this far into the future, because senders with a fast clock date their samples ahead. */
const readAheadMs = hourMs
/** How far back a last sample is searched, not counting downtimes. An older one was already judged long ago. */
const searchRangeMs = dayMs
/** After a downtime, a sender gets this share of its length to send its backlog, but at most `backlogMsMax`. */
const backlogShareOfDowntime = 1 / 4
const backlogMsMax = searchRangeMs / 2
const instancesPerRead = 200
/**
 * All senders are read only once in this many lookbacks, because that takes most of the time. The checks in between
 * only look for silent senders that have returned.
 */
const readAllLookbacks = 0.75
const allSenderSelectors = senderMetrics.map((name) => [equals(metricNameLabel, name)])
/** A last sample must stay the same for this many checks, because it advances while a sender sends a backlog. */
const confirmingChecks = 2
/** How long the old and the new pod may run side by side, in lookbacks. */
const rolloutLookbacks = 2
/** How long a retired pod can claim a successor, in lookbacks from its `replacedFromMs`. */
const retiredLookbacks = 6

export class SilentSenders {
  readonly #deps: SenderDependencies
  /** By id. */
  #suspects = new Map<string, Suspect>()
  /**
   * Pods that have recently ended on purpose. Each claims its successor first, so that the same new pod does not
   * also count as the replacement of a silent one.
   */
  #retired: Predecessor[] = []
  /** When all senders were last read. */
  #allReadAtMs = -Infinity

  constructor(deps: SenderDependencies) {
    this.#deps = deps
  }

  /**
   * To be called for each series with one of `senderMetrics` that a receiver opens.
   * @returns the id of the sender for which the series stands; null for other series.
   */
  noteReceived(series: Labels): string | null {
    const { records, tenantLabel, onRefused } = this.#deps
    const sender = senderOf(series, tenantLabel())
    if (sender === null) return null

    if (records.get(sender) === undefined) {
      const chars = sender.labels.reduce((sum, text) => sum + text.length, 0)
      if (chars > senderLimits.labelCharsMax || records.count(sender.kind) >= senderLimits.recordsMax) {
        onRefused()
        return null
      }
      records.set(sender, { state: 'new' })
    }
    return sender.id
  }

  /** Forgets unconfirmed suspicions, when another node takes over the checks. */
  reset(): void {
    this.#suspects.clear()
  }

  /** Rejects if samples cannot be read. */
  async check(round: Round): Promise<void> {
    const { records } = this.#deps
    const previousSuspects = this.#suspects
    this.#suspects = new Map()
    if (records.count('silent-sender') === 0) return

    // The senders are listed before the read, because one that is first seen during the read is not in its result
    const senders = records.subjects('silent-sender').filter((record) => !isClient(record))
    const wereAllReadRecently = Math.abs(round.nowMs - this.#allReadAtMs) < readAllLookbacks * round.lookbackMs
    if (previousSuspects.size === 0 && wereAllReadRecently) {
      const silent = senders.filter(({ state }) => state === 'open').slice(0, instancesPerRead)
      if (silent.length > 0) await this.#notePresent([...senderSelectors(silent)], round)
      return
    }

    const alive = await this.#notePresent(allSenderSelectors, round)
    // Soon after a start, a freeze or a partition, senders may not have caught up, so none counts as silent
    if (!round.isSteady) {
      this.#allReadAtMs = round.nowMs
      return
    }

    const aliveTargets = senders.filter((record) => isTarget(record) && alive.has(record.id))
    const listed = senders.filter(isReported).filter(({ id }) => !alive.has(id))
    // Ends the entries of pods whose workload has come back under new names
    for (const record of returnedPods(listed, aliveTargets)) records.end(record)

    const missing = senders.filter((record) => !isReported(record) && !alive.has(record.id))
    const lastSamples = await this.#lastSamples(missing, round)
    const scrapedJobIds = await this.#scrapedJobIds(missing, lastSamples, round)
    this.#allReadAtMs = round.nowMs

    for (const record of missing) {
      // Another node may have changed the record during the read
      if (records.get(record) !== record) continue
      const last = lastSamples.get(record.id)
      // A sender is forgotten if it has no recent sample at all, has ended with a staleness marker, or was short-lived
      if (
        last === undefined ||
        last.isMarker ||
        scrapedJobIds.has(record.id) ||
        !isExpected(record, last.timeMs, round)
      ) {
        this.#retire(record, last?.timeMs ?? round.nowMs, round)
        continue
      }
      if (this.#mayHaveBacklog(last.timeMs, round.nowMs)) continue
      const previous = previousSuspects.get(record.id)
      const checks = previous?.lastMs === last.timeMs ? previous.checks + 1 : 0
      this.#suspects.set(record.id, { record, lastMs: last.timeMs, checks })
    }

    const retiredKeptFromMs = round.nowMs - retiredLookbacks * round.lookbackMs
    this.#retired = this.#retired.filter(({ replacedFromMs }) => replacedFromMs > retiredKeptFromMs)
    const isAnyConfirmed = this.#suspects.values().some(({ checks }) => checks >= confirmingChecks)
    if (isAnyConfirmed) this.#report(alive, round)
  }

  /** Updates the records of the senders that have a current sample, and returns the time of that sample by id. */
  async #notePresent(selectors: readonly Selector[], round: Round): Promise<Map<string, number>> {
    const { nowMs, lookbackMs } = round
    const { records, latest, tenantLabel } = this.#deps
    const alive = new Map<string, number>()
    const note = ({ labels, timeMs }: InstantSample): void => {
      const sender = senderOf(labels, tenantLabel())
      const record = sender && records.get(sender)
      if (!sender || !record) return
      alive.set(sender.id, Math.max(timeMs, alive.get(sender.id) ?? -Infinity))
      // What was gone on purpose begins anew, so that a short return does not undo the dismissal
      if (record.state === 'dismissed') {
        records.end(record)
        records.set(sender, { state: 'new', dismissal: { sinceMs: record.sinceMs, report: record.report } })
      } else if (record.state === 'ended') records.set(sender, { state: 'new' })
      else if (record.state === 'open' || (record.state === 'new' && isExpected(record, timeMs, round)))
        records.set(sender, { state: 'expected' })
    }

    for (const selector of selectors) {
      const range = { startMs: nowMs - lookbackMs, endMs: nowMs + readAheadMs }
      for (const sample of await latest({ matchers: [selector], ...range, limit: 0 })) note(sample)
    }
    return alive
  }

  /** The newest sample or staleness marker of each sender, by id. */
  async #lastSamples(senders: readonly SubjectRecord[], { nowMs }: Round): Promise<Map<string, LastSample>> {
    const { lastSamples, downMs, tenantLabel } = this.#deps
    const earliestSeenMs = senders.reduce((ms, { firstSeenMs }) => Math.min(ms, firstSeenMs), nowMs)
    const startMs = Math.floor(nowMs - searchRangeMs - downMs(earliestSeenMs, nowMs))

    const newest = new Map<string, LastSample>()
    for (const selector of senderSelectors(senders))
      for (const sample of await lastSamples(selector, startMs, nowMs + readAheadMs)) {
        const id = senderOf(sample.labels, tenantLabel())?.id
        if (id !== undefined && sample.timeMs > (newest.get(id)?.timeMs ?? -Infinity)) newest.set(id, sample)
      }
    return newest
  }

  /**
   * The jobs whose last `target_info` was scraped from a target. They are no OTLP jobs: `up` speaks for that target,
   * and is judged with its agent.
   */
  async #scrapedJobIds(
    senders: readonly SubjectRecord[],
    lastSamples: ReadonlyMap<string, LastSample>,
    { lookbackMs }: Round,
  ): Promise<Set<string>> {
    const ids = new Set<string>()
    for (const job of senders.filter((record) => !isTarget(record))) {
      const last = lastSamples.get(job.id)
      const instance = last === undefined ? '' : labelValue(last.labels, 'instance')
      if (last === undefined || instance === '') continue
      const ofJob = Array.from(labelPairs(job.labels), ([name, value]) => equals(name, value))
      const selector = [equals(metricNameLabel, 'up'), equals('instance', instance), ...ofJob]
      const scrapes = await this.#deps.lastSamples(selector, last.timeMs - lookbackMs, last.timeMs + lookbackMs)
      if (scrapes.length > 0) ids.add(job.id)
    }
    return ids
  }

  /**
   * After a long downtime, the storage refuses the oldest part of a backlog as too old. The sender's last sample then
   * stays the same while it catches up, so it gets time in proportion to the downtime.
   */
  #mayHaveBacklog(lastMs: number, nowMs: number): boolean {
    const downMs = this.#deps.downMs(lastMs, nowMs)
    const silentWhileUpMs = nowMs - lastMs - downMs
    return silentWhileUpMs < Math.min(downMs * backlogShareOfDowntime, backlogMsMax)
  }

  /** Stops watching a sender. A pod is remembered for a while in `#retired`. */
  #retire(record: SubjectRecord, lastMs: number, round: Round): void {
    const { records } = this.#deps
    // The dismissal also holds for the next short return
    if (record.state === 'new' && record.dismissal) records.set(record, { state: 'dismissed', ...record.dismissal })
    else records.end(record)
    if (isPod(record)) this.#retired.push(asPredecessor(record, lastMs, round))
  }

  /**
   * Opens blind spots for the suspects whose agent has stopped. The last samples of a site are spread over a scrape
   * interval, so its targets may become suspects in two successive checks. The later ones are reported with the earlier
   * ones, so that there is only one notification.
   * @param alive the time of the current sample of each sender that has one, by id.
   */
  #report(alive: ReadonlyMap<string, number>, round: Round): void {
    const { records, tenantLabel, agentLabels } = this.#deps
    const placeLabels = [tenantLabel(), ...agentLabels()]
    const reportable = [...this.#suspects.values()].filter(
      ({ record, checks }) => checks > 0 && records.get(record) === record,
    )
    const predecessors = reportable.map(({ record, lastMs }) => asPredecessor(record, lastMs, round))
    const aliveTargets = records.subjects('silent-sender').filter((record) => isTarget(record) && alive.has(record.id))
    const replaced = replacedPods([...this.#retired, ...predecessors], aliveTargets, placeLabels)
    const sampled = aliveTargets.map((record): SampledTarget => ({ record, lastMs: alive.get(record.id)! }))
    const agents = new LiveAgents(sampled, agentLabels())

    const silent: Suspect[] = []
    const stopped: Suspect[] = []
    for (const [i, suspect] of reportable.entries()) {
      const { record, lastMs } = suspect
      const predecessor = predecessors[i]!
      const agentLastMs = agents.newestSampleMs(suspect, predecessor.replacedFromMs)
      if (replaced.has(predecessor) || records.isExempt(record)) this.#retire(record, lastMs, round)
      else if (agentLastMs === null) silent.push(suspect)
      else if (agentLastMs > lastMs + round.lookbackMs) stopped.push(suspect)
      // The agent's other samples may be the last ones before it died. Within a lookback, they advance or expire
      else this.#suspects.set(record.id, { ...suspect, checks: 0 })
    }

    for (const { subject, members } of namedGroups(silent, placeLabels))
      for (const suspect of members)
        records.open(suspect.record, silentSenderReport(suspect, subject, placeLabels), round.nowMs)
    for (const { subject, members } of namedGroups(stopped, placeLabels))
      for (const { record } of members) records.note(record, stoppedTargetsNote(subject), round.nowMs)
  }
}

/**
 * Pods and OTLP jobs are often meant to be short-lived, and so is what has been dismissed. Any other target is expected
 * sooner, or a machine that keeps crashing would never be.
 */
function isExpected(record: SubjectRecord, lastMs: number, { expectAfterMs, expectTargetAfterMs }: Round): boolean {
  if (record.state !== 'new') return record.state === 'expected'
  const mayBeShortLived = isPod(record) || !isTarget(record) || record.dismissal !== undefined
  return lastMs - record.firstSeenMs >= (mayBeShortLived ? expectAfterMs : expectTargetAfterMs)
}

/** Describes an ended target. Only a pod or agent first seen from `replacedFromMs` on can have replaced it. */
function asPredecessor({ labels, firstSeenMs }: SubjectRecord, lastMs: number, round: Round): Predecessor {
  const rolloutStartMs = lastMs - rolloutLookbacks * round.lookbackMs
  // Targets that began together do not replace each other, so a successor must begin after this one's midlife
  const midlifeMs = (firstSeenMs + lastMs) / 2
  return { labels, replacedFromMs: Math.max(rolloutStartMs, midlifeMs) }
}

/** Selectors for the `up` or `target_info` of these senders, by job. */
function* senderSelectors(senders: readonly Subject[]): Iterable<Selector> {
  for (const [job, jobSenders] of Map.groupBy(senders, ({ labels }) => labelValue(labels, 'job'))) {
    if (!jobSenders.every(isTarget)) yield [equals(metricNameLabel, 'target_info'), equals('job', job)]

    const instances = [...new Set(jobSenders.filter(isTarget).map(({ labels }) => labelValue(labels, 'instance')))]
    for (let i = 0; i < instances.length; i += instancesPerRead) {
      const instanceMatcher = matcherOfValues('instance', instances.slice(i, i + instancesPerRead))
      yield [equals(metricNameLabel, 'up'), equals('job', job), instanceMatcher]
    }
  }
}

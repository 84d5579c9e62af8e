// Runs the checks for blind spots (src/alerting/blind-spots/) on a timer. A blind spot is a failure of the monitoring
// itself, such as a sender that has stopped, a job without targets, or a rule that can no longer fire.
//
// The intervals derive from --query.lookback-delta, which says how long a user accepts a sample as current. With its
// default of five minutes, the checks that read only memory run every 15 s, and those that read samples every minute.
import type { RuleManager } from '../../../actors/rule-group/manager.ts'
import type { ScrapeManager } from '../../../actors/scrape-pool/manager.ts'
import { taskItem } from '../../../cluster/placement/work-item.ts'
import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { hiveSupports } from '../../../protocols/bus/older-members.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { DeadRules } from '../../alerting/blind-spots/dead-rules.ts'
import { EmptyJobs } from '../../alerting/blind-spots/empty-jobs.ts'
import { endAfterDelivery, failingReceiver, listFaults, unscrapedTarget } from '../../alerting/blind-spots/faults.ts'
import type { BlindSpotRecords } from '../../alerting/blind-spots/records.ts'
import type { Round } from '../../alerting/blind-spots/round.ts'
import { senderSeries } from '../../alerting/blind-spots/sender-series.ts'
import { senderLimits, SilentSenders } from '../../alerting/blind-spots/silent-senders.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { JoinQuery } from '../../alerting/rules/selectors/join-watch.ts'
import { StoredSeries } from '../../alerting/rules/selectors/stored-series.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { takeSlices } from '../../core/base/slices.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { labelPairs } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import { untilMark, type Timer } from '../../core/ports/clock.ts'
import type { QueryService } from '../../storage/query/query-service.ts'
import { lastSampleReads, selectorReads } from '../../storage/query/selector-reads.ts'
import { shardsQueryable } from '../../storage/query/shards-queryable.ts'
import type { RoleContext } from '../prometheus/role-parts.ts'
import type { DurableRuleStore } from '../rule-store.ts'
import { scrapeJobsOf } from './scrape-jobs.ts'

export type CheckedParts = Readonly<{
  /**
   * One record for each watched subject, such as a job or a sender. The checks update them, and all nodes share them.
   */
  records: BlindSpotRecords
  queries: QueryService
  rules: RuleManager
  scrapes: ScrapeManager
  ruleStore: DurableRuleStore
}>

const ticksPerLookback = 20
const tickMsRange = [1_000, 15_000] as const
/** The checks that read samples run at every fourth tick. */
const ticksPerRead = 4
/** How long senders get to reconnect, in lookbacks. */
const graceLookbacks = 2
/** After a start, the resources of Kubernetes and the reports of other nodes take a while to arrive. */
const settlingMs = 60_000
/** If a tick is late by more than this, the process was frozen or the wall clock has jumped. */
const lateMsMax = 30_000
/** How often outdated records are removed. */
const sweepEveryMs = 3_600_000
/** In a hive, only the node that is assigned this task checks the senders. */
const sendersTask = taskItem('blind-spots')

export class BlindSpotChecks {
  readonly #context: RoleContext
  readonly #parts: CheckedParts
  readonly #senders: SilentSenders
  readonly #jobs: EmptyJobs
  readonly #rules: DeadRules
  readonly #abort = new AbortController()
  readonly #lookbackMs: number
  readonly #tickMs: number
  #timer: Timer | null = null
  #ticks = 0
  /** The wall time of the last tick. */
  #tickedMs = 0
  // The next three times are on the monotonic clock.
  #startedMs = 0
  #sweptMs = 0
  /** The last time that this node may have missed data, as during its start, a freeze or a partition. */
  #disturbedMs = 0
  /** The checks that are still reading samples. A slow check skips its next turns, and does not delay the others. */
  readonly #reading = new Set<SilentSenders | DeadRules>()
  #hasWarnedOfLimit = false

  constructor(context: RoleContext, parts: CheckedParts) {
    const { settings, storage, ports } = (this.#context = context)
    const { records, ruleStore } = (this.#parts = parts)
    const lookbackMs = (this.#lookbackMs = settings.flags['query.lookback-delta'])
    this.#tickMs = Math.min(Math.max(Math.round(lookbackMs / ticksPerLookback), tickMsRange[0]), tickMsRange[1])

    const { signal } = this.#abort
    const shards = shardsQueryable(storage)
    const reads = selectorReads(shards, signal)
    const { nativeAsClassic } = settings.promql
    this.#senders = new SilentSenders({
      records,
      latest: (selection) => reads.latest(selection),
      lastSamples: lastSampleReads(shards, signal),
      downMs: (fromMs, toMs) => ruleStore.uptime.downMs(fromMs, toMs),
      tenantLabel: () => ports.scopeLabel?.() ?? '',
      onRefused: () => this.#warnOfLimit(),
    })
    this.#jobs = new EmptyJobs(records)
    this.#rules = new DeadRules({
      records,
      features: settings.promql,
      stored: (owner) => new StoredSeries(reads, { nowMs: ports.clock.nowMs(), lookbackMs, owner, nativeAsClassic }),
      queryOf: (group) => this.#queryOf(group),
      run: (steps) => takeSlices(steps, ports.clock, () => !signal.aborted),
      onFailure: (thrown) => this.#logFailure(thrown),
    })
  }

  /** To be called for each series that remote write or OTLP opens, with its label bytes. */
  noteReceived(labels: Uint8Array): void {
    const series = senderSeries(labels)
    if (series !== null) this.#senders.noteReceived(series)
  }

  start(): void {
    const { clock } = this.#context.ports
    this.#startedMs = this.#sweptMs = this.#disturbedMs = clock.monotonicMs()
    this.#tickedMs = clock.nowMs()
    this.#tickLater()
  }

  stop(): void {
    this.#abort.abort()
    this.#timer?.cancel()
  }

  #tickLater(): void {
    const { clock } = this.#context.ports
    this.#timer = clock.after(untilMark(clock, this.#tickMs), () => {
      this.#tickLater()
      try {
        this.#tick()
      } catch (thrown) {
        this.#logFailure(thrown)
      }
    })
  }

  #tick(): void {
    const { ports, loaded } = this.#context
    const { records, rules, scrapes } = this.#parts
    const { clock, disk, hive } = ports
    const round = this.#round()

    this.#checkReceivers(round)
    listFaults(records, 'unscraped-target', hive?.membership.unscrapedTargets.map(unscrapedTarget) ?? [], round)
    this.#jobs.check(scrapeJobsOf(loaded().config.scrapeJobs, scrapes, disk), round)

    if (++this.#ticks % ticksPerRead !== 0) return
    // The rules with the results of their selector checks; null while these are not known
    const checked = rules.checked()
    if (checked !== null) this.#read(this.#rules, () => this.#rules.check(checked, round))
    // Every node checks the senders while older members of the hive do not know this task
    const checksSenders = hive === null || !hiveSupports(hive, 'blindSpots') || hive.membership.work.isOwn(sendersTask)
    if (checksSenders) this.#read(this.#senders, () => this.#senders.check(round))
    else this.#senders.reset()

    if (clock.monotonicMs() - this.#sweptMs < sweepEveryMs) return
    this.#sweptMs = clock.monotonicMs()
    records.sweep()
  }

  #checkReceivers(round: Round): void {
    const { ownAlertmanager, scopeLabel } = this.#context.ports
    const { records } = this.#parts
    const integrations = ownAlertmanager?.deliveries() ?? []
    const tenantLabel = scopeLabel?.() ?? ''

    const hasEntries = records.subjects('failing-receiver').length > 0
    for (const one of hasEntries ? integrations : []) {
      if (one.failure === null && one.lastSuccess !== null)
        endAfterDelivery(records, failingReceiver(one, tenantLabel), one.lastSuccess.atMs)
    }

    const faults = integrations.filter(({ isFailing }) => isFailing).map((one) => failingReceiver(one, tenantLabel))
    listFaults(records, 'failing-receiver', faults, round)
  }

  /**
   * What the checks of one tick need to know. `isSteady` says that this node has been undisturbed for so long that
   * missing data is not its own fault.
   */
  #round(): Round {
    const { settings, ports } = this.#context
    const nowMs = Math.floor(ports.clock.nowMs())
    const monotonicMs = ports.clock.monotonicMs()
    const isLate = Math.abs(nowMs - this.#tickedMs) > this.#tickMs + lateMsMax
    this.#tickedMs = nowMs
    if (isLate || !this.#parts.ruleStore.isWorking || ports.hive?.membership.isPartitioned === true)
      this.#disturbedMs = monotonicMs

    const isSettled = monotonicMs - this.#startedMs >= Math.min(settlingMs, graceLookbacks * this.#lookbackMs)
    return {
      nowMs,
      lookbackMs: this.#lookbackMs,
      expectAfterMs: settings.flags['blind-spots.expect-after'],
      isSteady: monotonicMs - this.#disturbedMs >= graceLookbacks * this.#lookbackMs,
      mayForget: (record) => isSettled && this.#isResponsibleFor(record),
    }
  }

  /** Whether this node may remove a record. While the node that observed the subject is alive, only that node may. */
  #isResponsibleFor({ node }: SubjectRecord): boolean {
    const membership = this.#context.ports.hive?.membership
    if (membership === undefined || node === null || node === membership.number) return true
    const member = currentNodes(membership.table).find(({ number }) => number === node)
    return member === undefined || membership.sinceHeartbeatMs(node as NodeId) > graceLookbacks * this.#lookbackMs
  }

  #read(check: SilentSenders | DeadRules, run: () => Promise<void>): void {
    if (this.#reading.has(check)) return
    this.#reading.add(check)
    void run()
      .catch((thrown: unknown) => this.#logFailure(thrown))
      .finally(() => this.#reading.delete(check))
  }

  /**
   * Runs queries as the rule group would: with its query offset, and restricted to its tenant (`owner`). A result that
   * may lack samples throws.
   */
  #queryOf({ file, name, owner, queryOffsetMs }: RuleGroup): JoinQuery {
    const offsetMs = queryOffsetMs ?? this.#context.loaded().config.global.ruleQueryOffsetMs
    const scope = owner && Array.from(labelPairs(owner), ([label, value]) => equals(label, value))
    return async (query, timeMs) => {
      const origin = { ruleGroup: { file, name } }
      const { labels, lacks } = await this.#parts.queries.ruleQuery(
        query,
        timeMs - offsetMs,
        this.#abort.signal,
        origin,
        scope,
      )
      if (lacks !== undefined) throw new PromhiveError('UNAVAILABLE', lacks.join('; '))
      return labels
    }
  }

  #logFailure(thrown: unknown): void {
    // Evaluations of rules report the same failures of the storage
    const level = thrown instanceof PromhiveError || this.#abort.signal.aborted ? 'debug' : 'warn'
    this.#context.ports.logger[level]({ err: messageOf(thrown) }, 'Cannot check for blind spots')
  }

  #warnOfLimit(): void {
    if (this.#hasWarnedOfLimit) return
    this.#hasWarnedOfLimit = true
    this.#context.ports.logger.warn(
      { senders_max: senderLimits.recordsMax, label_characters_max: senderLimits.labelCharsMax },
      'Some senders are not watched for blind spots, because they are too many or their labels are too long',
    )
  }
}

// Runs the checks for blind spots (src/alerting/blind-spots/) on a timer, and sends their alerts.
//
// The intervals derive from --query.lookback-delta, which says how long a user accepts a sample as current. With its
// default of five minutes, the checks that read only memory run every 15 s, and those that read samples every minute.
import type { RuleManager } from '../../../actors/rule-group/manager.ts'
import type { ScrapeManager } from '../../../actors/scrape-pool/manager.ts'
import { taskItem } from '../../../cluster/placement/work-item.ts'
import type { SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import type { BlindSpotKind } from '../../../protocols/http/blind-spots.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { BlindSpotAlerts } from '../../alerting/blind-spots/alerts.ts'
import { DeadRules } from '../../alerting/blind-spots/dead-rules.ts'
import { EmptyJobs } from '../../alerting/blind-spots/empty-jobs.ts'
import {
  endAfterDelivery,
  failingReceiver,
  listFaults,
  settleDismissal,
  unscrapedTarget,
} from '../../alerting/blind-spots/faults.ts'
import { isSoleTarget, LostTargets } from '../../alerting/blind-spots/lost-targets.ts'
import type { BlindSpotRecords } from '../../alerting/blind-spots/records.ts'
import type { Round } from '../../alerting/blind-spots/round.ts'
import { senderSeries } from '../../alerting/blind-spots/sender-series.ts'
import type { SilentClients } from '../../alerting/blind-spots/silent-clients.ts'
import { senderLimits, SilentSenders } from '../../alerting/blind-spots/silent-senders.ts'
import { forgetSourcesOfScraped } from '../../alerting/blind-spots/target-sources.ts'
import type { OutgoingAlert } from '../../alerting/notifier/alert.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { JoinQuery } from '../../alerting/rules/selectors/join-watch.ts'
import { StoredSeries } from '../../alerting/rules/selectors/stored-series.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { takeSlices } from '../../core/base/slices.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { labelPairs } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import { untilMark, type Timer } from '../../core/ports/clock.ts'
import { StallDetector } from '../../core/ports/stall-detector.ts'
import type { QueryService } from '../../storage/query/query-service.ts'
import { lastSampleReads, selectorReads } from '../../storage/query/selector-reads.ts'
import { shardsQueryable } from '../../storage/query/shards-queryable.ts'
import type { RoleContext } from '../prometheus/role-parts.ts'
import type { DurableRuleStore } from '../rule-store.ts'
import { CheckFailures } from './check-failures.ts'
import { rulesReading } from './reporting-rules.ts'
import { scrapeJobsOf } from './scrape-jobs.ts'
import { ServerFaults, type WatchedParts } from './server-faults.ts'
import { workingNodeOf } from './working-node.ts'

export type CheckedParts = Readonly<{
  /**
   * One record for each watched subject, such as a job or a sender. The checks update them, and all nodes share them.
   */
  records: BlindSpotRecords
  clients: Pick<SilentClients, 'check'>
  queries: QueryService
  rules: RuleManager
  scrapes: ScrapeManager
  ruleStore: DurableRuleStore
  storageHealth: WatchedParts['storageHealth']
  send: (alerts: readonly OutgoingAlert[]) => void
}>

const ticksPerLookback = 20
const tickMsMin = 1_000
const tickMsMax = 15_000
/** The checks that read samples run at every fourth tick. */
const ticksPerRead = 4
/** How long senders get to reconnect after this node was disturbed, in multiples of the lookback. */
const graceLookbacks = 2
/** After a start, the resources of Kubernetes and the reports of other nodes take a while to arrive. */
const settlingMs = 60_000
/** If a tick is late by more than this, the process was frozen or the wall clock has jumped. */
const lateMsMax = 30_000
/** How often outdated records are removed. */
const sweepEveryMs = hourMs
/** In a hive, only the node that is assigned this task checks the senders. */
const sendersTask = taskItem('blind-spots')

export class BlindSpotChecks {
  readonly #context: RoleContext
  readonly #parts: CheckedParts
  readonly #silentSenders: SilentSenders
  readonly #emptyJobs: EmptyJobs
  readonly #lostTargets: LostTargets
  readonly #deadRules: DeadRules
  readonly #serverFaults: ServerFaults
  /** Null with --no-blind-spots.notify. */
  readonly #alerts: BlindSpotAlerts | null
  readonly #failures: CheckFailures
  readonly #abort = new AbortController()
  readonly #lookbackMs: number
  readonly #tickMs: number
  #timer: Timer | null = null
  #tickCount = 0
  readonly #stalls: StallDetector
  // The next three times are on the monotonic clock.
  #startedMs = 0
  #lastSweepMs = 0
  /** The last time that this node may have missed data, as during its start, a freeze or a partition. */
  #lastDisturbedMs = 0
  /** The checks that are still reading samples. A slow check skips its next turns, and does not delay the others. */
  readonly #runningChecks = new Set<BlindSpotKind>()
  #hasWarnedOfLimit = false

  constructor(context: RoleContext, parts: CheckedParts) {
    this.#context = context
    this.#stalls = new StallDetector(context.ports.clock)
    this.#parts = parts
    const { settings, storage, ports } = context
    const { records, ruleStore } = parts

    const lookbackMs = settings.flags['query.lookback-delta']
    const idealTickMs = Math.round(lookbackMs / ticksPerLookback)
    this.#lookbackMs = lookbackMs
    this.#tickMs = Math.min(Math.max(idealTickMs, tickMsMin), tickMsMax)

    const { signal } = this.#abort
    const shards = shardsQueryable(storage)
    const reads = selectorReads(shards, signal)
    const { nativeAsClassic } = settings.promql
    this.#silentSenders = new SilentSenders({
      records,
      latest: (selection) => reads.latest(selection),
      lastSamples: lastSampleReads(shards, signal),
      downMs: (fromMs, toMs) => ruleStore.uptime.downMs(fromMs, toMs),
      tenantLabel: () => ports.scopeLabel?.() ?? '',
      agentLabels: () => context.loaded().config.blindSpotAgentLabels,
      onRefused: () => this.#warnOfLimit(),
    })
    this.#emptyJobs = new EmptyJobs(records)
    this.#lostTargets = new LostTargets(records)
    this.#deadRules = new DeadRules({
      records,
      features: settings.promql,
      stored: (owner) => new StoredSeries(reads, { nowMs: ports.clock.nowMs(), lookbackMs, owner, nativeAsClassic }),
      queryOf: (group) => this.#queryOf(group),
      run: (steps) => takeSlices(steps, ports.clock, () => !signal.aborted),
    })
    this.#serverFaults = new ServerFaults(context, parts)
    this.#alerts = settings.flags['blind-spots.notify']
      ? new BlindSpotAlerts({
          rulesReading: (metrics) => rulesReading(metrics, context.loaded().groups, ruleStore.records),
          externalUrl: settings.externalUrl,
          lookbackMs,
          intervalMs: this.#tickMs,
        })
      : null
    const membership = ports.hive?.membership
    const node = () => (membership && nodeOf(membership.table, membership.number)?.name) ?? null
    this.#failures = new CheckFailures({ ...ports, records, node, toleratedMs: lookbackMs })
  }

  /**
   * To be called with the encoded labels of each series that remote write or OTLP begins to write.
   * @returns the id of the watched sender whose `up` or `target_info` this is; null for other series.
   */
  noteReceived(labels: Uint8Array): string | null {
    const series = senderSeries(labels)
    return series && this.#silentSenders.noteReceived(series)
  }

  start(): void {
    const { clock } = this.#context.ports
    const startMs = clock.monotonicMs()
    this.#startedMs = startMs
    this.#lastSweepMs = startMs
    this.#lastDisturbedMs = startMs
    this.#stalls.mark()
    this.#tickLater()
  }

  stop(): void {
    this.#abort.abort()
    this.#timer?.cancel()
  }

  #tickLater(): void {
    const { clock } = this.#context.ports
    // Ticks fall on multiples of the interval
    const delayMs = untilMark(clock, this.#tickMs)
    this.#timer = clock.after(delayMs, () => {
      this.#tickLater()
      this.#tick()
    })
  }

  #tick(): void {
    const { ports, loaded } = this.#context
    const { records, rules, scrapes, send } = this.#parts
    const { clock, disk, hive } = ports
    const round = this.#beginRound()
    this.#alerts?.noteWaivers((record) => records.isWaived(record))

    this.#run('failing-receiver', () => this.#checkReceivers(round))
    this.#run('unscraped-target', () => {
      const unscrapedTargets = hive?.membership.unscrapedTargets.map(unscrapedTarget) ?? []
      const mayForget = (record: SubjectRecord) => (hive === null || !isSoleTarget(record)) && round.mayForget(record)
      listFaults(records, 'unscraped-target', unscrapedTargets, { ...round, mayForget })
      if (hive !== null) this.#lostTargets.check(workingNodeOf(hive.membership, scrapes), round)
    })
    this.#run('empty-job', () => this.#emptyJobs.check(scrapeJobsOf(loaded().config.scrapeJobs, scrapes, disk), round))
    this.#run('failing-disk', () => this.#serverFaults.check(round))

    const now = { nowMs: round.nowMs, monotonicMs: clock.monotonicMs() }
    if (this.#alerts !== null) send(this.#alerts.update(records.listed(), now))
    if (this.#tickCount % ticksPerRead === 0)
      this.#startUnlessRunning('damaged-data', () => this.#serverFaults.collect())

    this.#tickCount++
    if (this.#tickCount % ticksPerRead !== 0) return

    this.#startUnlessRunning('dead-rule', async () => {
      // The rules with the results of their selector checks; null while these are not known
      const checkedRules = rules.checked()
      if (checkedRules !== null) await this.#deadRules.check(checkedRules, round)
    })
    this.#startUnlessRunning('silent-sender', async () => {
      this.#parts.clients.check(round)
      const isOncePerLookback = this.#tickCount % ticksPerLookback === 0
      if (isOncePerLookback && records.count('silent-sender') > 0)
        forgetSourcesOfScraped(records, scrapes.activeTargets())
      if (this.#isResponsibleForSenders()) await this.#silentSenders.check(round)
      else this.#silentSenders.reset()
    })

    if (clock.monotonicMs() - this.#lastSweepMs < sweepEveryMs) return
    this.#lastSweepMs = clock.monotonicMs()
    records.sweep()
  }

  #isResponsibleForSenders(): boolean {
    const { hive } = this.#context.ports
    return hive === null || hive.membership.work.isOwn(sendersTask)
  }

  /** Lists the integrations of receivers, such as an email or a webhook, whose notifications fail. */
  #checkReceivers(round: Round): void {
    const { ownAlertmanager, scopeLabel } = this.#context.ports
    const { records } = this.#parts
    const tenantLabel = scopeLabel?.() ?? ''

    const hasEntries = records.subjects('failing-receiver').length > 0
    if (hasEntries && ownAlertmanager) {
      for (const integration of ownAlertmanager.deliveries()) {
        const { failure, lastSuccess } = integration
        const fault = failingReceiver(integration, tenantLabel)
        if (failure !== null)
          settleDismissal(records, fault, failure.sinceMs, () => ownAlertmanager.endFailure(integration))
        else if (lastSuccess !== null) endAfterDelivery(records, fault, lastSuccess.atMs)
      }
    }

    const integrations = ownAlertmanager?.deliveries() ?? []
    const faults = integrations
      .filter(({ isFailing }) => isFailing)
      .map((integration) => failingReceiver(integration, tenantLabel))
    listFaults(records, 'failing-receiver', faults, round)
  }

  /**
   * Returns what the checks of one tick need to know. `isSteady` says that this node has been undisturbed for so long
   * that missing data is not its own fault.
   */
  #beginRound(): Round {
    const { settings, ports } = this.#context
    const nowMs = Math.floor(ports.clock.nowMs())
    const monotonicMs = ports.clock.monotonicMs()
    const isLate = this.#stalls.hasStalledOrJumped(this.#tickMs + lateMsMax)
    this.#stalls.mark()

    // The checks read the storage, so samples that only the rules have in memory do not count
    const isCollectingSamples = this.#parts.ruleStore.isWorking && this.#context.storage.appender.health.fault === null
    const isPartitioned = ports.hive?.membership.isPartitioned === true
    if (isLate || !isCollectingSamples || isPartitioned) this.#lastDisturbedMs = monotonicMs

    const expectAfterMs = settings.flags['blind-spots.expect-after']
    const isSettled = monotonicMs - this.#startedMs >= Math.min(settlingMs, this.#graceMs)
    return {
      nowMs,
      lookbackMs: this.#lookbackMs,
      expectAfterMs,
      expectTargetAfterMs: settings.given.has('blind-spots.expect-after') ? expectAfterMs : this.#lookbackMs,
      isSteady: monotonicMs - this.#lastDisturbedMs >= this.#graceMs,
      mayForget: (record) => isSettled && this.#isResponsibleFor(record),
    }
  }

  get #graceMs(): number {
    return graceLookbacks * this.#lookbackMs
  }

  /** Whether this node may remove a record. While the node that observed the subject is alive, only that node may. */
  #isResponsibleFor({ node }: SubjectRecord): boolean {
    const membership = this.#context.ports.hive?.membership
    if (membership === undefined || node === null || node === membership.number) return true

    const isObserverMember = currentNodes(membership.table).some(({ number }) => number === node)
    return !isObserverMember || membership.sinceHeartbeatMs(node as NodeId) > this.#graceMs
  }

  /** Runs a check that reads no samples. Its failure does not end the other checks. */
  #run(kind: BlindSpotKind, check: () => void): void {
    try {
      check()
      this.#failures.passed(kind)
    } catch (thrown) {
      this.#failures.failed(kind, thrown)
    }
  }

  /** Starts a check that reads samples, unless its previous run has not ended. */
  #startUnlessRunning(kind: BlindSpotKind, check: () => Promise<void>): void {
    if (this.#runningChecks.has(kind)) return
    this.#runningChecks.add(kind)
    void check()
      .then(() => this.#failures.passed(kind))
      .catch((thrown: unknown) => {
        if (!this.#abort.signal.aborted) this.#failures.failed(kind, thrown)
      })
      .finally(() => this.#runningChecks.delete(kind))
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
      const { labels, lacks: incompleteReasons } = await this.#parts.queries.ruleQuery(
        query,
        timeMs - offsetMs,
        this.#abort.signal,
        origin,
        scope,
      )
      if (incompleteReasons !== undefined) throw new PromhiveError('UNAVAILABLE', incompleteReasons.join('; '))
      return labels
    }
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

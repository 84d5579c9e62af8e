// Keeps the records of rules and the uptime in a file, and on every node of a hive. They are shared state
// (cluster/shared-state/), so a rule can continue without NATS, and without any replica of its series.
//
// A rule's record has its alerts and the hashes of its series (docs/internals/rules.md). The uptime lists the periods
// in which any node was working, that is, scraping and storing samples. The gaps between them are downtimes, which do
// not count towards an alert's `for`. RuleStore (src/alerting/rules/environment.ts) documents the methods that rules
// call.
import type { GossipHive } from '../../cluster/shared-state/hive-peer.ts'
import type { StateRegistry } from '../../cluster/shared-state/registry.ts'
import type { SharedState } from '../../cluster/shared-state/state.ts'
import { splitDelimited, type Delimited } from '../../protocols/alertmanager/delimited.ts'
import { decodeEntry, encodeEntry, type Period } from '../../protocols/bus/rule-records.ts'
import type { Membership } from '../../actors/membership/membership.ts'
import { StateFile } from '../alerting/alertmanager/state-file.ts'
import type { Logger } from '../core/base/logger.ts'
import { untilSecond, type Clock, type Timer } from '../core/ports/clock.ts'
import { StallDetector } from '../core/ports/stall-detector.ts'
import type { Disk } from '../core/ports/disk.ts'
import type { RuleRecorder, RuleStore } from '../alerting/rules/environment.ts'
import { RuleRecords } from '../alerting/rules/records.ts'
import { crashMarginMs, Uptime, uptimeEveryMs, type Downtime } from '../alerting/rules/uptime.ts'
import type { ScrapeFate } from '../storage/unstored/unstored-samples.ts'

export type RuleStoreDependencies = Readonly<{
  clock: Clock
  disk: Disk
  logger: Logger
  dataDirectory: string
  hive: Readonly<{ membership: Pick<Membership, 'table' | 'isIsolated' | 'clocks'>; gossip: GossipHive }> | null
  /** Records the history of alerts. The store only passes it on to the rules. */
  incidents?: RuleRecorder | undefined
  /** The store starts, polls and closes it. */
  registry: StateRegistry
  /** Whether the uptime must be stored even if there are no rules. */
  needsUptime?: () => boolean
  /** Whether remote write or OTLP is accepted. */
  hasReceivers: boolean
  /** Whether service discovery has reported for all jobs. */
  hasTargets: () => boolean
}>

const pollEveryMs = 1_000
/** If no poll ran for this long, the process was frozen or its clock was set. */
const stallMs = 7_000
/** How long alerts wait for the disk. */
const syncMsMax = 1_000
/** After this long, a discovery that has not reported counts as one without targets. */
const discoveryMsMax = 30_000
/** After a scrape could not be stored, the node counts as not working until one is stored, but at most this long. */
const refusedMsMax = 300_000
const sweepEveryMs = 3_600_000
/** How long `#shareUptime` has the uptime broadcast. */
const shareUptimeForMs = 3 * uptimeEveryMs

export class DurableRuleStore implements RuleStore, SharedState {
  /** Names this state in messages between nodes. */
  readonly key = 'rul'
  /** Sends an entry to the other nodes. In a hive, `HivePeer` sets this function. */
  broadcast: (data: Uint8Array) => void = () => {}
  readonly records: RuleRecords
  readonly uptime: Uptime
  readonly incidents: RuleRecorder | undefined
  /** The wall time at which this process started, or resumed after a freeze; Infinity before `start`. */
  resumedMs = Infinity
  readonly #deps: RuleStoreDependencies
  readonly #path: string
  /** Null while there is nothing to store, so that a server without rules has no file. */
  #file: StateFile | null = null
  #timer: Timer | null = null
  /** `discovering` until the targets are known. */
  #state: 'discovering' | 'working' | 'ended' = 'discovering'
  readonly #stalls: StallDetector
  /** Whether the node waited in a minority at the last poll. */
  #wasWaiting = false
  // The next five times are on the monotonic clock.
  #startedMs = 0
  #uptimePublishedMs = -Infinity
  #lastSweepMs = 0
  /** Until when the uptime is broadcast; see `#shareUptime`. */
  #sharesUntilMs = -Infinity
  /** When a scrape last failed to be stored; −Infinity once one has been stored. */
  #scrapeRefusedMs = -Infinity
  /** The wall time since which no scrape has been stored; Infinity while they are. */
  #unstoredSinceMs = Infinity
  /** The original extent of a downtime that `noteEarlierWork` has shortened, because another program ran during it. */
  #originalDowntime: Downtime | undefined
  /** The latest write of a record while it is running; null once it has ended. */
  #pendingWrite: Promise<unknown> | null = null
  /** The latest task that waits in `whenDurable`; null once it has run. */
  #pendingTask: Promise<void> | null = null

  /** Reads the file. If the disk fails, the state is kept in memory until it works again. */
  constructor(deps: RuleStoreDependencies) {
    const { clock, disk, hive, dataDirectory } = deps
    this.#deps = deps
    this.#stalls = new StallDetector(clock)
    this.#path = `${dataDirectory}/rule-state/records`
    this.incidents = deps.incidents
    this.uptime = new Uptime(clock)
    this.records = new RuleRecords({
      publish: (entry) => {
        const write = this.#publish(encodeEntry(entry))
        this.#pendingWrite = write
        void write.then(() => {
          // A later write may have replaced this one
          if (this.#pendingWrite === write) this.#pendingWrite = null
        })
      },
      isShared: hive !== null,
    })
    if (disk.exists(this.#path)) this.#open()
  }

  /** To be called when scraping and rules start. */
  start(): void {
    const { clock, registry } = this.#deps
    this.#startedMs = clock.monotonicMs()
    this.#lastSweepMs = this.#startedMs
    registry.start()
    this.#poll()
  }

  /**
   * A node with a wrong clock stores no samples, and must not record uptime. Otherwise correcting its clock would look
   * like a step back into a time that already has samples.
   */
  get #hasWrongClock(): boolean {
    return this.clockProblem() !== null
  }

  /** Whether discovery has reported for all jobs since the start, or has had the time to. */
  get hasDiscovered(): boolean {
    return this.#state !== 'discovering'
  }

  /** Whether this node scrapes and stores samples as a member of its hive. */
  get isWorking(): boolean {
    const { clock, hive } = this.#deps
    const sinceRefusedMs = clock.monotonicMs() - this.#scrapeRefusedMs
    const isStoring = sinceRefusedMs > refusedMsMax && !this.#hasWrongClock
    if (this.#state !== 'working' || !isStoring) return false

    if (hive?.membership.isIsolated === true) return false
    return this.#deps.registry.isMember
  }

  /** Resolves when the records of other nodes have been fetched; undefined if there is nothing to wait for. */
  whenCurrent(): Promise<void> | undefined {
    // After a stall, an evaluation may be due before the next poll
    const isPolling = this.#timer !== null
    if (isPolling && (this.#stalls.hasStalledOrJumped(stallMs) || this.#wasWaiting || this.#state === 'discovering'))
      this.#poll()
    return this.#deps.registry.catchingUp
  }

  /** Why this node's clock makes evaluations meaningless; null if it does not. */
  clockProblem(): string | null {
    return this.#deps.hive?.membership.clocks.problem ?? null
  }

  /** If the wall clock passes a time again because it was set back: the end of that period. Otherwise null. */
  repeatedUntilMs(): number | null {
    // The clock may have been set since the last poll
    if (this.#stalls.hasStalledOrJumped(stallMs) && this.isWorking) this.uptime.extend()

    const nowMs = this.#deps.clock.nowMs()
    const [, untilMs = null] = this.uptime.repeated.find(([fromMs, toMs]) => nowMs >= fromMs && nowMs <= toMs) ?? []
    return untilMs
  }

  /** Runs tasks in order, each after the last record has reached the disk, or after `syncMsMax`. */
  whenDurable(task: () => void): void {
    if (this.#pendingWrite === null && this.#pendingTask === null) return task()

    const timeout = Promise.withResolvers<void>()
    const timer = this.#deps.clock.after(syncMsMax, timeout.resolve)
    const writtenOrTimedOut = Promise.race([this.#pendingWrite, timeout.promise])
    const queuedTask: Promise<void> = Promise.all([this.#pendingTask, writtenOrTimedOut])
      .then(task)
      .catch((thrown: unknown) =>
        this.#deps.logger.error({ err: thrown instanceof Error ? thrown.stack : thrown }, 'BUG: cannot send alerts'),
      )
      .finally(() => {
        timer.cancel()
        if (this.#pendingTask === queuedTask) this.#pendingTask = null
      })
    this.#pendingTask = queuedTask
  }

  /** The part of the last downtime in which a program without records, such as Prometheus, may have run the rules. */
  unrecorded(): Period | null {
    const lastDowntime = this.uptime.downtimes().at(-1)
    if (lastDowntime === undefined) return null

    // Use the downtime's original start if another rule group has since shortened it
    const original = this.#originalDowntime
    const wasShortened = original !== undefined && lastDowntime.startMs < original.endMs
    const { startMs } = wasShortened ? original : lastDowntime

    const isBeforeFirstStart = startMs === -Infinity
    return isBeforeFirstStart ? null : [startMs + crashMarginMs, lastDowntime.endMs]
  }

  /** Counts the time until `untilMs` as uptime, because a rule group has found that another program ran until then. */
  noteEarlierWork(untilMs: number): void {
    const downtime = this.uptime.noteEarlierWork(untilMs)
    if (downtime === undefined) return
    this.#originalDowntime ??= { ...downtime, endMs: Math.min(downtime.endMs, this.#deps.clock.nowMs()) }
    // The earlier program has not recorded whether it received samples, so assume that it did
    if (this.#deps.hasReceivers) this.uptime.receivedMs = Math.max(this.uptime.receivedMs, untilMs)
  }

  /** Scrapes that are neither stored nor kept in memory leave the same gap as a downtime. */
  noteScrape(fate: ScrapeFate): void {
    const { clock } = this.#deps
    this.#scrapeRefusedMs = fate === 'lost' ? clock.monotonicMs() : -Infinity
    this.#unstoredSinceMs = fate === 'stored' ? Infinity : Math.min(this.#unstoredSinceMs, clock.nowMs())
  }

  /** To be called when samples arrive by remote write or OTLP. */
  noteReceived(): void {
    this.#shareUptime()
    this.uptime.receivedMs = this.#deps.clock.nowMs()
  }

  /** The uptime and the records written since this time, for another node. */
  encode(sinceMs = -Infinity): Uint8Array {
    return Buffer.concat([encodeEntry(this.uptime.entry(this.isWorking)), ...this.#encodeRecords(sinceMs)])
  }

  /** Adopts the records and the uptime that another node has sent. */
  merge(data: Uint8Array): void {
    splitDelimited(data, ({ whole: messageWithLength, message }) => {
      const entry = decodeEntry(message)
      if (entry.kind === 'record') {
        const isAdopted = this.records.merge(entry)
        if (isAdopted) void this.#open().append(new Uint8Array(messageWithLength))
      }
      if (entry.kind !== 'uptime') return

      this.uptime.merge(entry)
      if (!entry.isWorking) this.#shareUptime()
      // While the sender works, the hive has no downtime, even if this node is not working
      if (entry.isWorking && !this.#hasWrongClock) {
        const [, senderWorkedUntilMs] = entry.periods.at(-1) ?? []
        this.uptime.extend(senderWorkedUntilMs)
      }
    })
  }

  /** To be called when scraping stops. */
  endWork(): void {
    if (this.isWorking) this.uptime.extend()
    this.#state = 'ended'
  }

  /** To be called when the rules have stopped. Resolves when their last alerts have been passed on. */
  async close(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = null
    this.#publishUptime()
    await Promise.all([this.#pendingTask, this.#deps.registry.close()])
    // `compact` rewrites the file. It need not be awaited, because `close` waits for it
    this.#file?.compact().catch(() => {})
    await this.#file?.close()
  }

  /** Encodes the records written since this time. A record's `version` is its evaluation's time. */
  #encodeRecords(sinceMs: number): Uint8Array[] {
    const records = this.records.published().filter(({ version }) => version >= sinceMs)
    return records.map(encodeEntry)
  }

  /** A restart loses the scrapes that are only in memory, so the next process must find a downtime in their place. */
  #encodeUptimeForFile(): Uint8Array {
    return encodeEntry(this.uptime.entry(this.isWorking, this.#unstoredSinceMs))
  }

  /** Returns the file. The first call reads its entries into `records` and `uptime`. */
  #open(): StateFile {
    if (this.#file !== null) return this.#file

    const { clock, logger, disk } = this.#deps
    const loadEntry = ({ message }: Delimited): void => {
      const entry = decodeEntry(message)
      if (entry.kind === 'record') this.records.merge(entry)
      else this.uptime.load(entry)
    }
    const entriesForRewrite = (): Uint8Array[] => [this.#encodeUptimeForFile(), ...this.#encodeRecords(-Infinity)]
    this.#file = new StateFile({ clock, logger, disk, path: this.#path }, loadEntry, entriesForRewrite)
    return this.#file
  }

  #publish(bytes: Uint8Array): Promise<boolean> {
    this.broadcast(bytes)
    return this.#open().append(bytes)
  }

  #publishUptime(): void {
    this.#uptimePublishedMs = this.#deps.clock.monotonicMs()
    if (!this.records.hasRules && this.#deps.needsUptime?.() !== true) return

    const isShared = !this.isWorking || this.#uptimePublishedMs < this.#sharesUntilMs
    if (isShared) this.broadcast(encodeEntry(this.uptime.entry(this.isWorking)))
    void this.#open().append(this.#encodeUptimeForFile())
  }

  /**
   * Broadcasts the uptime for a while, from the next poll on. Nodes normally have the same uptime without messages.
   * They need each other's only while one is not working, or to learn when another last received samples.
   */
  #shareUptime(): void {
    const nowMs = this.#deps.clock.monotonicMs()
    // If sharing begins now, the next poll publishes without waiting for the usual interval
    if (nowMs > this.#sharesUntilMs) this.#uptimePublishedMs = -Infinity
    this.#sharesUntilMs = nowMs + shareUptimeForMs
  }

  #poll(): void {
    const { clock, hasTargets, registry } = this.#deps
    const hasStalled = this.#stalls.hasStalledOrJumped(stallMs)
    const wallMs = clock.nowMs()
    const monotonicMs = clock.monotonicMs()
    this.#stalls.mark()
    this.#timer?.cancel()
    this.#timer = clock.after(untilSecond(clock, pollEveryMs), () => this.#poll())

    const isDiscoveryOverdue = monotonicMs - this.#startedMs >= discoveryMsMax
    if (this.#state === 'discovering' && (hasTargets() || isDiscoveryOverdue)) this.#state = 'working'
    if (this.isWorking) this.uptime.extend()
    else this.#shareUptime()

    // The first poll counts as a stall too, so a start also fetches the records of other nodes
    const isWaiting = this.#deps.hive?.gossip.membership.minority?.isWaiting === true
    const hasResumed = hasStalled || (this.#wasWaiting && !isWaiting)
    this.#wasWaiting = isWaiting
    if (hasResumed) {
      this.resumedMs = wallMs
      registry.catchUp()
    }
    registry.poll()

    // The tolerance of half a poll keeps a slightly early poll from missing its turn
    if (monotonicMs - this.#uptimePublishedMs >= uptimeEveryMs - pollEveryMs / 2) this.#publishUptime()

    if (monotonicMs - this.#lastSweepMs < sweepEveryMs) return
    this.#lastSweepMs = monotonicMs
    // Forgets the records of removed rules, if they were last written over an hour ago
    this.records.sweep(wallMs - sweepEveryMs)
  }
}

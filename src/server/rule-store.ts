// Keeps the records of rules and the uptime in a file, and on every node of a hive. Nodes exchange them in the same way
// as the state of their embedded Alertmanagers, so a rule can continue without NATS, and without any replica of its
// series.
//
// A rule's record has its alerts and the hashes of its series (docs/internals/rules.md). The uptime lists the periods
// in which any node was working, that is, scraping and storing samples. The gaps between them are downtimes, which do
// not count towards an alert's `for`. RuleStore (src/alerting/rules/environment.ts) documents the methods that rules
// call.
import { HivePeer, type GossipHive } from '../../cluster/shared-state/hive-peer.ts'
import { requestIfSupported } from '../../cluster/shared-state/older-peers.ts'
import type { SharedState } from '../../cluster/shared-state/state.ts'
import { splitDelimited } from '../../protocols/alertmanager/delimited.ts'
import { hiveSupports } from '../../protocols/bus/older-members.ts'
import { decodeEntry, encodeEntry, type Period } from '../../protocols/bus/rule-records.ts'
import type { Membership } from '../../actors/membership/membership.ts'
import { StateFile } from '../alerting/alertmanager/state-file.ts'
import type { GossipedState } from '../alerting/alertmanager/state-options.ts'
import type { Logger } from '../core/base/logger.ts'
import { untilSecond, type Clock, type Timer } from '../core/ports/clock.ts'
import type { Disk } from '../core/ports/disk.ts'
import type { RuleRecorder, RuleStore } from '../alerting/rules/environment.ts'
import { RuleRecords } from '../alerting/rules/records.ts'
import { Uptime, uptimeEveryMs, type Downtime } from '../alerting/rules/uptime.ts'

export type RuleStoreDependencies = Readonly<{
  clock: Clock
  disk: Disk
  logger: Logger
  dataDirectory: string
  hive: Readonly<{ membership: Pick<Membership, 'table' | 'isIsolated' | 'clocks'>; gossip: GossipHive }> | null
  /** Records the history of alerts. The store only passes it on to the rules. */
  incidents?: RuleRecorder | undefined
  /** Further states that nodes exchange in the same messages. */
  companions?: readonly SharedState[]
  /** Whether remote write or OTLP is accepted. */
  hasReceivers: boolean
  /** Whether service discovery has reported for all jobs. */
  hasTargets: () => boolean
}>

const pollEveryMs = 1_000
/** If no poll ran for this long, the process was frozen or its clock was set. */
const stallMs = 7_000
/** How long rules wait for nodes that do not respond. */
const exchangeMsMax = 3_000
/** How long alerts wait for the disk. */
const syncMsMax = 1_000
/** After this long, a discovery that has not reported counts as one without targets. */
const discoveryMsMax = 30_000
/** After a scrape could not be stored, the node counts as not working until one is stored, but at most this long. */
const refusedMsMax = 300_000
/** A server that crashes has run for a little longer than its file says. */
const unrecordedMsMin = 2 * uptimeEveryMs
const sweepEveryMs = 3_600_000

export class DurableRuleStore implements RuleStore, GossipedState {
  /** Names this state in messages between nodes. */
  readonly key = 'rul'
  /** Sends an entry to the other nodes. `#peer` sets this function. */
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
  /** Exchanges entries with the other nodes; null outside a hive, and before `start`. */
  #peer: HivePeer | null = null
  #timer: Timer | null = null
  /** `discovering` until the targets are known. */
  #state: 'discovering' | 'working' | 'ended' = 'discovering'
  /** The last poll, by both clocks, because the monotonic one stops while a machine sleeps. */
  #polled = { wallMs: -Infinity, monotonicMs: -Infinity }
  // The next five times are on the monotonic clock.
  #startedMs = 0
  #publishedMs = -Infinity
  #sweptMs = 0
  /** Until when the uptime is broadcast; see `#shareUptime`. */
  #sharesUntilMs = -Infinity
  /** When a scrape last failed to be stored; −Infinity once one has been stored. */
  #refusedMs = -Infinity
  /** The original extent of a downtime that `noteEarlierWork` has shortened, because another program ran during it. */
  #shortened: Downtime | undefined
  /** The running `#exchange`, for which evaluations wait. */
  #exchanging: Promise<void> | undefined
  /** The latest write of a record while it is running; null once it has ended. */
  #writing: Promise<unknown> | null = null
  /** The latest task that waits in `whenDurable`; null once it has run. */
  #waiting: Promise<void> | null = null

  /** Reads the file. If the disk fails, the state is kept in memory until it works again. */
  constructor(deps: RuleStoreDependencies) {
    const { clock, disk, hive, dataDirectory } = (this.#deps = deps)
    this.#path = `${dataDirectory}/rule-state/records`
    this.incidents = deps.incidents
    this.uptime = new Uptime(clock)
    this.records = new RuleRecords({
      publish: (entry) => {
        const writing = (this.#writing = this.#publish(encodeEntry(entry)))
        // Clears `#writing`, unless a later write has replaced it
        void writing.then(() => (this.#writing = this.#writing === writing ? null : this.#writing))
      },
      isShared: hive !== null,
      // False while some node of the hive runs an older release, which has no such records
      allWriteRecords: () => hiveSupports(hive, 'ruleRecords'),
    })
    if (disk.exists(this.#path)) this.#open()
  }

  /** To be called when scraping and rules start. */
  start(): void {
    const { clock, hive } = this.#deps
    this.#startedMs = this.#sweptMs = clock.monotonicMs()
    if (hive !== null) {
      const { membership, gossip } = hive
      const request = requestIfSupported(gossip, membership, 'ruleRecords')
      this.#peer = new HivePeer(this.key, { ...gossip, request }, [this, ...(this.#deps.companions ?? [])], clock)
    }
    this.#poll()
  }

  /**
   * A node with a wrong clock stores no samples, and must not record uptime. Otherwise correcting its clock would look
   * like a step back into a time that already has samples.
   */
  get #hasWrongClock(): boolean {
    return (this.#deps.hive?.membership.clocks.problem ?? null) !== null
  }

  /** Whether this node scrapes and stores samples as a member of its hive. */
  get isWorking(): boolean {
    const isStoring = this.#deps.clock.monotonicMs() - this.#refusedMs > refusedMsMax && !this.#hasWrongClock
    return (
      this.#state === 'working' &&
      isStoring &&
      this.#deps.hive?.membership.isIsolated !== true &&
      this.#peer?.isMember !== false
    )
  }

  /** Resolves when the records of other nodes have been fetched; undefined if there is nothing to wait for. */
  whenCurrent(): Promise<void> | undefined {
    // After a stall, an evaluation may be due before the next poll
    if (this.#timer !== null && (this.#hasStalled() || this.#state === 'discovering')) this.#poll()
    return this.#exchanging
  }

  /** Why this node's clock makes an evaluation for the time `slotMs` meaningless; null if it does not. */
  clockProblem(slotMs: number): string | null {
    const { clock, hive } = this.#deps
    if (this.#hasWrongClock) return hive!.membership.clocks.problem

    // The clock may have been set since the last poll
    if (this.isWorking) this.uptime.extend()
    // `repeated` has the periods that the wall clock passes a second time, because it was set back
    const [, untilMs] = this.uptime.repeated.find(([fromMs, toMs]) => clock.nowMs() >= fromMs && slotMs <= toMs) ?? []
    if (untilMs === undefined) return null
    return `the clock was set back, and until ${new Date(untilMs).toISOString()} queries see the samples from before`
  }

  /** Runs tasks in order, each after the last record has reached the disk, or after `syncMsMax`. */
  whenDurable(task: () => void): void {
    if (this.#writing === null && this.#waiting === null) return task()

    const timeout = Promise.withResolvers<void>()
    const timer = this.#deps.clock.after(syncMsMax, timeout.resolve)
    const waiting = (this.#waiting = Promise.all([this.#waiting, Promise.race([this.#writing, timeout.promise])])
      .then(task)
      .catch((thrown: unknown) =>
        this.#deps.logger.error({ err: thrown instanceof Error ? thrown.stack : thrown }, 'BUG: cannot send alerts'),
      )
      .finally(() => {
        timer.cancel()
        if (this.#waiting === waiting) this.#waiting = null
      }))
  }

  /** The part of the last downtime in which a program without records, such as Prometheus, may have run the rules. */
  unrecorded(): Period | null {
    const last = this.uptime.downtimes().at(-1)
    if (last === undefined) return null
    // Use the downtime's original start if another rule group has since shortened it
    const { startMs } = this.#shortened !== undefined && last.startMs < this.#shortened.endMs ? this.#shortened : last
    // A start of -Infinity marks the time before the server's first start
    return startMs === -Infinity ? null : [startMs + unrecordedMsMin, last.endMs]
  }

  /** Counts the time until `untilMs` as uptime, because a rule group has found that such a program ran until then. */
  noteEarlierWork(untilMs: number): void {
    const downtime = this.uptime.noteEarlierWork(untilMs)
    if (downtime === undefined) return
    this.#shortened ??= { ...downtime, endMs: Math.min(downtime.endMs, this.#deps.clock.nowMs()) }
    // The earlier program has not recorded whether it received samples, so assume that it did
    if (this.#deps.hasReceivers) this.uptime.receivedMs = Math.max(this.uptime.receivedMs, untilMs)
  }

  /** Scrapes that cannot be stored, as on a full disk, leave the same gap as a downtime. */
  noteScrape(isStored: boolean): void {
    this.#refusedMs = isStored ? -Infinity : this.#deps.clock.monotonicMs()
  }

  /** To be called when samples arrive by remote write or OTLP. */
  noteReceived(): void {
    this.#shareUptime()
    this.uptime.receivedMs = this.#deps.clock.nowMs()
  }

  /** The uptime and the records written since this time, for another node. */
  encode(sinceMs = -Infinity): Uint8Array {
    return Buffer.concat(this.#entries(sinceMs))
  }

  /** Adopts the records and the uptime that another node has sent. */
  merge(data: Uint8Array): void {
    splitDelimited(data, ({ whole, message }) => {
      const entry = decodeEntry(message)
      // `merge` tells whether it has adopted the record. `whole` is the message with its length prefix
      if (entry.kind === 'record' && this.records.merge(entry)) void this.#open().append(new Uint8Array(whole))
      if (entry.kind !== 'uptime') return

      this.uptime.merge(entry)
      if (!entry.isWorking) this.#shareUptime()
      // While the sender works, the hive has no downtime, even if this node is not working
      // The argument is the end of the sender's last period of work
      if (entry.isWorking && !this.#hasWrongClock) this.uptime.extend(entry.periods.at(-1)?.[1])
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
    await Promise.all([this.#waiting, this.#peer?.close()])
    // Closing the file waits for the rewrite
    this.#file?.compact().catch(() => {})
    await this.#file?.close()
  }

  #entries(sinceMs: number): Uint8Array[] {
    return [
      this.uptime.entry(this.isWorking),
      ...this.records.published().filter(({ version }) => version >= sinceMs),
    ].map(encodeEntry)
  }

  /** Returns the file. The first call reads its entries into `records` and `uptime`. */
  #open(): StateFile {
    const { clock, logger, disk } = this.#deps
    const read = (message: Uint8Array): void => {
      const entry = decodeEntry(message)
      if (entry.kind === 'record') this.records.merge(entry)
      else this.uptime.load(entry)
    }
    return (this.#file ??= new StateFile(
      { clock, logger, disk, path: this.#path },
      ({ message }) => read(message),
      () => this.#entries(-Infinity),
    ))
  }

  #publish(bytes: Uint8Array): Promise<boolean> {
    this.broadcast(bytes)
    return this.#open().append(bytes)
  }

  #publishUptime(): void {
    this.#publishedMs = this.#deps.clock.monotonicMs()
    if (!this.records.hasRules) return
    const bytes = encodeEntry(this.uptime.entry(this.isWorking))
    if (!this.isWorking || this.#publishedMs < this.#sharesUntilMs) this.broadcast(bytes)
    void this.#open().append(bytes)
  }

  /**
   * Broadcasts the uptime for a while, from the next poll on. Nodes normally have the same uptime without messages.
   * They need each other's only while one is not working, or to learn when another last received samples.
   */
  #shareUptime(): void {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs > this.#sharesUntilMs) this.#publishedMs = -Infinity
    this.#sharesUntilMs = nowMs + 3 * uptimeEveryMs
  }

  #hasStalled(): boolean {
    const { clock } = this.#deps
    return (
      Math.max(Math.abs(clock.nowMs() - this.#polled.wallMs), clock.monotonicMs() - this.#polled.monotonicMs) > stallMs
    )
  }

  #poll(): void {
    const { clock, hasTargets } = this.#deps
    const hasStalled = this.#hasStalled()
    const { wallMs, monotonicMs } = (this.#polled = { wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() })
    this.#timer?.cancel()
    this.#timer = clock.after(untilSecond(clock, pollEveryMs), () => this.#poll())

    if (this.#state === 'discovering' && (hasTargets() || monotonicMs - this.#startedMs >= discoveryMsMax))
      this.#state = 'working'
    if (this.isWorking) this.uptime.extend()
    else this.#shareUptime()

    // The first poll counts as a stall too, so a start also fetches the records of other nodes
    if (hasStalled) this.resumedMs = wallMs
    if (hasStalled && this.#peer !== null) this.#exchanging ??= this.#exchange(this.#peer)
    // Infinity: links to other nodes are not probed merely because they are idle
    this.#peer?.poll(Infinity)

    // Publishes the records that were withheld while some node ran a release without records
    this.records.publishAfterUpgrade()
    // The tolerance of half a poll keeps a slightly early poll from missing its turn
    if (monotonicMs - this.#publishedMs >= uptimeEveryMs - pollEveryMs / 2) this.#publishUptime()

    if (monotonicMs - this.#sweptMs < sweepEveryMs) return
    this.#sweptMs = monotonicMs
    // Forgets the records of removed rules, if they were last written over an hour ago
    this.records.sweep(wallMs - sweepEveryMs)
  }

  /** Fetches what the other nodes have recorded while this one was down or frozen. */
  async #exchange(peer: HivePeer): Promise<void> {
    const { clock } = this.#deps
    const untilMs = clock.monotonicMs() + exchangeMsMax
    peer.reconnect()
    do await clock.sleep(20)
    while (!peer.hasTriedAll && clock.monotonicMs() < untilMs)
    this.#exchanging = undefined
  }
}

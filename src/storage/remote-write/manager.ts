// Runs an endpoint (endpoint.ts) for each entry of `remote_write`, stores their progress, and retains the part of the
// log that they still need, up to limits of size and age. Records refer to series by number, so reading must start at a
// base: a checkpoint of these refs (announced.ts). An endpoint starts at the last base before its position. New bases
// are added from time to time, and obsolete ones are removed together with the log before them.
//
//   bases of a shard   ──●────────────●────────────●──▶ log
//                        └ kept from here    position ┘
import { smallest } from '../../core/base/extremes.ts'
import { Serial } from '../../core/base/serial.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf } from '../../core/base/errors.ts'
import { sameValue } from '../../core/base/secret.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { hourMs } from '../../core/base/time/units.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { mergeLabels, type Labels } from '../../core/model/labels.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Http, HttpClient } from '../../core/ports/http.ts'
import type { LoginPorts } from '../../core/cloud/login-ports.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import type { Backlog } from '../shards/shared/backlog.ts'
import type { SentMetadata } from '../../../protocols/remote/write-encode.ts'
import type { Base } from '../../../protocols/bus/peer-responses.ts'
import type { ReadDecisions } from './decision-reader.ts'
import { Endpoint } from './endpoint.ts'
import type { SendableLog } from './log-merge.ts'
import { MetadataSender } from './metadata.ts'
import type { PostDependencies } from './post.ts'
import { SeriesMetadata } from './series-metadata.ts'
import { RemoteWriteMetrics } from './metrics.ts'
import { EndpointMetrics } from './endpoint-metrics.ts'
import type { HiveProgress } from './pace.ts'
import {
  earlier,
  forShardingSettings,
  isBefore,
  lowestOffset,
  moveToRecord,
  offsetIn,
  startsOfRecords,
  type EndpointPositions,
  type Positions,
} from './positions.ts'
import { PositionsFile, type PositionStore } from './positions-file.ts'
import { reportRemoved } from './removed-sections.ts'
import { matchProgress, wantedSections, type Progress, type Section } from './sections.ts'
import { shardingSettings } from './sharding.ts'
import { sendingClient } from './signed-client.ts'

/** A log that keeps all records that its readers need. */
export interface RetainedLog extends SendableLog {
  /**
   * The last offset of each shard at startup. Refs announced up to there are no longer valid. Infinity if the log is
   * shared.
   */
  readonly endsAtOpen: readonly number[]
  readonly bytes: number
  /** Whether the log accepts no further records, because it keeps too many. */
  readonly isFull?: boolean
  readonly segment: number
  /**
   * Where endpoints of the first configuration begin if they have no stored progress. All others begin at the next
   * record.
   */
  readonly beginNew?: number | undefined
  /** The first record that still exists. */
  first(shard: number): number
  keepFrom(shard: number, offset: number): Promise<void>
  /** Only a single server's log shares a size limit with blocks, and so needs control of the backlog. */
  attachBacklog?(backlog: Backlog): void
}

export type RemoteWriteDependencies = Readonly<{
  log: RetainedLog
  /** Returns a new base of a shard: the refs that are valid after its last applied record. */
  announced: (shard: number) => Promise<Base>
  decisions: ReadDecisions
  /** The metadata of all scraped metrics, with one entry for each. */
  metadata: () => Promise<readonly SentMetadata[]>
  dataDirectory: string
  /** Default: files in the data directory. */
  positions?: PositionStore
  /** In a hive: what the other shards have yet to send to an endpoint, see `OtherShards` in pace.ts. */
  otherShards?: (key: string, section: Section) => Promise<HiveProgress>
  /** Whether the endpoint with this key has to wait for the samples of another log, see `isHeld` in pace.ts. */
  isHeld?: (key: string) => boolean
  disk: Disk
  clock: Clock
  http: Http
  metrics: MetricsRegistry | RemoteWriteMetrics
  logger: Logger
  userAgent: string
  /** --enable-feature=type-and-unit-labels: version 2 takes type and unit from the labels. */
  typeAndUnitLabels?: boolean
  /** The environment variables that may contain credentials for clouds. */
  environment?: LoginPorts['environment']
  keys: LoginPorts['keys']
  clouds: LoginPorts['clouds']
  flushDeadlineMs: number
  bounds?: BacklogBounds
  /** Replaces the maximum age in `bounds`. */
  ageMsMax?: number
  retriesDenied?: PostDependencies['retriesDenied']
}>

/**
 * Limits of the log that is retained for endpoints with a backlog. A new base is taken when the log has grown by
 * `newBaseBytes`, or after `newBaseAgeMs` if that is set. Without a backlog, the log is released up to the newest base.
 */
export type BacklogBounds = Readonly<{
  bytesMax: number
  ageMsMax: number
  /** A log below this size is kept at any age. Default: 0. */
  bytesMin?: number
  newBaseBytes: number
  newBaseAgeMs?: number
}>
export const defaultBounds: BacklogBounds = { bytesMax: 8 * 2 ** 30, ageMsMax: 48 * hourMs, newBaseBytes: 256 << 20 }
const singleServerBounds: BacklogBounds = { ...defaultBounds, bytesMin: 256 << 20 }

const saveEveryMs = 5_000
const recentDropMs = 24 * hourMs
/** If the log is full, samples older than this are dropped, because new samples are more important. */
const fullAgeMsMax = 60_000
/** So many bases in a shard mean that an endpoint has a backlog. Another base would not release any of the log. */
const backlogBases = 3

/** An endpoint's settings and the external labels. It keeps running over a reload only if both stay the same. */
type Identity = Readonly<{ options: RemoteWriteOptions; externalLabels: Labels }>

type Running = {
  /** The key of its stored progress: its name, or else its URL. */
  readonly key: string
  /** Its URL and a checksum of its settings, by which the progress is recognized if the key changes. */
  readonly section: Section
  readonly identity: Identity
  endpoint: Endpoint
  readonly start: (positions: EndpointPositions) => Endpoint
  readonly client: HttpClient
  readonly metadata: MetadataSender | null
  readonly metrics: EndpointMetrics
}
/** Describes a base. `unwritten` has the base's content if it could not be written to disk. */
type BaseInfo = Readonly<{ offset: number; takenMs: number; unwritten?: Base }>

export class RemoteWrite implements Backlog {
  readonly #deps: RemoteWriteDependencies
  readonly #bounds: BacklogBounds
  readonly #store: PositionStore
  readonly #shards: number
  readonly #metrics: RemoteWriteMetrics
  /** The bases of each shard, in ascending order. Empty while there are no endpoints. */
  #bases: BaseInfo[][] = []
  #running: Running[] = []
  /** The progress of endpoints that do not run, by key. Null until the first configuration is applied. */
  #storedProgress: Map<string, Progress> | null = null
  /** The progress on disk, which determines how much of the log is kept. */
  #savedPositions: ReadonlyMap<string, EndpointPositions> = new Map()
  /** The size of the log when the newest bases were added, less what has been released since. */
  #logBytesAtBases = 0
  /** When unsent samples were last dropped because of a limit, by the monotonic clock. */
  #droppedMs = -Infinity
  /** Null while nothing is being sent. */
  #timer: Timer | null = null
  /** Runs one change at a time. */
  readonly #changes = new Serial()

  constructor(deps: RemoteWriteDependencies) {
    this.#deps = deps
    const bounds = deps.bounds ?? singleServerBounds
    this.#bounds = { ...bounds, ageMsMax: deps.ageMsMax ?? bounds.ageMsMax }
    this.#shards = deps.log.endsAtOpen.length
    this.#metrics = deps.metrics instanceof RemoteWriteMetrics ? deps.metrics : new RemoteWriteMetrics(deps.metrics)
    this.#store =
      deps.positions ??
      new PositionsFile(deps.disk, deps.dataDirectory, deps.logger, () => this.#metrics.countDroppedBacklog('lost'))
    deps.log.attachBacklog?.(this)
  }

  /** Replaces the endpoints. Unchanged ones keep running; changed ones continue from the old one's positions. */
  apply(options: readonly RemoteWriteOptions[], externalLabels: Labels): Promise<void> {
    return this.#changes.run(() => this.#apply(options, externalLabels))
  }

  async #apply(configured: readonly RemoteWriteOptions[], externalLabels: Labels): Promise<void> {
    const { log, logger, flushDeadlineMs } = this.#deps
    const wanted = wantedSections(configured).map((entry) => ({
      ...entry,
      identity: { options: entry.options, externalLabels },
    }))
    // Clients are created first, so that invalid credentials reject the configuration before anything changes.
    const clients = this.#createClients(wanted)
    const isFirstConfiguration = this.#storedProgress === null
    const beginNew = isFirstConfiguration ? log.beginNew : undefined
    this.#storedProgress ??= this.#readProgress()
    const stored = this.#storedProgress

    const isUnchanged = (running: Running): boolean =>
      wanted.some(({ key, identity }) => key === running.key && sameValue(identity, running.identity))
    const ending = this.#running.filter((running) => !isUnchanged(running))
    this.#running = this.#running.filter(isUnchanged)
    // Records that are appended while an endpoint flushes are not its backlog.
    const ends = log.endsAtOpen.map((_, shard) => log.end(shard))
    await Promise.all(
      ending.map(async (running) => {
        await Promise.all([running.endpoint.stop(flushDeadlineMs), running.metadata?.stop()])
        stored.set(running.key, progressOf(running))
        running.metrics.remove()
        await running.client.close()
      }),
    )

    const starting = wanted.filter(({ key }) => !this.#running.some((running) => running.key === key))
    const stoppedOptions = new Map(ending.map(({ key, identity }) => [key, identity.options]))
    const storedKeys = matchProgress(starting, stored, stoppedOptions)
    const continued = new Set(storedKeys.values())
    for (const [key, progress] of stored)
      if (!continued.has(key)) reportRemoved(key, progress, ends, this.#metrics, logger, log.shardShown)

    if (wanted.length === 0) return this.#forgetAll()
    if (this.#bases.length === 0) await this.#openBases()
    for (const { key, section, identity } of starting) {
      const initial = startsOfRecords(log.endsAtOpen.map((_, shard) => beginNew ?? log.end(shard) + 1))
      const storedKey = storedKeys.get(key)
      const positions = storedKey === undefined ? { done: [initial], sending: [initial] } : stored.get(storedKey)!
      this.#running.push(this.#startEndpoint(key, section, identity, positions, clients.get(key)!))
    }

    for (const key of stored.keys()) if (!wanted.some((entry) => entry.key === key)) this.#store.forget(key)
    stored.clear()
    await this.#saveAndTrim()
    this.#scheduleSave()
  }

  /**
   * Reads the stored progress. Positions beyond the end of the log refer to lost records, and are moved back. Otherwise
   * the new records with these offsets would count as sent.
   */
  #readProgress(): Map<string, Progress> {
    const { log, logger } = this.#deps
    const stored = this.#store.read(this.#shards)
    for (const [key, progress] of stored) {
      const logEnd = startsOfRecords(log.endsAtOpen.map((end) => end + 1))
      const { done, sending } = progress
      if (![...done, ...sending].some((row) => isBefore(logEnd, row))) continue

      const withinLog = (row: Positions): Positions => earlier(row, logEnd)
      stored.set(key, { ...progress, done: done.map(withinLog), sending: sending.map(withinLog) })
      logger.error(
        { endpoint: redactUrl(key) },
        'the log has lost its newest records: their unsent samples are given up, and sending continues with new ones',
      )
      this.#metrics.countDroppedBacklog('lost')
    }
    return stored
  }

  /** Creates clients for all endpoints that do not run yet, by key. */
  #createClients(wanted: readonly Readonly<{ key: string; identity: Identity }>[]): ReadonlyMap<string, HttpClient> {
    const { http, disk, clock, environment = {}, keys, clouds, userAgent } = this.#deps
    const clients = new Map<string, HttpClient>()
    try {
      for (const { key, identity } of wanted) {
        if (this.#running.some((running) => running.key === key && sameValue(identity, running.identity))) continue
        clients.set(key, sendingClient(identity.options, http, { disk, clock, environment, keys, clouds }, userAgent))
      }
      return clients
    } catch (thrown) {
      for (const client of clients.values()) void client.close()
      throw thrown
    }
  }

  async #forgetAll(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = null
    this.#bases = []
    this.#storedProgress = new Map()
    this.#store.clear()
    for (let shard = 0; shard < this.#shards; shard++) await this.#deps.log.keepFrom(shard, Infinity)
  }

  /**
   * Loads the bases on disk, and adds an empty one where the log ended at startup, because a restart invalidates all
   * refs.
   */
  async #openBases(): Promise<void> {
    const { log, clock } = this.#deps
    const nowMs = clock.nowMs()
    for (let shard = 0; shard < this.#shards; shard++) {
      const end = log.endsAtOpen[shard]!
      // This prevents records from being deleted while the bases are loaded.
      await log.keepFrom(shard, log.first(shard))

      const offsets = this.#store.bases(shard)
      const hasItsRecords = (offset: number): boolean => offset + 1 >= log.first(shard)
      for (const offset of offsets) if (!hasItsRecords(offset) || offset > end) this.#store.removeBase(shard, offset)
      const usable = offsets.filter((offset) => hasItsRecords(offset) && offset < end)
      const bases = usable.map((offset) => ({ offset, takenMs: this.#store.baseTakenMs(shard, offset) }))
      this.#bases.push(bases)

      const isUnshared = end < Infinity
      if (isUnshared && hasItsRecords(end)) await this.#storeBase(shard, emptyBase(end), nowMs)
      else if (isUnshared || bases.length === 0) await this.#takeNewBase(shard, nowMs)
    }
    this.#logBytesAtBases = log.bytes
  }

  async #takeNewBases(takenMs: number): Promise<void> {
    for (let shard = 0; shard < this.#shards; shard++) await this.#takeNewBase(shard, takenMs)
    this.#logBytesAtBases = this.#deps.log.bytes
  }

  async #takeNewBase(shard: number, takenMs: number): Promise<void> {
    const base = await this.#deps.announced(shard)
    // From now on, the log is retained from this base, even if a snapshot of the head no longer needs it.
    if (this.#bases[shard]!.length === 0) await this.#deps.log.keepFrom(shard, base.offset + 1)
    if (this.#bases[shard]!.at(-1)?.offset === base.offset) return
    await this.#storeBase(shard, base, takenMs)
  }

  /** The shard's number for log messages. */
  #displayedShard(shard: number): number {
    return this.#deps.log.shardShown ?? shard
  }

  async #storeBase(shard: number, base: Base, takenMs: number): Promise<void> {
    const info = { offset: base.offset, takenMs }
    try {
      await this.#store.writeBase(shard, base, takenMs)
      this.#bases[shard]!.push(info)
    } catch (thrown) {
      this.#deps.logger.error(
        { shard: this.#displayedShard(shard), err: messageOf(thrown) },
        'cannot write down what remote write needs to go on after a crash',
      )
      this.#bases[shard]!.push({ ...info, unwritten: base })
    }
  }

  async #retryUnwrittenBases(shard: number, bases: BaseInfo[]): Promise<void> {
    for (const [i, { unwritten, offset, takenMs }] of bases.entries()) {
      if (unwritten === undefined) continue
      try {
        await this.#store.writeBase(shard, unwritten, takenMs)
      } catch {
        return // the first failure was logged
      }
      bases[i] = { offset, takenMs }
    }
  }

  #startEndpoint(
    key: string,
    section: Section,
    identity: Identity,
    positions: EndpointPositions,
    client: HttpClient,
  ): Running {
    const { log, decisions, isHeld, clock, logger, userAgent } = this.#deps
    const { options, externalLabels } = identity
    const { url } = section
    const name = options.name || generatedName(key)
    const isVersion2 = options.protobufMessage !== 'prometheus.WriteRequest'
    const metrics = new EndpointMetrics(this.#metrics, name, url, isVersion2)
    const rules = compileRelabel(options.writeRelabelRules)
    const relabel = (labels: Labels): Labels | null => rules.apply(mergeLabels(externalLabels, labels))
    const endpointLogger = logger.child({ remote_name: name, url })
    let running: Running | null = null
    const onSend = (): void | Promise<boolean> =>
      running === null ? undefined : this.#store.note(key, progressOf(running))

    // Version 2 sends metadata with each series, and version 1 in separate requests.
    const everyMs = options.metadata.sendIntervalMs
    // The stateless modes cannot work without metadata, so they override `metadata_config.send`.
    const wantsMetadata = options.metadata.send || options.mode !== 'none'
    const seriesMetadata =
      isVersion2 && wantsMetadata ? new SeriesMetadata({ metadata: this.#deps.metadata, clock, everyMs }) : undefined
    const otherShards = this.#deps.otherShards?.bind(null, key, section)

    const settings = shardingSettings(options, externalLabels)
    const start = (wantedPositions: EndpointPositions): Endpoint => {
      const { bases, from } = this.#findStart(forShardingSettings(wantedPositions, settings), endpointLogger)
      return new Endpoint({
        options,
        relabel,
        shardingSettings: settings,
        log,
        decisions,
        shards: this.#shards,
        bases,
        positions: from,
        client,
        clock,
        logger: endpointLogger,
        metrics,
        userAgent,
        retriesDenied: this.#deps.retriesDenied,
        metadata: seriesMetadata,
        typeAndUnitLabels: this.#deps.typeAndUnitLabels ?? false,
        otherShards,
        isHeld: isHeld?.bind(null, key),
        onSend,
      })
    }
    const metadata =
      options.metadata.send && !isVersion2
        ? new MetadataSender({
            options,
            client,
            clock,
            userAgent,
            logger: endpointLogger,
            metrics,
            metadata: this.#deps.metadata,
          })
        : null
    running = { key, section, identity, start, client, metadata, metrics, endpoint: start(positions) }
    return running
  }

  /**
   * Finds the last base before the positions in each shard. If there is none, the endpoint skips ahead to the oldest
   * readable base.
   */
  #findStart(positions: EndpointPositions, logger: Logger): Readonly<{ bases: Base[]; from: EndpointPositions }> {
    const from = {
      ...positions,
      done: positions.done.map((row) => row.slice()),
      sending: positions.sending.map((row) => row.slice()),
    }
    const bases = this.#bases.map((infos, shard) => {
      const firstNeeded = lowestOffset(positions.done, shard)
      if (this.#deps.log.isRebuilt?.(firstNeeded) === true) {
        // The records were lost, and are rebuilt from the storage. They may differ from those that were sent, so no
        // request can be repeated unchanged, and no entry can be skipped.
        for (const row of [...from.done, ...from.sending]) moveToRecord(row, shard, firstNeeded)
        return emptyBase(firstNeeded - 1)
      }

      const load = ({ offset, unwritten }: BaseInfo): Base | null => unwritten ?? this.#store.readBase(shard, offset)
      for (const info of infos.filter(({ offset }) => offset < firstNeeded).toReversed()) {
        const base = load(info)
        if (base !== null) return base
      }

      for (const info of infos.filter(({ offset }) => offset >= firstNeeded)) {
        const base = load(info)
        if (base === null) continue
        logger.error(
          { shard: this.#displayedShard(shard), from: firstNeeded, until: info.offset },
          'samples that were not sent are given up: the log is not kept any longer',
        )
        this.#metrics.countDroppedBacklog('lost')
        skipTo(from, shard, info.offset + 1)
        return base
      }
      return emptyBase(firstNeeded - 1)
    })
    return { bases, from }
  }

  #scheduleSave(): void {
    this.#timer?.cancel()
    this.#timer = this.#deps.clock.after(saveEveryMs, () => {
      void this.#changes
        .run(() => (this.#timer === null ? Promise.resolve() : this.#saveAndTrim()))
        .finally(() => {
          if (this.#timer !== null) this.#scheduleSave()
        })
    })
  }

  /** Never rejects. */
  async #saveAndTrim({ isEnding = false } = {}): Promise<void> {
    try {
      await this.#save(isEnding)
      if (!isEnding) await this.#trimLog()
    } catch (thrown) {
      this.#deps.logger.error(
        { err: messageOf(thrown) },
        'cannot write down how far remote write has come: it is tried again',
      )
    }
  }

  async #save(isEnding: boolean): Promise<void> {
    for (const { metrics } of this.#running) metrics.showSegment(this.#deps.log.segment)
    const positions = new Map(this.#running.map((running) => [running.key, progressOf(running)]))
    this.#savedPositions = await this.#store.write(positions, isEnding)
  }

  /** Adds new bases, drops samples beyond the limits, and releases unnecessary parts of the log. */
  async #trimLog(): Promise<void> {
    const { log, clock } = this.#deps
    const { bytesMax, bytesMin = 0, ageMsMax, newBaseBytes, newBaseAgeMs = Infinity } = this.#bounds
    const isFull = log.isFull === true
    const isOld = (takenMs: number): boolean => clock.nowMs() - takenMs > (isFull ? fullAgeMsMax : ageMsMax)
    const needsNewBase = (bases: readonly BaseInfo[]): boolean => {
      const { takenMs } = bases.at(-1)!
      if (isFull && isOld(takenMs)) return true
      return bases.length < backlogBases && clock.nowMs() - takenMs > newBaseAgeMs
    }
    const hasGrown = log.bytes - this.#logBytesAtBases >= newBaseBytes
    if (hasGrown || this.#bases.some(needsNewBase)) await this.#takeNewBases(clock.nowMs())

    const isTooLarge = log.bytes > bytesMax
    // While head snapshots still need records that remote write has released, dropping more would free no file
    const isHeldBySnapshots =
      log.isShared !== true && this.#bases.some(([oldest], shard) => log.first(shard) <= oldest!.offset)
    const mustShrink = isTooLarge && !isHeldBySnapshots
    // By shard, the offset of the second base, if the records up to it must be given up
    const expired = new Map<number, number>()
    for (const [shard, [, second]] of this.#bases.entries()) {
      if (second === undefined) continue
      if (mustShrink || (log.bytes >= bytesMin && isOld(second.takenMs))) expired.set(shard, second.offset)
    }
    if (expired.size > 0) await this.#dropUnsent(expired, 'the log has grown too large or too old')

    for (const [shard, bases] of this.#bases.entries()) {
      const firstNeeded = smallest(Array.from(this.#savedPositions.values(), ({ done }) => lowestOffset(done, shard)))
      await this.#retryUnwrittenBases(shard, bases)
      // A base replaces its predecessor only once it is on disk, where it survives a crash, unless the log is too
      // large.
      const replacesPredecessor = ({ offset, unwritten }: BaseInfo): boolean =>
        offset < firstNeeded && (unwritten === undefined || isTooLarge)
      while (bases.length > 1 && replacesPredecessor(bases[1]!)) this.#store.removeBase(shard, bases.shift()!.offset)
      await this.#release(shard)
    }
    this.#logBytesAtBases = Math.min(this.#logBytesAtBases, log.bytes)
  }

  /** Releases the log before a shard's oldest base. */
  async #release(shard: number): Promise<void> {
    const { log } = this.#deps
    const bytesBefore = log.bytes
    await log.keepFrom(shard, this.#bases[shard]![0]!.offset + 1)
    // Subtract the released bytes, so that the growth since the newest bases still counts. Otherwise a log at its size
    // limit would get no further bases
    const releasedBytes = Math.max(0, bytesBefore - log.bytes)
    this.#logBytesAtBases = Math.max(0, this.#logBytesAtBases - releasedBytes)
  }

  /** Makes all endpoints skip their unsent records up to an offset of each given shard. */
  async #dropUnsent(lastOffsets: ReadonlyMap<number, number>, reason: string): Promise<void> {
    const { clock, logger } = this.#deps
    for (const running of this.#running) {
      const unsent = [...lastOffsets].filter(([shard, offset]) => running.endpoint.neededFrom(shard) <= offset)
      if (unsent.length === 0) continue

      const noFlushMs = 0
      await running.endpoint.stop(noFlushMs)
      const positions = running.endpoint.positions()
      for (const [shard, offset] of unsent) skipTo(positions, shard, offset + 1)
      logger.error(
        { shards: unsent.map(([shard]) => this.#displayedShard(shard)).join(), endpoint: redactUrl(running.key) },
        `samples that could not be sent are given up: ${reason}`,
      )
      this.#metrics.countDroppedBacklog('limit')
      this.#droppedMs = clock.monotonicMs()
      running.endpoint = running.start(positions)
    }
  }

  get isBehind(): boolean {
    return this.#bases.some((bases) => bases.length > 1)
  }

  get hasDroppedRecently(): boolean {
    return this.#deps.clock.monotonicMs() - this.#droppedMs < recentDropMs
  }

  baseBytes(): number {
    return this.#store.baseBytes?.() ?? 0
  }

  addBases(nowMs: number): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#timer !== null) await this.#takeNewBases(nowMs)
    })
  }

  droppableOffsets(untilMs: number): number[] {
    return this.#bases.map((bases) => {
      const base = bases.findLast(({ takenMs }) => takenMs <= untilMs) ?? bases[0]
      return base?.offset ?? 0
    })
  }

  dropOldest(untilMs: number): Promise<boolean> {
    return this.#changes.run(async () => {
      const oldestMs = smallest(this.#bases.flatMap((bases) => bases.slice(1).map(({ takenMs }) => takenMs)))
      if (this.#timer === null || oldestMs > untilMs) return false

      const offsets = this.droppableOffsets(oldestMs)
      await this.#dropUnsent(new Map(offsets.entries()), 'the size limit or the disk leaves no room for them')
      // This does not wait for the new positions to be saved, which a full disk would prevent. After a crash, endpoints
      // skip to the oldest base anyway.
      for (const [shard, bases] of this.#bases.entries()) {
        while (bases[0]!.offset < offsets[shard]!) this.#store.removeBase(shard, bases.shift()!.offset)
        await this.#release(shard)
      }
      return true
    })
  }

  /** Whether all samples in the log have been sent. */
  get isCaughtUp(): boolean {
    return this.#running.every(({ key }) => this.hasSentAllTo(key))
  }

  /** False if no endpoint with this key is running, as during a reload. */
  hasSentAllTo(key: string): boolean {
    const { log } = this.#deps
    const endpoint = this.#running.find((running) => running.key === key)?.endpoint
    return endpoint !== undefined && this.#bases.every((_, shard) => endpoint.neededFrom(shard) > log.end(shard))
  }

  /** Whether the receiver of a running endpoint has refused samples. */
  get hasRejected(): boolean {
    return this.#running.some(({ metrics }) => metrics.hasRejected)
  }

  /** Removes the metrics. To be called after `stop` if the program continues and other nodes send instead. */
  leave(): void {
    for (const { metrics } of this.#running) metrics.remove()
  }

  /**
   * Flushes the samples that were read, until a request fails or the deadline passes. The rest is sent after the next
   * start.
   */
  stop(deadlineMs = this.#deps.flushDeadlineMs): Promise<void> {
    return this.#changes.run(async () => {
      this.#timer?.cancel()
      this.#timer = null
      if (this.#running.length === 0) return
      await Promise.all(
        this.#running.map(async ({ endpoint, metadata }) => {
          await metadata?.stop()
          await endpoint.stop(deadlineMs)
        }),
      )
      await this.#saveAndTrim({ isEnding: true })
      this.#store.close()
      await Promise.all(this.#running.map(({ client }) => client.close()))
    })
  }
}

function progressOf({ endpoint, section }: Running): Progress {
  return { ...endpoint.positions(), section }
}

/** Six hexadecimal digits, as the `remote_name` of an endpoint without a name. */
function generatedName(key: string): string {
  const checksum = crc32c(utf8Bytes(key)).toString(16).padStart(8, '0')
  return checksum.slice(0, 6)
}

/** A base without any refs. */
function emptyBase(offset: number): Base {
  return { offset, publishers: [] }
}

/** Advances every position in the shard to at least `offset`. */
function skipTo({ done, sending }: EndpointPositions, shard: number, offset: number): void {
  for (const row of [...done, ...sending]) if (offsetIn(row, shard) < offset) moveToRecord(row, shard, offset)
}

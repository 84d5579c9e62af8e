// The storage of a node in a hive: all nodes share the log, this node has replicas of some shards,
// and answers the other nodes' queries for these.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { orderOthers } from '../../../cluster/replication/peers/admin-orders.ts'
import { Cancel, type Cancellation } from '../../base/cancel.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { MetricFamily } from '../../base/metrics.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Disk } from '../../ports/disk.ts'
import type { Http } from '../../ports/http.ts'
import type { Random } from '../../ports/random.ts'
import { owedUntilMs } from '../../../cluster/placement/later-logs.ts'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import type { Bus, LogRecord, SharedLog, VersionedValue } from '../../../cluster/ports.ts'
import {
  decodePeerMessage,
  encodeFailure,
  encodePeerMessage,
  peerPath,
  type AdminOrder,
  type PeerRequest,
  type PeerView,
} from '../../../protocols/bus/peer-message.ts'
import {
  accountingOf,
  allRead,
  decodeTable,
  firstShardsOf,
  logOf,
  recordFormats,
  shardHeadBytes,
  totalOf,
  type TableRow,
} from '../../../protocols/bus/cluster-table.ts'
import type { ReplicaStatus } from '../../../protocols/http/cluster-responses.ts'
import { RecordAcks } from '../../../cluster/replication/writing/record-acks.ts'
import { broughtTransferId, distributeBroughtBlocks } from '../../../cluster/replication/replicas/brought-blocks.ts'
import { ReplicaResponder } from '../../../cluster/replication/reading/replica-responder.ts'
import { ReplicaFetcher } from '../../../cluster/replication/replicas/replica-fetcher.ts'
import { DiskRoom } from '../../../cluster/replication/disk/disk-room.ts'
import { HintSender } from '../../../cluster/replication/spooling/hint-sender.ts'
import { releaseDepartedWriters } from '../../../cluster/replication/writing/departed-writers.ts'
import { logDataLoss } from '../../../cluster/replication/replicas/data-loss-logger.ts'
import { fencedExit } from '../../../cluster/replication/writing/fenced-exit.ts'
import { handOver } from '../../../cluster/replication/replicas/hand-over.ts'
import { HiveHolders } from '../../../cluster/replication/reading/hive-holders.ts'
import { HiveLog } from '../../../cluster/replication/writing/hive-log.ts'
import { LogChanges } from '../../../cluster/replication/replicas/log-changes.ts'
import { PeerResponder, type PeerResponderDependencies } from '../../../cluster/replication/peers/peer-responder.ts'
import { Peers } from '../../../cluster/replication/peers/peers.ts'
import { HiveRemoteWrite } from '../../../cluster/replication/sending/remote-write.ts'
import { ReceivedRecords } from '../../../cluster/replication/writing/received-records.ts'
import { RetentionHorizon } from '../../../cluster/replication/disk/retention-horizon.ts'
import { AutoSplit } from '../../../cluster/replication/splitting/auto-split.ts'
import { ShardSplitter } from '../../../cluster/replication/splitting/shard-splitter.ts'
import { SplitWriter } from '../../../cluster/replication/splitting/split-writer.ts'
import { nextToSplit } from '../../../cluster/placement/plan-splits.ts'
import { hiveShardsMax, modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import { Spool } from '../../../cluster/replication/spooling/spool.ts'
import { SpooledSeries } from '../../../cluster/replication/spooling/spooled-series.ts'
import { ShardReplicas } from '../../../cluster/replication/replicas/shard-replicas.ts'
import { trimLogs } from '../../../cluster/replication/writing/trimming.ts'
import { collectedBlocks, collectWindow, type BlockLists } from '../../../cluster/replication/bucket/window-collector.ts'
import type { FindOthers } from '../../../actors/membership/lost-table.ts'
import type { Fence } from '../../../actors/membership/member-machine.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { LogAppender } from '../../storage/main/appender.ts'
import { operations, type SeriesHolders } from '../../storage/shared/operations.ts'
import { publisherEpochs } from '../../storage/shared/publishers.ts'
import { foreignBlocksWorker } from '../../storage/shared/worker-protocol.ts'
import { newestSnapshotOffset, shardDirectory } from '../../storage/shared/shard-files.ts'
import type { ReplicaPosition } from '../../storage/main/other-replicas.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import type { HivePart, RemoteWriteOfHive } from '../storage/hive-part.ts'
import { busyPollMs, heartbeatDueMs, viewDeadlineMs } from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../model/ids.ts'
import { ReplicaRepair } from '../../../cluster/replication/repair/replica-repair.ts'
import { LossReports } from '../../../cluster/replication/repair/loss-reports.ts'
import type { GossipHive } from '../../../cluster/gossip/hive-peer.ts'
import { secretRefusal, servePeer } from './peer-route.ts'
import { BlockOrigins } from '../../../cluster/replication/repair/block-origins.ts'
import { placeSealed } from '../../../cluster/replication/replicas/sealed-blocks.ts'
import { repeatLostDeletions, type LostDeletionsDependencies } from '../../../cluster/replication/replicas/lost-deletions.ts'
import { originOf } from '../storage/origin.ts'

export type MemberStorageDependencies = Readonly<{
  bus: Bus
  log: SharedLog
  /** The shared progress of remote write in a shard. */
  sent: (shard: ShardId) => VersionedValue
  membership: Membership
  disk: Disk
  clock: Clock
  random: Random
  /** See LogChanges. */
  nextLog?: (offset: Offset, chance: number) => Offset
  http: Http
  logger: Logger
  dataDirectory: string
  /** Whether this node asks for more shards when the hive has outgrown them. */
  autoSplit?: boolean
}>

const copyBytesPerSecond = 50_000_000
/** The limit for records that wait on disk for the NATS servers. */
const spoolBytesMax = 16 * 2 ** 30

/** Whether this node is the only one with a shard. The founder of a hive has all shards, even if they are empty. */
function isAlone({ ready }: TableRow, node: NodeId): boolean {
  return ready.length === 1 && ready[0] === node
}

export class MemberStorage implements HivePart {
  readonly id: string
  readonly held: readonly ShardId[]
  readonly horizon: RetentionHorizon
  readonly #fenced = Promise.withResolvers<Fence>()
  /** Resolves if this process is fenced, once its samples are safe and it should exit. */
  readonly fenced = this.#fenced.promise
  readonly #deps: MemberStorageDependencies
  readonly #log: HiveLog
  readonly #acks: RecordAcks
  readonly #peers: Peers
  readonly #origins: BlockOrigins
  #replicas: ShardReplicas | null = null
  #spool: Spool | null = null
  #hints: HintSender | null = null
  readonly #changes: LogChanges
  #workers: StorageWorkers | null = null
  /** For each replica at the start, the offset of its snapshot; and whether the last run ended cleanly, with snapshots of all replicas. */
  readonly #found: ReadonlyMap<number, number>
  #hasEnded = true
  #received: ReceivedRecords | null = null
  /** Replicas that were too old at the start. */
  readonly #outdated = new Set<number>()
  #respondToGossip: Parameters<GossipHive['serve']>[0] | null = null
  #responder: PeerResponder | null = null
  /** Null until the storage is open. */
  repair: ReplicaRepair | null = null
  #lossReports: LossReports | null = null
  #fetcher: ReplicaFetcher | null = null
  #splitter: ShardSplitter | null = null
  #autoSplit: AutoSplit | null = null
  /** Functions that stop the tasks in the background. */
  #tasks: readonly (() => void)[] = []
  #remoteWrite: HiveRemoteWrite | null = null
  readonly #opened = Promise.withResolvers<LostDeletionsDependencies>()
  #isStopped = false
  readonly #split = Promise.withResolvers<void>()
  readonly whenSplit = this.#split.promise
  /** Executes this node's part of an order. */
  obey: (order: AdminOrder) => Promise<unknown> = () => Promise.reject(new PromhiveError('UNAVAILABLE', 'this node is starting'))
  /** Responds to the Pushgateway of another node. The default is for a node that runs none. */
  pushgateway: PeerResponderDependencies['pushgateway'] = async () => ({ groups: null })
  readonly requestPeer: Peers['request'] = (...request) => this.#peers.request(...request)

  constructor(deps: MemberStorageDependencies) {
    this.#deps = deps
    const { membership, disk, dataDirectory } = deps
    this.id = membership.table.hive
    this.#origins = new BlockOrigins({ ...deps, hive: this.id })
    this.horizon = new RetentionHorizon(deps.bus, deps.clock)
    this.#log = new HiveLog(deps.log, deps.clock)
    this.#acks = new RecordAcks(deps.bus, membership, deps.clock, this.#log)
    this.#peers = new Peers(deps.http, membership, deps.clock)
    this.#changes = new LogChanges({
      ...deps,
      request: this.requestPeer,
      renew: (shard) => this.#renew(shard),
      save: (shard) => this.#workers?.requestOwner(shard, operations.save, { shard }) ?? Promise.resolve(false),
      begins: (...log) => this.#begins(...log),
      parentOf: (child) => this.#replicas?.parentOf(child) ?? 'waiting',
      joined: () => this.#replicas?.joined(),
      discardedTo: (shard) => this.#log.discardedTo(shard),
      ackedTo: (shard) => this.#log.ackedTo(shard),
      newestMs: async (shard) => (await this.#workers?.requestOwner(shard, operations.since, { shard, offset: 0 }))?.toMs ?? -Infinity,
      isTorn: (...replica) => this.#isTorn(...replica),
    })
    this.#useLogs()
    // a replica that is no longer in the table may have samples that others lack
    const { rows } = membership.table
    // the replica of a child has files from its start, and is created before its row
    const isFirstOwner = (shard: ShardId): boolean => shard < this.firstShards && isAlone(rows[shard]!, membership.number)
    this.held = Array.from({ length: Math.max(rows.length, hiveShardsMax) }, (_, shard) => shard).filter(
      (shard) => isFirstOwner(shard) || disk.exists(shardDirectory(dataDirectory, shard)),
    )
    this.#found = new Map(this.held.map((shard) => [shard, newestSnapshotOffset(disk, dataDirectory, shard)]))
  }

  prepareBlocks: HivePart['prepareBlocks'] = (previous) => {
    this.#origins.prepare(previous)
    placeSealed(this.#deps.disk, this.#deps.dataDirectory, this.#deps.membership.number)
  }

  get shards(): number {
    return this.#deps.membership.table.rows.length
  }

  get firstShards(): number {
    return firstShardsOf(this.#deps.membership.table)
  }

  /** Remote write needs a base at the start of a new shard's log, so such a replica waits until this node has started. */
  async #begins(shard: ShardId, first: Offset): Promise<void> {
    const { membership, clock, logger } = this.#deps
    if (membership.table.rows[shard]!.logs?.at(-1)?.splitMs !== undefined) while (this.#remoteWrite === null) await clock.sleep(busyPollMs)
    else
      this.#opened.promise
        .then((opened) => repeatLostDeletions(opened, shard, () => !this.#isStopped))
        .catch((thrown: unknown) => logger.warn({ shard, err: String(thrown) }, 'Cannot look for deletions that were lost with a log'))
    await this.#remoteWrite?.begins(shard, first)
  }

  #isTorn(shard: ShardId, offset: Offset): boolean {
    return !this.#hasEnded && this.#received?.isNew !== false && offset <= (this.#found.get(shard) ?? -1)
  }

  #useLogs(): void {
    const { rows, split } = this.#deps.membership.table
    rows.forEach((row, shard) => this.#log.use(shard, logOf(row)))
    if (split !== undefined) this.#split.resolve()
  }

  #renew(shard: ShardId): void {
    if (this.#replicas === null) this.#outdated.add(shard)
    else this.#replicas.renew(shard)
  }

  get recordBytesMax(): number {
    return this.#deps.log.recordBytesMax
  }

  async openLog(): Promise<HiveLog> {
    const { log, disk, dataDirectory, logger, membership, clock } = this.#deps
    const results = await Promise.allSettled(
      this.#deps.membership.table.rows.map(async (_, shard) => {
        await this.#log.refresh(shard)
        const row = membership.table.rows[shard]!
        if (membership.isPartitioned || !isAlone(row, membership.number) || row.logs !== undefined || (await log.isThere(shard))) return
        // if this node founds a hive with existing data, the logs continue after its snapshots
        await log.restart(shard, newestSnapshotOffset(disk, dataDirectory, shard) + 1)
      }),
    )
    const spoolLog = await openEmbeddedLog({ disk, directory: `${dataDirectory}/promhive/kept` })
    const series = new SpooledSeries(await openEmbeddedLog({ disk, directory: `${dataDirectory}/promhive/announced` }))
    await series.load(
      [...membership.table.rows.keys()].filter((shard) => spoolLog.first(shard) <= spoolLog.end(shard)),
      logger,
    )
    this.#received = new ReceivedRecords({ disk, directory: `${dataDirectory}/promhive/received`, clock, logger })
    this.#spool = new Spool({
      log: spoolLog,
      bytes: () => spoolLog.size().bytes,
      bytesMax: spoolBytesMax,
      shards: membership.table.rows.length,
      send: (shard, record, id) => this.#log.send(shard, record, id),
      show: (shard) => this.#hints?.send(shard) ?? Promise.resolve(),
      clock,
      logger,
    })
    this.#log.keepIn(this.#spool, this.#received, series, logger)
    const failed = results.find((result) => result.status === 'rejected')
    if (failed !== undefined)
      logger.warn({ err: String(failed.reason) }, 'The logs of the hive are unavailable: queries see the samples on this node')
    return this.#log
  }

  publisher(newest: number, hasEnded: boolean): number {
    const { membership } = this.#deps
    return membership.number * publisherEpochs + membership.incarnate(newest, hasEnded)
  }

  applied(shard: ShardId, offset: Offset, refusals: Uint32Array | null, publisher: number, ofReplica: number): void {
    if (!this.isListed(shard)) return
    const modulus = Math.max(ofReplica, modulusOf(shard, this.shards))
    const isOwn = Math.floor(publisher / publisherEpochs) === this.#deps.membership.number
    // If this node failed now, only NATS might have the record, so it is written to disk before it is acknowledged.
    const written = this.#acks.acknowledges(shard) && this.#mayBeOnlyReplica(shard, isOwn) ? this.#received!.writeSoon() : undefined
    this.#acks.applied(shard, offset, refusals, publisher, modulus > this.firstShards ? modulus : 1, written)
  }

  /**
   * Whether the other nodes with a shard may lack a record. If this node wrote the record (`isOwn`), nothing shows that NATS delivers
   * it to other nodes, so a single missing heartbeat is enough to assume that these may lack it.
   */
  #mayBeOnlyReplica(shard: ShardId, isOwn: boolean): boolean {
    const { membership } = this.#deps
    const { ready } = membership.table.rows[shard]!
    const hasIt = (node: NodeId): boolean =>
      node !== membership.number && (isOwn ? membership.sinceHeartbeatMs(node) < heartbeatDueMs : membership.isAlive(node))
    return (isOwn || ready.length > 1) && !ready.some(hasIt)
  }

  isLeader(shard: ShardId): boolean {
    const { membership } = this.#deps
    return membership.table.rows[shard]!.ready[0] === membership.number
  }

  serves(shard: ShardId): boolean {
    const { membership } = this.#deps
    return membership.table.rows[shard]?.ready.includes(membership.number) === true || this.isPartial(shard)
  }

  isPartial(shard: ShardId): boolean {
    const { membership } = this.#deps
    return membership.table.rows[shard]?.partial?.includes(membership.number) === true
  }

  isCopiedAnew(shard: ShardId): boolean {
    const { membership, logger } = this.#deps
    if (membership.table.rows[shard]!.ready.every((node) => node === membership.number)) return false
    logger.warn({ shard }, 'The log no longer contains the records that the replica of a shard lacks: the replica is replaced')
    this.#renew(shard)
    return true
  }

  async *received(shard: ShardId, from: Offset): AsyncGenerator<LogRecord, void, undefined> {
    try {
      yield* this.#received!.read(shard, from)
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      this.#deps.logger.error({ shard, from, err: thrown.message }, 'Stored records for a replica of a shard cannot be read completely')
    }
  }

  saved(shard: ShardId, offset: Offset): void {
    this.#received!.saved(shard, offset)
  }

  mayWait(shard: ShardId): boolean {
    return this.#replicas !== null && !this.#acks.acknowledges(shard)
  }

  isInUse(shard: ShardId, log: Offset): boolean {
    return this.isListed(shard) && logOf(this.#deps.membership.table.rows[shard]!) === log
  }

  isListed(shard: ShardId): boolean {
    return shard < this.shards
  }

  isMoving(shard: ShardId): boolean {
    return this.#replicas?.isMoving(shard) ?? false
  }

  cannotSplit(shard: ShardId): void {
    void this.#splitter?.stepDown(shard)
  }

  hasSplit(): void {
    this.#replicas?.joined()
  }

  async beforeUnacked(shard: ShardId): Promise<void> {
    if (nextToSplit(this.#deps.membership.table) === shard) await this.#log.spoolBeforeSplit(shard)
  }

  continueLog(shard: ShardId, replica: ReplicaPosition, isOver: () => boolean): Promise<ReplicaPosition | null> {
    return this.#changes.continueLog(shard, replica, isOver)
  }

  /** Called if NATS has no table: asks the other members whether they have contact with the hive on other NATS servers. */
  async #findOthers(): ReturnType<FindOthers> {
    const { membership } = this.#deps
    const { nodes, revision } = membership.table
    const others = nodes.filter(({ number, state }) => state !== 'left' && number !== membership.number)
    const views = await Promise.allSettled(
      others.map(
        async ({ number }) => (await this.#peers.request(number, { kind: 'look', shards: [], revision }, viewDeadlineMs)) as PeerView,
      ),
    )
    const found = views.flatMap((view) => (view.status === 'fulfilled' ? [view.value] : []))
    for (const { table } of found) if (table !== null) membership.learn(decodeTable(table))
    return {
      hearing: found.filter(({ isCutOff }) => !isCutOff).length,
      unresponsive: others.flatMap(({ number }, i) => (views[i]!.status === 'rejected' ? [number] : [])),
      groups: found.flatMap(({ here }) => (here === undefined ? [] : [here])),
    }
  }

  opened(workers: StorageWorkers, appender: LogAppender, hasEnded: boolean, limitBytes: () => number): SeriesHolders {
    const { clock, membership } = this.#deps
    this.#hasEnded = hasEnded
    this.#workers = workers
    this.#log.announceBy(appender)
    this.#useLogs()
    const writer = new SplitWriter({ membership, appender, hiveLog: this.#log })
    this.#acks.onAck(writer.onAck)
    membership.onChange(() => {
      writer.followTable()
      this.#useLogs()
    })
    const peers = this.#peers
    const mergeTombstones = async (ulid: string, from: string): Promise<void> =>
      void (await workers.request(foreignBlocksWorker, operations.mergeTombstones, { ulid, from }))
    const fetcher = new ReplicaFetcher({
      ...this.#deps,
      peers,
      hive: this.id,
      bytesPerSecond: copyBytesPerSecond,
      mergeTombstones,
      importsBlocks: () => this.importsBlocks,
    })
    this.#fetcher = fetcher
    const diskRoom = new DiskRoom({ ...this.#deps, workers, limitBytes })
    const replicas = new ShardReplicas({
      ...this.#deps,
      diskRoom,
      workers,
      hiveLog: this.#log,
      fetcher,
      peers,
      isTorn: (...replica) => this.#isTorn(...replica),
      handOver: (...given) => handOver({ workers, holders, appender, clock }, ...given),
    })
    this.#replicas = replicas
    const own = new ReplicaResponder({ ...this.#deps, replicas, workers, hiveLog: this.#log, hasCrashed: !hasEnded })
    const holders: SeriesHolders = new HiveHolders({ membership, own, peers, clock })
    membership.findOthersBy?.(() => this.#findOthers())
    // a node that becomes the leader of a shard acknowledges records for which writers are still waiting
    membership.onChange(() => workers.sendDeferred(membership.table.rows.flatMap((_, shard) => (this.mayWait(shard) ? [] : [shard]))))
    this.#hints = new HintSender({ spool: this.#spool!, workers, peers, membership, clock })
    for (const shard of this.#outdated) replicas.renew(shard)
    const baseOf: PeerResponderDependencies['baseOf'] = (shard, before) => this.#remoteWrite?.baseOf(shard, before) ?? null
    const onPlaced = async (): Promise<void> => void (await workers.requestAll(operations.maintain, null))
    const sentOf: PeerResponderDependencies['sentOf'] = (shard) => this.#remoteWrite?.sentOf(shard) ?? null
    const bring: PeerResponderDependencies['bring'] = async (files, from) => {
      await fetcher.bring(from, broughtTransferId, files)
      await onPlaced()
    }
    const obey: PeerResponderDependencies['obey'] = (order) => this.obey(order)
    const recordsSpooled = (): number => this.recordsSpooled
    const exchangeImports: PeerResponderDependencies['exchangeImports'] = (...given) => repair.imports.exchange(...given)
    const responder = new PeerResponder({
      ...this.#deps,
      workers,
      replicas,
      own,
      obey,
      pushgateway: (request) => this.pushgateway(request),
      recordsSpooled,
      baseOf,
      sentOf,
      bring,
      exchangeImports,
    })
    this.#responder = responder
    const repair = new ReplicaRepair({ ...this.#deps, workers, replicas, own, peers, fetcher, responder, limitBytes })
    this.repair = repair
    this.#lossReports = new LossReports(this.#deps, workers.losses, repair.imports, this.#origins)
    this.#tasks = [
      () => repair.stop(),
      this.#lossReports.stop,
      this.#origins.watch(clock, () => void onPlaced().catch(() => {})),
      () => diskRoom.stop(),
      logDataLoss(this.#deps),
      distributeBroughtBlocks({ ...this.#deps, peers, give: (...given) => responder.give(...given) }),
      trimLogs({ ...this.#deps, needed: (shard) => (workers.holds(shard) ? this.#log.needed(shard) : undefined) }),
      releaseDepartedWriters(this.#deps),
    ]
    this.#splitter = new ShardSplitter({ ...this.#deps, workers, replicas })
    const activeSeries = (shard: ShardId): Promise<number> => workers.requestOwner(shard, operations.activeSeries, { shard })
    if (this.#deps.autoSplit === true) this.#autoSplit = new AutoSplit({ ...this.#deps, activeSeries })
    this.#fenced.resolve(fencedExit({ ...this.#deps, appender, workers, hiveLog: this.#log, origin: () => originOf(this.#deps, workers) }))
    this.#opened.resolve({ workers, holders, appender, clock })
    return holders
  }

  remoteWrite(workers: StorageWorkers, deps: RemoteWriteOfHive): HiveRemoteWrite {
    const request: Peers['request'] = (...request) => this.#peers.request(...request)
    return (this.#remoteWrite = new HiveRemoteWrite({ ...this.#deps, ...deps, workers, hiveLog: this.#log, request }))
  }

  get importsBlocks(): boolean {
    return allRead(this.#deps.membership.table, recordFormats.repairs)
  }

  get recordsSpooled(): number {
    return this.#log.recordsSpooled
  }

  get isLogUnresponsive(): boolean {
    return this.#log.isUnanswered
  }

  metrics(): MetricFamily[] {
    return [
      {
        name: 'promhive_cluster_records_kept',
        help: 'Records that wait on this node’s disk because the NATS servers do not accept them.',
        kind: 'gauge',
        samples: [{ suffix: '', labels: [], value: this.recordsSpooled }],
      },
    ]
  }

  replicas(): readonly ReplicaStatus[] {
    return this.#replicas?.status() ?? []
  }

  /** See orderOthers. */
  order(order: AdminOrder, only?: string, own?: Promise<unknown>): Promise<Map<string, unknown>> {
    return orderOthers(order, only, this.#deps.membership, this.#peers, own)
  }

  /** Resolves when this node's in-sync replicas have applied all acknowledged records. Throws UNAVAILABLE. */
  async catchUp(): Promise<void> {
    const { table, number } = this.#deps.membership
    const shards = table.rows.flatMap(({ ready }, shard) => (ready.includes(number) ? [shard] : []))
    const about = { shards, total: totalOf(table), offsets: shards.map(() => 0), isLookedUp: true, isPatient: true }
    await this.#responder!.respond({ kind: 'ask', operation: operations.lacking.name, question: null, ...about }, new Cancel())
  }

  /** Writes blocks with all of the hive's samples in a window to a directory, for the bucket. See collectWindow. */
  collectWindow(window: Readonly<{ startMs: number; endMs: number }>, directory: string): Promise<string[]> {
    return collectWindow(window, directory, { ...this.#deps, peers: this.#peers, fetcher: this.#fetcher!, own: this.#responder! })
  }

  collectedBlocks(): Promise<BlockLists> {
    return collectedBlocks({ ...this.#deps, peers: this.#peers, own: this.#responder! })
  }

  /** For the embedded Alertmanager, which works while the storage is still opening. */
  get gossip(): GossipHive {
    return { membership: this.#deps.membership, request: this.requestPeer, serve: (handler) => void (this.#respondToGossip = handler) }
  }

  /** The path and handler for requests of other nodes. */
  endpoint(routePrefix: string): Readonly<{ path: string; serve: (request: IncomingMessage, response: ServerResponse) => void }> {
    return {
      path: routePrefix.replace(/\/$/, '') + peerPath,
      serve: (request, response) => void servePeer(this, this.#deps.membership.table.secret, request, response),
    }
  }

  /** Answers another node, which must send the hive's secret. */
  async respond(secret: string, body: Uint8Array, gone: Cancellation): Promise<Readonly<{ status: number; body: Uint8Array }>> {
    try {
      const refusal = secretRefusal(secret, this.#deps.membership.table.secret)
      if (refusal !== null) return refusal
      const { fence } = this.#deps.membership
      if (fence !== null) throw new PromhiveError('UNAVAILABLE', fence.why)
      const request = decodePeerMessage(body) as PeerRequest
      const response = request.kind === 'gossip' ? this.#respondToGossip?.(request) : this.#responder?.respond(request, gone)
      if (response === undefined) throw new PromhiveError('UNAVAILABLE', 'this node is starting')
      return { status: 200, body: encodePeerMessage(await response) }
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError))
        this.#deps.logger.error({ err: thrown instanceof Error ? thrown.stack : String(thrown) }, 'BUG: a question of another node failed')
      return { status: 500, body: encodeFailure(thrown) }
    }
  }

  refusal(isScrape: boolean): string | null {
    const { clocks, isAdmitted } = this.#deps.membership
    return isScrape || isAdmitted ? clocks.problem : 'this node has joined the hive, and no member knows of it yet'
  }

  get isClockDoubted(): boolean {
    return this.#deps.membership.clocks.isDoubted
  }

  accounting: HivePart['accounting'] = () => accountingOf(this.#deps.membership.table)

  shardHeadBytes(shard: ShardId): number | null {
    return shardHeadBytes(this.#deps.membership.table, shard)
  }

  announceAgain(shard: ShardId): void {
    this.#log.announceAgain(shard)
  }

  /** Descriptions of what this node still has to do for its replicas; empty if there is nothing. */
  unsettled(): string[] {
    const { table } = this.#deps.membership
    const { rows } = table
    const owed = rows.filter((_, shard) => this.isLeader(shard) && owedUntilMs(this.#deps.membership, shard) > -Infinity).length
    const isLost = (shard: ShardId): boolean => this.#workers?.isFollowing(shard) === false && this.#replicas?.isSplitting(shard) !== true
    const lost = rows.filter((_, shard) => isLost(shard)).length
    const outdated = this.#replicas?.outdated ?? 0
    return [
      ...(this.#lossReports?.texts() ?? []),
      ...(this.#splitter?.progress() ?? []),
      ...(lost === 0 ? [] : [`the NATS servers lack the logs of ${lost} shards, and new ones are begun`]),
      ...(owed === 0 ? [] : [`${owed} shards lack samples that other nodes may have, and wait for them`]),
      ...(outdated === 0 ? [] : [`${outdated} copies of this node give the new logs what only they have`]),
      ...(this.recordsSpooled === 0 ? [] : [`${this.recordsSpooled} records wait on this node’s disk for the NATS servers`]),
    ]
  }

  resendsFrom(shard: ShardId): number {
    return this.#log.resendsFrom(shard)
  }

  stop(): void {
    this.#isStopped = true
    this.#changes.stop()
    this.#replicas?.stop()
    this.#hints?.stop()
    this.#responder?.stop()
    this.#splitter?.stop()
    this.#autoSplit?.stop()
    for (const stop of this.#tasks) stop()
    this.#acks.stop()
    this.horizon.stop()
    void this.#peers.close()
  }
}

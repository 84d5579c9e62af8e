// The storage of a node in a hive: all nodes share the log, this node has replicas of some shards, and answers the
// other nodes' queries for these. This class is the facade for the rest of the server; member-parts.ts does the work.
// The storage calls `openLog`, recovers its replicas, and then calls `opened`, which starts those parts.
//
// A node keeps two kinds of records on disk: its own that NATS has not accepted (the spool), and those that its
// replicas have received from NATS, in case NATS loses them.
//
// HivePart (../storage/hive-part.ts) says when the storage calls each method.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { orderOthers } from '../../replication/peers/admin-orders.ts'
import { Cancel, type Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { MetricFamily } from '../../core/base/metrics.ts'
import { peerPath, type AdminOrder } from '../../../protocols/bus/peer-message.ts'
import {
  withDenseFormat,
  firstShardsOf,
  logStartOf,
  shardHeadBytes,
  totalOf,
} from '../../../protocols/bus/cluster-table.ts'
import { allSupport } from '../../../protocols/bus/protocol.ts'
import type { ReplicaStatus } from '../../../protocols/http/cluster-responses.ts'
import { HiveDeltaForwarder } from '../../replication/forwarding/delta-forwarder.ts'
import { HiveForwarder } from '../../replication/forwarding/hive-forwarder.ts'
import { RecordAcks } from '../../replication/writing/record-acks.ts'
import type { HiveLog } from '../../replication/writing/hive-log.ts'
import { LogStatus } from '../../replication/writing/log-status.ts'
import { SlowServers } from '../../replication/writing/slow-servers.ts'
import type { PeerResponderDependencies } from '../../replication/peers/peer-responder.ts'
import { Peers } from '../../replication/peers/peers.ts'
import { HiveRemoteWrite } from '../../replication/sending/remote-write.ts'
import { TableRuleAgreement } from '../../replication/disk/rule-agreement.ts'
import { RetentionHorizon } from '../../replication/disk/retention-horizon.ts'
import { SplitWriter } from '../../replication/splitting/split-writer.ts'
import { nextToSplit } from '../../../cluster/placement/plan-splits.ts'
import type { PeerResponse } from '../../../protocols/bus/peer-responses.ts'
import { operationRequest } from '../../replication/peers/operation-request.ts'
import { collectedBlocks, collectWindow, type BlockLists } from '../../replication/bucket/window-collector.ts'
import { UnstoredPeers } from '../../replication/reading/unstored-peers.ts'
import type { SelectOnNode } from '../../storage/unstored/queryable.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import { operations, type SeriesHolders } from '../../storage/shards/shared/operations.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import type { HivePart, RemoteWriteOfHive } from '../storage/hive-part.ts'
import type { GossipRequest, GossipResponse } from '../../../protocols/bus/peer-message.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { GossipHive } from '../../../cluster/shared-state/hive-peer.ts'
import { Rejoin } from '../../../cluster/shared-state/rejoin.ts'
import { respondToPeer, servePeer } from './peer-route.ts'
import { BlockOrigins } from '../../replication/repair/block-origins.ts'
import { placeSealed } from '../../storage/data-directory/sealed-blocks.ts'
import { openMemberLog, type LocalRecords } from './member-log.ts'
import { startMemberParts, type MemberParts, type MemberStorageDependencies } from './member-parts.ts'
import { ReplicaRecovery } from '../../replication/replicas/replica-recovery.ts'
import { shardsToOpen } from '../../replication/replicas/stored-replicas.ts'
import { logMetrics, slowServerWarnings } from '../../replication/status/log-reports.ts'
import { acknowledge } from '../../replication/writing/applied-records.ts'

/** The kinds of requests that exchange the state of embedded Alertmanagers ('gossip'), of rules and of incidents. */
type GossipKind = 'gossip' | 'rules' | 'incidents'
/** `obey` executes this node's part of an admin order. `pushgateway` responds to the Pushgateway of another node. */
type PeerHandlers = Pick<PeerResponderDependencies, 'obey' | 'pushgateway'>

/** Every replica has reached this offset, which lies before any record. */
const noOffset: Offset = 0

export class MemberStorage implements HivePart {
  /** The id of the hive. */
  readonly id: string
  /** The shards whose replicas the storage opens at the start. */
  readonly held: readonly ShardId[]
  /** The time up to which all nodes delete blocks, for retention by size. */
  readonly horizon: RetentionHorizon
  /** Lets the nodes agree on their retention rules, through the table. */
  readonly retentionRules: TableRuleAgreement
  /** Makes this node's replicas follow their logs, and handles those that cannot. */
  readonly recovery: ReplicaRecovery
  /** Null unless `forwardsWrites` is set. */
  readonly forwarder: HiveForwarder | null
  /** Null unless `forwardsDeltas` is set. */
  readonly deltaForwarder: HiveDeltaForwarder | null
  readonly #partsStarted = Promise.withResolvers<MemberParts>()
  /** Resolves if this process may no longer act as a member, once its samples are safe and it should exit. */
  readonly fenced = this.#partsStarted.promise.then(({ fenced }) => fenced)
  readonly #deps: MemberStorageDependencies
  readonly #logStatus: LogStatus
  readonly #slowServers: SlowServers
  /** Sends and receives acks, which tell a writer that its record was applied. */
  readonly #acks: RecordAcks
  readonly #peers: Peers
  /** Notices when this node was cut off, so that it fetches the silences before it notifies again. */
  readonly #rejoin: Rejoin
  /** Tells this hive's blocks from those of another storage. */
  readonly #origins: BlockOrigins
  /** Null until the storage is open. */
  #parts: MemberParts | null = null
  #workers: StorageWorkers | null = null
  #appender: LogAppender | null = null
  #lastRunEndedCleanly = true
  /** The log with its spool, and the received records. Null until `openLog` has resolved. */
  #localRecords: LocalRecords | null = null
  readonly #gossipHandlers: Partial<Record<GossipKind, (request: GossipRequest) => Promise<GossipResponse>>> = {}
  #remoteWrite: HiveRemoteWrite | null = null
  /** The handlers of parts that start after the storage. The defaults apply until then, or if a part does not run. */
  #peerHandlers: PeerHandlers = {
    obey: () => Promise.reject(new PromhiveError('UNAVAILABLE', 'this node is starting')),
    pushgateway: async () => ({ groups: null }),
  }
  #selectUnstored: SelectOnNode | null = null
  readonly requestPeer: Peers['request'] = (...request) => this.#peers.request(...request)

  constructor(deps: MemberStorageDependencies) {
    this.#deps = deps
    const { membership } = deps
    this.id = membership.table.hive
    this.#origins = new BlockOrigins({ ...deps, hive: this.id })
    this.horizon = new RetentionHorizon(deps.bus, deps.clock)
    this.retentionRules = new TableRuleAgreement(membership)
    this.#slowServers = new SlowServers(deps)
    this.#logStatus = new LogStatus(deps.log, deps.clock, (shard, durationMs) =>
      this.#slowServers.note(shard, durationMs),
    )
    this.#acks = new RecordAcks(deps.bus, membership, deps.clock, this.#logStatus)
    this.#peers = new Peers(deps.http, membership, deps.clock, deps.passwords?.header)
    this.#rejoin = new Rejoin({ ...deps, requestUptime: (node) => this.#peers.requestUptime(node) })
    this.forwarder =
      deps.forwardsWrites === true
        ? new HiveForwarder({
            ...deps,
            request: this.requestPeer,
            lastOverloadMs: () => this.#appender?.lastOverloadMs ?? -Infinity,
          })
        : null
    this.deltaForwarder =
      deps.forwardsDeltas === true ? new HiveDeltaForwarder({ ...deps, request: this.requestPeer }) : null
    this.held = shardsToOpen(deps)
    this.recovery = new ReplicaRecovery({
      ...deps,
      held: this.held,
      logStatus: this.#logStatus,
      acks: this.#acks,
      request: this.requestPeer,
      records: () => this.#localRecords,
      workers: () => this.#workers,
      parts: () => this.#parts,
      remoteWrite: () => this.#remoteWrite,
      hasCrashed: () => !this.#lastRunEndedCleanly,
      onLogReplaced: (shard, first) =>
        void this.#partsStarted.promise.then((parts) => parts.onLogReplaced(shard, first)),
    })
    membership.attachStorage({ isLogUnresponsive: () => this.#logStatus.isUnresponsive })

    const { rows } = membership.table
    // Declares that these logs exist, so that a missing one counts as lost and is not silently created again
    rows.forEach((row, shard) => deps.log.expect(shard, logStartOf(row)))
  }

  /** Runs before blocks are opened. Adds the blocks with the samples that this node had before it joined the hive. */
  prepareBlocks: HivePart['prepareBlocks'] = (previous) => {
    this.#origins.prepare(previous)
    placeSealed(this.#deps.disk, this.#deps.dataDirectory, this.#deps.membership.number)
  }

  get shards(): number {
    return this.#deps.membership.table.rows.length
  }

  /** The number of shards before any split. */
  get firstShards(): number {
    return firstShardsOf(this.#deps.membership.table)
  }

  /** Available once `openLog` has resolved. */
  get #hiveLog(): HiveLog {
    return this.#localRecords!.log
  }

  /** Points each shard's writer at the log that the table names, and notes a requested split. */
  #followLogsOfTable(): void {
    const { rows } = this.#deps.membership.table
    rows.forEach((row, shard) => this.#hiveLog.writer(shard).setLogStart(logStartOf(row)))
  }

  get recordBytesMax(): number {
    return this.#deps.log.recordBytesMax
  }

  async openLog(): Promise<HiveLog> {
    this.#localRecords = await openMemberLog(this.#deps, this.#logStatus, {
      // Sends spooled records directly to the replicas, so that queries see them
      show: (shard) => this.#parts?.hints.send(shard) ?? Promise.resolve(),
      appliedHere: (shard) => this.#appliedHere(shard),
    })
    return this.#hiveLog
  }

  /** The offset up to which this node's replica has applied the log; null unless it has one that follows the log. */
  #appliedHere(shard: ShardId): Offset | null {
    const workers = this.#workers
    if (workers === null || !workers.holds(shard) || !workers.isFollowing(shard)) return null

    // A replica may collect records to apply them in a batch. Send it those now, so that the offset advances
    workers.sendDeferred([shard])
    return workers.appliedTo(shard)
  }

  /**
   * Begins a new epoch of this node, after which its earlier processes may no longer write. Returns the publisher id,
   * which this run's records carry: the node's number combined with the epoch.
   */
  publisher(newestEpoch: number, hasEndedCleanly: boolean): number {
    const { membership } = this.#deps
    const epoch = membership.incarnate(newestEpoch, hasEndedCleanly)
    return membership.number * publisherEpochs + epoch
  }

  /**
   * Called when a replica on this node has applied a record, whose writer (`publisher`) may be waiting for an ack.
   * `refusals` describes the rejected samples, if any. The replica has the series whose hash modulo `modulus` is
   * `shard`.
   */
  applied(shard: ShardId, offset: Offset, refusals: Uint32Array | null, publisher: number, modulus: number): void {
    const deps = { membership: this.#deps.membership, acks: this.#acks, received: this.#localRecords!.received }
    acknowledge(deps, { shard, offset, refusals, publisher, modulus })
  }

  /** Whether the table lists this node first among the in-sync replicas. Heartbeats are not considered. */
  isLeader(shard: ShardId): boolean {
    const { membership } = this.#deps
    const [firstInSyncNode] = membership.table.rows[shard]!.ready
    return firstInSyncNode === membership.number
  }

  /** Whether this node has an in-sync replica of the shard, or a partial one, which lacks older samples. */
  serves(shard: ShardId): boolean {
    const { membership } = this.#deps
    const isInSync = membership.table.rows[shard]?.ready.includes(membership.number) === true
    return isInSync || this.recovery.isPartial(shard)
  }

  /** Called before appends to an unresponsive shard succeed without an ack. */
  async beforeUnacked(shard: ShardId): Promise<void> {
    // Records that are appended after a split reach only the parent. This node must send them to the child too, even
    // after a crash, so they go to its disk. Those of other shards do too, because their appends now end before
    // `unackedMs` has passed.
    if (this.isSplitting()) await this.#hiveLog.writer(shard).spoolUnacked()
  }

  isSplitting(): boolean {
    return nextToSplit(this.#deps.membership.table) !== null
  }

  noteReceivedWrite(): void {
    this.#deps.membership.noteReceivedWrite()
  }

  /** Starts replication, once the local replicas are open. Returns the access to the series of all nodes. */
  opened(
    workers: StorageWorkers,
    appender: LogAppender,
    hasEndedCleanly: boolean,
    limitBytes: () => number,
  ): SeriesHolders {
    const { membership } = this.#deps
    this.#lastRunEndedCleanly = hasEndedCleanly
    this.#workers = workers
    this.#appender = appender
    this.#connectAppender(appender)
    this.#parts = this.#startParts(workers, appender, limitBytes)

    // A replica may defer records while another node acks them. If this node becomes the shard's leader, it must apply
    // them at once, because their writers are still waiting
    membership.onChange(() => {
      const urgentShards = [...membership.table.rows.keys()].filter((shard) => !this.recovery.mayWait(shard))
      workers.sendDeferred(urgentShards)
    })

    this.#partsStarted.resolve(this.#parts)
    return this.#parts.holders
  }

  /** Connects the appender to the logs, to the acks of its records, and to changes of the table. */
  #connectAppender(appender: LogAppender): void {
    const { membership } = this.#deps
    this.#hiveLog.attachAppender(appender)
    this.#followLogsOfTable()

    // Acks and changes of the table reach the appender through this writer, which accounts for splits
    const writer = new SplitWriter({ membership, appender, hiveLog: this.#hiveLog })
    this.#acks.onAck(writer.onAck)
    membership.onChange(() => {
      writer.followTable()
      this.#followLogsOfTable()
    })
  }

  #startParts(workers: StorageWorkers, appender: LogAppender, limitBytes: () => number): MemberParts {
    return startMemberParts({
      ...this.#deps,
      workers,
      appender,
      hiveLog: this.#hiveLog,
      spool: this.#hiveLog.spool,
      writeTimer: this.#localRecords!.received.writeTimer,
      acks: this.#acks,
      peers: this.#peers,
      origins: this.#origins,
      hasCrashed: !this.#lastRunEndedCleanly,
      outdated: this.recovery.outdatedAtStart,
      isTorn: (...replica) => this.recovery.isTorn(...replica),
      limitBytes,
      obey: (order) => this.#peerHandlers.obey(order),
      pushgateway: (request) => this.#peerHandlers.pushgateway(request),
      baseOf: (shard, before) => this.#remoteWrite?.baseOf(shard, before) ?? null,
      sentOf: (shard) => this.#remoteWrite?.sentOf(shard) ?? null,
    })
  }

  /** Begins to check, once the storage is open, whether this node is available. */
  watchAvailability(): void {
    void this.#partsStarted.promise.then(({ availability }) => availability.watch())
  }

  whyNotAvailable(): string | null {
    return this.#parts === null ? 'this node is starting' : this.#parts.availability.reason
  }

  async nodeReports(): ReturnType<MemberParts['nodeReports']> {
    return (await this.#partsStarted.promise).nodeReports()
  }

  get repair(): MemberParts['repair'] | null {
    return this.#parts?.repair ?? null
  }

  remoteWrite(workers: StorageWorkers, deps: RemoteWriteOfHive): HiveRemoteWrite {
    const request = this.requestPeer
    this.#remoteWrite = new HiveRemoteWrite({ ...this.#deps, ...deps, workers, hiveLog: this.#hiveLog, request })
    return this.#remoteWrite
  }

  /** Closes the hive to releases that cannot read dense blocks, which have Promhive's own format. */
  async allowDenseBlocks(): Promise<void> {
    const { membership } = this.#deps
    if (withDenseFormat(membership.table) !== null) await membership.requireDenseFormat()
  }

  get recordsSpooled(): number {
    return this.#localRecords?.log.spool.unsentCount ?? 0
  }

  warnings(): string[] {
    return [...(this.#parts?.lossWarnings() ?? []), ...slowServerWarnings(this.#slowServers.server)]
  }

  metrics(): MetricFamily[] {
    const { membership } = this.#deps
    const ofLogs = logMetrics({
      recordsSpooled: this.recordsSpooled,
      spoolRoomBytes: this.#localRecords?.spoolRoomBytes(),
      diskFreeBytes: membership.diskOf(membership.number)?.freeBytes,
      slowServer: this.#slowServers.server,
    })
    return [...ofLogs, ...(this.forwarder?.metrics() ?? [])]
  }

  replicas(): readonly ReplicaStatus[] {
    return this.#parts?.replicas.status() ?? []
  }

  /**
   * Sends an admin command ("order") to the other nodes.
   * @param onlyNodeName if it is given, only this node gets the order.
   * @param localExecution this node's execution of the same order.
   */
  order<Order extends AdminOrder>(
    order: Order,
    onlyNodeName?: string,
    localExecution?: Promise<unknown>,
  ): Promise<Map<string, PeerResponse<Order> | Error>> {
    return orderOthers(order, onlyNodeName, this.#deps.membership, this.#peers, localExecution)
  }

  /** Resolves when this node's in-sync replicas have applied all acknowledged records. Throws UNAVAILABLE. */
  catchUp(): Promise<void> {
    // The replicas look up the ends of their logs themselves
    return this.#waitUntilApplied(async () => noOffset)
  }

  /** Waits until the in-sync replicas have reached these offsets, by sending them a read whose result is ignored. */
  async #waitUntilApplied(offsetOf: (shard: ShardId) => Promise<Offset>): Promise<void> {
    const { table, number } = this.#deps.membership
    const shards = table.rows.flatMap(({ ready }, shard) => (ready.includes(number) ? [shard] : []))
    const offsets = await Promise.all(shards.map(offsetOf))

    const readOptions = {
      shards,
      total: totalOf(table),
      offsets,
      // Makes the replicas first fetch the end offsets of their logs from NATS, and catch up to them too
      isLookedUp: true,
      // Makes them wait longer
      isLastAttempt: true,
    }
    // Any operation would do. This one is cheap, because it reads no samples
    const request = operationRequest(operations.lacking, null, readOptions)
    await this.#parts!.responder.respond(request, new Cancel())
  }

  get isOpen(): boolean {
    return this.#parts !== null
  }

  /**
   * Applies the logs to their ends, even if they accept no more records, and writes these records to this node's disk.
   */
  async saveRecords(): Promise<void> {
    await this.#waitUntilApplied(async (shard) => {
      const { end } = await this.#deps.log.refresh(shard)
      return end
    })
    await this.#localRecords!.received.write()
  }

  /** Writes blocks with all of the hive's samples in a window to a directory, for the bucket. See collectWindow. */
  collectWindow(window: Readonly<{ startMs: number; endMs: number }>, directory: string): Promise<string[]> {
    return collectWindow(window, directory, {
      ...this.#deps,
      peers: this.#peers,
      fetcher: this.#parts!.fetcher,
      own: this.#parts!.responder,
    })
  }

  /** Lists the blocks of the replicas that `collectWindow` would read. */
  collectedBlocks(): Promise<BlockLists> {
    return collectedBlocks({ ...this.#deps, peers: this.#peers, own: this.#parts!.responder })
  }

  /** The embedded Alertmanager's link to other nodes. It is usable while the storage is still opening. */
  get gossip(): GossipHive {
    return this.#gossipLink('gossip')
  }

  get ruleGossip(): GossipHive {
    return this.#gossipLink('rules')
  }

  get incidentGossip(): GossipHive {
    return this.#gossipLink('incidents')
  }

  #gossipLink(kind: GossipKind): GossipHive {
    return {
      membership: this.#deps.membership,
      rejoin: this.#rejoin,
      request: (node, request, timeoutMs) => this.requestPeer(node, { ...request, kind }, timeoutMs),
      serve: (handler) => {
        this.#gossipHandlers[kind] = async (request) => {
          await this.#rejoin.onExchangeRequest(request.from)
          return handler(request)
        }
      },
    }
  }

  shareUnstored(select: SelectOnNode): UnstoredPeers {
    this.#selectUnstored = select
    return new UnstoredPeers({ ...this.#deps, request: this.requestPeer })
  }

  /** Registers handlers for requests of other nodes. */
  serve(handlers: Partial<PeerHandlers>): void {
    this.#peerHandlers = { ...this.#peerHandlers, ...handlers }
  }

  /** The path and handler for requests of other nodes. */
  endpoint(
    routePrefix: string,
  ): Readonly<{ path: string; serve: (request: IncomingMessage, response: ServerResponse) => void }> {
    return {
      path: routePrefix.replace(/\/$/, '') + peerPath,
      serve: (request, response) => void servePeer(this, this.#deps, request, response),
    }
  }

  /** Answers another node, which must send the hive's secret. */
  respond(secret: string, body: Uint8Array, requesterGone: Cancellation): ReturnType<typeof respondToPeer> {
    return respondToPeer(this.#deps, secret, body, (request) => {
      // These three have the same form, so their kind only selects the handler
      if (request.kind === 'gossip' || request.kind === 'rules' || request.kind === 'incidents')
        return this.#gossipHandlers[request.kind]?.({ ...request, kind: 'gossip' })
      if (request.kind === 'write') return this.forwarder?.respond(request)
      if (request.kind === 'deltas') return this.deltaForwarder?.respond(request) ?? Promise.resolve(null)
      if (request.kind === 'unstored') return this.#selectUnstored?.(request.selections)

      return this.#parts?.responder.respond(request, requesterGone)
    })
  }

  /** Why writes are refused now; null if they are not. Scrapes are refused only for a wrong clock. */
  refusal(isScrape: boolean): string | null {
    const { clocks, isAdmitted } = this.#deps.membership
    if (!isScrape && !isAdmitted) return 'this node has joined the hive, and no member knows of it yet'
    // Null unless this node's clock is wrong
    return clocks.problem
  }

  whyOverloaded(): string | null {
    const shard = this.#hiveLog.laggingShard
    return shard === null ? null : `the hive is overloaded: shard ${shard} is behind its log`
  }

  /** Whether this node's clock may be wrong, compared with those of the other nodes. */
  get isClockDoubted(): boolean {
    return this.#deps.membership.clocks.isDoubted
  }

  completesHistograms = (): boolean => allSupport(this.#deps.membership.table, 'wholeHistograms')

  acceptsLongBacklogs(): boolean {
    return allSupport(this.#deps.membership.table, 'longBacklogs')
  }

  /** The memory that the table allows for the series of a shard; null if a member's release has no such limits. */
  shardHeadBytes(shard: ShardId): number | null {
    return shardHeadBytes(this.#deps.membership.table, shard)
  }

  /** Makes the next record repeat the labels of the series that this node writes, for a replica that lacks them. */
  announceAgain(shard: ShardId): void {
    this.#hiveLog.writer(shard).announceAgain()
  }

  /** Describes what this node still has to do for its replicas. */
  unsettled(): string[] {
    return this.#parts?.unsettled() ?? []
  }

  /** The sequence of the oldest record that this node may have to send to the shard again. */
  resendsFrom(shard: ShardId): number {
    return this.#hiveLog.writer(shard).resendsFrom
  }

  stop(): void {
    this.recovery.stop()
    this.#parts?.stop()
    this.#acks.stop()
    this.#slowServers.stop()
    this.horizon.stop()
    this.#rejoin.stop()
    void this.#peers.close()
  }
}

// Starts and connects the parts of replication on a node of a hive, once its storage is open.
// Each part is explained at the head of its file in src/replication/.
//
// The spool has this node's records that NATS has not accepted yet. Foreign blocks have series of all shards, such as
// those of a Prometheus or a backup, and each replica imports its part of them.
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Http } from '../../core/ports/http.ts'
import type { Random } from '../../core/ports/random.ts'
import type { Bus, SharedLog, VersionedValue } from '../../../cluster/ports.ts'
import { broughtDirectory } from '../../storage/data-directory/sealed-blocks.ts'
import { ReplicaResponder } from '../../replication/reading/replica-responder.ts'
import { UnsentSpools } from '../../replication/reading/unsent-spools.ts'
import { ReplicaFetcher } from '../../replication/replicas/replica-fetcher.ts'
import { DiskRoom } from '../../replication/disk/disk-room.ts'
import { Availability } from '../../replication/maintenance/availability.ts'
import { nodeReports } from '../../replication/maintenance/node-reports.ts'
import type { StopFacts } from '../../replication/maintenance/stop-obstacles.ts'
import { SyncTimer } from '../../replication/disk/sync-timer.ts'
import { checkBacklog } from '../../replication/spooling/backlog-check.ts'
import { HintSender } from '../../replication/spooling/hint-sender.ts'
import { releaseDepartedWriters } from '../../replication/writing/departed-writers.ts'
import { logDataLoss } from '../../replication/replicas/data-loss-logger.ts'
import { fencedExit } from '../../replication/writing/fenced-exit.ts'
import { handOver } from '../../replication/replicas/hand-over.ts'
import { HiveHolders } from '../../replication/reading/hive-holders.ts'
import type { HiveLog } from '../../replication/writing/hive-log.ts'
import { PeerResponder, type PeerResponderDependencies } from '../../replication/peers/peer-responder.ts'
import type { Peers } from '../../replication/peers/peers.ts'
import { AutoSplit } from '../../replication/splitting/auto-split.ts'
import { ShardSplitter } from '../../replication/splitting/shard-splitter.ts'
import { RefusedRecords } from '../../replication/spooling/refused-records.ts'
import type { RecordAcks } from '../../replication/writing/record-acks.ts'
import type { Spool } from '../../replication/spooling/spool.ts'
import { ShardReplicas } from '../../replication/replicas/shard-replicas.ts'
import { trimLogs } from '../../replication/writing/trimming.ts'
import type { Fence } from '../../../actors/membership/member-machine.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { LogAppender } from '../../storage/shards/main/appender.ts'
import { operations, type SeriesHolders } from '../../storage/shards/shared/operations.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { absentPeerMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import { BlockImports } from '../../replication/repair/block-imports.ts'
import { repairDirectory, ReplicaRepair } from '../../replication/repair/replica-repair.ts'
import { LossReports } from '../../replication/repair/loss-reports.ts'
import type { BlockOrigins } from '../../replication/repair/block-origins.ts'
import { repeatLostDeletions } from '../../replication/replicas/lost-deletions.ts'
import { originOf } from '../../storage/data-directory/origin.ts'
import { findOthers } from '../../replication/peers/find-others.ts'
import { unsettledLogs } from '../../replication/status/log-reports.ts'
import type { NodePasswords } from './node-passwords.ts'

export type MemberStorageDependencies = Readonly<{
  bus: Bus
  log: SharedLog
  /** How far remote write has sent a shard's log. This value is stored in NATS, and shared by all nodes. */
  sent: (shard: ShardId) => VersionedValue
  membership: Membership
  disk: Disk
  clock: Clock
  random: Random
  /** Lets a simulation choose where new logs begin. */
  nextLog?: (offset: Offset, chance: number) => Offset
  http: Http
  logger: Logger
  dataDirectory: string
  /** Missing in simulations, whose requests do not pass through HTTP. */
  passwords?: NodePasswords
  /** Whether this node asks for more shards when the hive has outgrown them. */
  autoSplit?: boolean
  /** Whether this node shares its requests of remote write with the other nodes. */
  forwardsWrites?: boolean
  /** Whether one node adds up the deltas of OTLP for all. */
  forwardsDeltas?: boolean
}>

/**
 * The objects that exist before `startMemberParts` runs. They include handlers for some requests of other nodes: `obey`
 * runs an admin command, and `baseOf` and `sentOf` give the state of remote write to a node that takes it over.
 */
export type OpenMember = Pick<PeerResponderDependencies, 'obey' | 'pushgateway' | 'baseOf' | 'sentOf'> &
  Readonly<{
    workers: StorageWorkers
    appender: LogAppender
    hiveLog: HiveLog
    spool: Spool
    acks: Pick<RecordAcks, 'onSuperseded'>
    /** Times the writes of the records that the replicas receive. */
    writeTimer: SyncTimer
    peers: Peers
    /** Tells this hive's blocks from those of another storage. */
    origins: BlockOrigins
    /** Whether the last run of this node ended without an orderly shutdown. */
    hasCrashed: boolean
    /** Replicas that could not follow their log at the start, and must be rebuilt. */
    outdated: Iterable<ShardId>
    /** Whether a replica that ends at this offset may have lost applied records in a crash. */
    isTorn: (shard: ShardId, offset: Offset) => boolean
    /** The size above which retention deletes blocks; 0 if there is none. */
    limitBytes: () => number
  }>

export type MemberParts = Readonly<{
  /** Reads each shard from one of its replicas, on any node. */
  holders: SeriesHolders
  /** Builds and drops this node's replicas, as the hive's table says. */
  replicas: ShardReplicas
  /** Downloads files of replicas from other nodes. */
  fetcher: ReplicaFetcher
  /** Sends spooled records directly to the replicas, so that queries see them while NATS is down. */
  hints: HintSender
  /** Handles the requests of other nodes. */
  responder: PeerResponder
  availability: Availability
  repair: ReplicaRepair
  splitter: ShardSplitter
  /** Resolves when this process may no longer act as a member. */
  fenced: Promise<Fence>
  /** To be called when a replica begins to follow a log that replaces a lost one, and starts at `first`. */
  onLogReplaced(shard: ShardId, first: Offset): void
  /** Descriptions of what this node still has to do for its replicas; empty if there is nothing. */
  unsettled(): string[]
  /** Tests the replicas of all nodes. */
  nodeReports(): Promise<StopFacts['reports']>
  /** Describes the samples that the hive has lost or refused. */
  lossWarnings(): string[]
  stop(): void
}>

/** The speed limit for downloading the files of replicas. */
const copyBytesPerSecond = 50_000_000

export function startMemberParts(deps: MemberStorageDependencies & OpenMember): MemberParts {
  const { membership, workers, hiveLog, peers, origins, clock, logger } = deps

  // What heartbeats and the planner need to know of this storage
  const imports = new BlockImports(deps, `${repairDirectory(deps.dataDirectory)}/sizes`)
  const diskRoom = new DiskRoom({ ...deps, imports })
  const syncTimer = new SyncTimer(clock)
  membership.attachStorage({
    diskReport: () => diskRoom.report(),
    // Records are written with O_DSYNC. Snapshots need fsync, which may be slow on its own, so `syncTimer` probes it
    syncMs: () => Math.max(deps.writeTimer.durationMs, syncTimer.durationMs),
    isNatsRefusing: () => hiveLog.status.isDown || hiveLog.status.isFull,
    // Writes that this node has acknowledged to clients, although no replica has confirmed them yet
    unapplied: () => hiveLog.newestUnapplied(deps.appender.hidden().unacked),
    // A draining node must stay until its foreign blocks are imported
    holdsDrain: (node) => imports.mayHaveBlocks(node),
    findOthers: () => findOthers(membership, peers),
    ping: (node) => peers.requestUptime(node),
  })

  // Building and dropping replicas
  const fetcher = new ReplicaFetcher({ ...deps, hive: membership.table.hive, bytesPerSecond: copyBytesPerSecond })
  const replicas = new ShardReplicas({
    ...deps,
    diskRoom,
    fetcher,
    // Appends the samples that only this node's replica has to the current log. It runs later, when `holders` exists
    handOver: (...args) => handOver({ ...deps, holders }, ...args),
  })

  // Queries, also while NATS is down. `localReader` reads this node's replicas, and `holders` chooses a replica for
  // each shard
  const localReader = new ReplicaResponder({ ...deps, replicas })
  const unsentSpools = new UnsentSpools({ membership, own: localReader, peers, clock })
  const holders: HiveHolders = new HiveHolders({ membership, own: localReader, peers, clock, unsentSpools })
  // Queries assume for a while that other nodes have spooled records: NATS may have been down together with this node,
  // and their reports have not arrived yet
  holders.noteBacklog(absentPeerMs)
  const hints = new HintSender(deps)

  // Resolves when this process must exit, because it may no longer act as a member
  const fenced = fencedExit({ ...deps, origin: () => originOf(deps, workers) })
  // Saves the spooled samples of an earlier run that the hive has given up
  const refusedRecords = new RefusedRecords({ ...deps, fenced })
  deps.acks.onSuperseded((shard, epoch) => refusedRecords.noteRefusal(shard, epoch))

  // Rebuilds the replicas that could not follow their logs
  for (const shard of deps.outdated) replicas.renew(shard)

  // The blocks that this node had before it joined are in its storage by now, from where the hive imports them
  deps.disk.remove(broughtDirectory(deps.dataDirectory))

  // Requests of other nodes, and repair
  const availability = new Availability({ ...deps, replicas, own: localReader })
  membership.attachStorage({ isCatchingUp: () => availability.isCatchingUp })
  const responder = new PeerResponder({
    ...deps,
    availability,
    replicas,
    own: localReader,
    recordsSpooled: () => hiveLog.spool.unsentCount,
    exchangeImports: (...args) => imports.exchange(...args),
  })
  const repair = new ReplicaRepair({ ...deps, imports, replicas, own: localReader, fetcher, responder })
  const lossReports = new LossReports(deps, workers.losses, imports, origins)

  // Background tasks, each of which returns the function that stops it
  const stops = [
    syncTimer.probe(deps.disk, `${deps.dataDirectory}/promhive/received`),
    // A round of maintenance makes the workers open the blocks that have appeared on the disk
    origins.watch(clock, () => void workers.requestAll(operations.maintain, null).catch(() => {})),
    () => availability.stop(),
    () => refusedRecords.stop(),
    logDataLoss(deps),
    // Hands this node's work to other nodes while its spool has more samples than `hints` can make visible to rules
    checkBacklog({ ...deps, own: localReader }),
    // Removes the records from the logs that nobody needs any more
    trimLogs({ ...deps, needed: (shard) => (workers.holds(shard) ? hiveLog.needed(shard) : undefined) }),
    // Frees the series that removed nodes have left open
    releaseDepartedWriters(deps),
  ]

  // Splitting of shards
  const splitter = new ShardSplitter({ ...deps, replicas })
  const activeSeries = (shard: ShardId): Promise<number> =>
    workers.requestOwner(shard, operations.activeSeries, { shard })
  const autoSplit = deps.autoSplit === true ? new AutoSplit({ ...deps, activeSeries }) : null

  let isStopped = false
  return {
    holders,
    replicas,
    fetcher,
    hints,
    responder,
    availability,
    repair,
    splitter,
    fenced,
    onLogReplaced(shard, first) {
      const isRunning = (): boolean => !isStopped
      repeatLostDeletions({ ...deps, holders }, shard, first, isRunning).catch((thrown: unknown) =>
        logger.warn(
          { shard, err: String(thrown) },
          'Cannot check whether NATS has lost a deletion: if deleted samples reappear, send delete_series again',
        ),
      )
    },
    unsettled: () => [...lossReports.texts(), ...splitter.progress(), ...unsettledLogs(deps, replicas)],
    nodeReports: () => nodeReports({ membership, own: localReader, peers }),
    lossWarnings: () => [...lossReports.warnings(), ...refusedRecords.warnings()],
    stop() {
      isStopped = true
      const parts = [replicas, unsentSpools, hints, responder, splitter, autoSplit, repair, lossReports, diskRoom]
      for (const part of parts) part?.stop()
      for (const stop of stops) stop()
    },
  }
}

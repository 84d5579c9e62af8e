// The message that each node publishes once per second (actors/membership/node-membership.ts).
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'
import type { SpooledId } from './append-report.ts'

export type ClockReading = Readonly<{
  /** The sender. */
  number: NodeId
  wallMs: number
  /** For how long the sender's clock has neither jumped nor been in doubt. */
  trustedMs: number
  /** Set if the sender knows that its clock is wrong. */
  isClockWrong?: true
}>

/** `splitBytes` estimates what a split adds: both halves of a block repeat parts of its index. */
export type ReplicaSize = readonly [shard: ShardId, bytes: number, splitBytes: number]
export type PendingSize = readonly [shard: ShardId, bytes: number]

export type DiskReport = Readonly<{
  /** The size above which retention deletes history; 0 if there is none. */
  limitBytes: number
  freeBytes: number
  /** The file system reports no sizes. `freeBytes` is then huge. */
  isSizeUnknown?: true
  /** The free space that new replicas must leave for new samples. */
  reservedBytes?: number
  replicas: readonly ReplicaSize[]
  /** The number of shards in the hive when the replicas were measured. */
  shards: number
  /** What the replicas have yet to import from blocks that are not divided by shard. */
  pending?: readonly PendingSize[]
}>

/**
 * The cost of a target or rule group, with the hash of its key. In a heartbeat, it is the cost of a whole slot, and
 * `keyHash` is the slot's number. Costs of targets and of groups have different units.
 */
export type ItemCost = readonly [keyHash: number, cost: number]
export type WorkCosts = Readonly<Record<'groups' | 'targets', readonly ItemCost[]>>

/** `network` also stands for an overloaded main thread, which looks the same to other nodes. */
export type SlowPart = 'network' | 'disk'

/** See actors/membership/slow-nodes.ts. */
export type LatencyReport = Readonly<{
  /** By the sender's monotonic clock. */
  sentMs: number
  /** Lets `node` measure its round trip: the `sentMs` of its last heartbeat, plus the time since that arrived. */
  echo?: Readonly<{ node: NodeId; sentMs: number }>
  /** The median of the sender's recent round trips to other nodes. */
  roundTripMs?: number | undefined
  /** How long a sync of the sender's disk takes. */
  syncMs?: number | undefined
  slow?: SlowPart | undefined
}>

/** See actors/scrape-pool/reach-check.ts. */
export type ScrapeTrouble =
  /** All of the sender's scrapes of targets outside the hive fail, while those of another node succeed. */
  | 'failing'
  /** The sender has left some jobs to nodes that can reach their targets. */
  | 'handed-over'

export type Heartbeat = ClockReading &
  Readonly<{
    /** See protocol.ts. Release 0.11 omits it, and states its number only in the table. */
    protocol?: number
    /** Checksum of the configuration in use; '' if the node takes no work. */
    checksum: string
    /** Only release 0.11 reads it, which would otherwise place targets in another way. */
    placesByLabels: true
    /** Checksum of the discovered targets (actors/membership/work/target-comparison.ts). */
    targets: number
    /**
     * Scrape jobs that this node leaves to others, because its service discovery is failing or it cannot reach their
     * targets. A node with `isBacklogged` gives up all of its work: it lists all jobs, and the entry '', which stands
     * for its rule groups and tasks.
     */
    unseen?: readonly string[]
    scrapes?: ScrapeTrouble
    /** In some heartbeats: the costs of this node's work, by slot. */
    costs?: WorkCosts
    /** The shards that this node believes it leads, as the first live node among their in-sync replicas. */
    firsts: readonly ShardId[]
    /** Grows with each start of the sender's process. Missing while the process is starting. */
    epoch?: number
    /** Revision of this node's table. */
    revision: number
    /** Set during shutdown: the time since the node stopped scraping and evaluating rules. */
    idleMs?: number
    /** Missing while the process is starting. */
    disk?: DiskReport
    /** The sender has started some seconds ago, and its replicas still lag behind their logs. */
    isCatchingUp?: true
    /** Neither NATS nor the sender's disk has room for its samples (actors/membership/full-nodes.ts). */
    isFull?: true
    /** The sender's new samples wait behind older ones on its disk (actors/membership/backlogged-nodes.ts). */
    isBacklogged?: true
    /**
     * The newest records that the sender has acknowledged to clients, and that replicas may lack. Queries use this if
     * they get no report (append-report.ts) from the sender.
     */
    unapplied?: readonly SpooledId[]
    latency?: LatencyReport
    /** The sender's --cluster.replace-after. */
    replaceAfterMs?: number
    /** The sender has --cluster.minority=wait. */
    waitsInMinority?: true
    /**
     * The sender's Alertmanager may begin a request, or has not shared the result of one yet
     * (actors/membership/leaving-nodes.ts).
     */
    mayNotify?: true
    /** The members that are down, and for how long (cluster/placement/absences.ts). */
    absences?: readonly (readonly [node: NodeId, absentMs: number])[]
  }>

// The response of /api/v1/cluster: plain data for `promhive cluster` and status pages.
//
// A shard's records are its log entries, each with the samples of one write. A node drains to hand over its replicas
// and work before it leaves. `ok-to-stop` and `drain` are verbs of `promhive cluster`.
import type { NodeState } from './node-states.ts'

/** A target that only one machine scrapes, such as one on loopback. */
export type LocalTargetStatus = Readonly<{
  job: string
  instance: string
  /** The value of its label `__promhive_node__`, if it has one. */
  nodeLabel?: string
}>

/** What has happened to a target in an assignment: an operator's order to give local targets to another node. */
export type AssignedTarget = Readonly<{
  job: string
  instance: string
  /**
   * The target stays with its old node if the new node's configuration lacks it (`not-configured`), or if it has a
   * label that names a node (`labelled`).
   */
  outcome: 'assigned' | 'not-configured' | 'labelled'
  /** The node to whose machine the target now refers. */
  node: string
}>

export type FailingReceiver = Readonly<{
  /** The receiver and its integration, such as `team/slack[0]`. */
  name: string
  failedSecondsAgo: number
  /** Whether another node has delivered since the failures on this node began. */
  isDeliveredByOthers: boolean
}>

export type ReceiverStatus = Pick<ClusterNodeStatus, 'unreachableReceivers' | 'untestedReceivers' | 'failingReceivers'>

export type ClusterNodeStatus = Readonly<{
  number: number
  name: string
  zone: string
  address: string
  state: NodeState
  /** Whether the node was heard from within the last seconds. */
  alive: boolean
  /** The time since it was last heard from. */
  silentSeconds: number
  /** Set while the node is down, and the hive waits for it: the time until its replicas are copied to other nodes. */
  replaceInSeconds?: number
  /** Set while others do the node's work, because this part of it is slow. */
  slow?: 'network' | 'disk' | undefined
  /** Set while the node's scrapes fail; `handed-over` once others have reached its targets, and scrape them. */
  scrapes?: 'failing' | 'handed-over' | undefined
  /** Set if the node stops working while it reaches fewer than half of the members: `--cluster.minority=wait`. */
  waitsInMinority?: true
  /** The addresses of receivers and Alertmanagers to which the node cannot connect, if any. */
  missingReceivers?: readonly string[]
  /**
   * Like `missingReceivers`, but covers all receivers, not only those whose address depends on the machine. Absent
   * until the node has tested all of them, which it does for `ok-to-stop` or `drain`, and after a failed delivery.
   */
  unreachableReceivers?: readonly string[]
  /** The receivers for which that test had no result, if any. `name` is an address, or the name of an integration. */
  untestedReceivers?: readonly Readonly<{ name: string; why: string }>[]
  /** The integrations to which the node's last delivery has failed, within the last day, if any. */
  failingReceivers?: readonly FailingReceiver[]
  /** The number of targets that no other member knows, if any. */
  soleTargets?: number
  /** The loopback targets that refer to the node's machine, as far as the responding node knows them. */
  localTargets?: readonly LocalTargetStatus[]
  /** The number of shards whose queries the node answers, and of shards that it is copying. */
  shards: number
  copying: number
  /** The node's share of the hive's targets and rule groups, in percent. */
  workPercent: number
  /**
   * Hash of the configuration in use; '' if unknown. Nodes share work with the nodes that have the same configuration.
   */
  configuration: string
  /**
   * The size of the node's replicas, the most that its disk and retention allow, and whether one more fits. Missing if
   * unknown.
   */
  disk?: Readonly<{ usedBytes: number; capacityBytes: number; hasRoom: boolean }>
  /** SHA-256 of the certificate of its HTTP server; '' if it has none. */
  certificate?: string | undefined
  /** The newest format of records that the node can apply. */
  reads?: number | undefined
  /** The node's memory for series; 0 for no limit. */
  headBytes?: number | undefined
  /** Identifies one run of the node's process. */
  incarnation?: Readonly<{ epoch: number; id: string }> | undefined
}>
/** A replica of a shard, as reported by the node that has it. */
export type ReplicaStatus = Readonly<{
  node: number
  shard: number
  /** Records of the log that are not yet applied to the replica. */
  behind: number
  /** Progress while the replica's files are fetched from another node; 0 of 0 when they are complete. */
  bytesFetched: number
  bytesAll: number
  /** Whether it needs a repair. Missing before release 0.4. */
  isDamaged?: boolean
}>
/**
 * Describes the samples that are lost between `from` and `until` (RFC 3339). `from` is null if all earlier samples are
 * lost. `shards` counts the affected shards. At least `records` records are lost; 0 if their number is unknown.
 */
export type GoneStatus = Readonly<{ records: number; shards: number; from: string | null; until: string }>
export type NatsServerStatus = Readonly<{ name: string; state: 'current' | 'behind' | 'missing' }>
/**
 * Whether the hive would survive the loss of any one machine. `degraded`: it would, but NATS might not. `text` is a
 * line for people.
 */
export type MachineLoss = Readonly<{ survives: 'yes' | 'degraded' | 'no' | 'unknown'; text: string }>
/**
 * How far a node is in the replacement of the secret. It has loaded only the old one (`old`), has `added` the new one,
 * has `swapped` the two, or has `removed` the old one. A node with an `older-release` cannot have two.
 */
export type SecretStep = 'old' | 'added' | 'swapped' | 'removed' | 'other-secret' | 'older-release' | 'unknown'
/** `next` tells the operator what to do. */
export type SecretChange = Readonly<{ nodes: readonly Readonly<{ name: string; step: SecretStep }>[]; next: string }>
export type ClusterStatus = Readonly<{
  hive: string
  /** The nodes that run NATS, if the hive manages it. `generation` grows with each change of that set. */
  managedNats?: Readonly<{ generation: number; nodes: readonly string[] }>
  /** Set while a node has loaded two secrets. */
  secretChange?: SecretChange
  /** The node that answers. */
  node: string
  /** The revision of its table. */
  revision: number
  /** This node has no contact with the others: its data is from the time when it lost contact. */
  cutOff: boolean
  /** How many replicas each shard should have. */
  copies: number
  /** Records that wait on this node's disk because the NATS servers do not accept them. */
  recordsKept: number
  /**
   * JetStream's reason if it has rejected a write of any node for lack of storage within the last seconds, else null.
   */
  natsFull: string | null
  /**
   * Samples that are permanently lost, because the NATS servers lost logs and every node with a replica had crashed;
   * null if none are.
   */
  gone: GoneStatus | null
  nodes: readonly ClusterNodeStatus[]
  /** For each shard, the names of the nodes that have an in-sync replica (`ready`), and of those that build one. */
  shards: readonly Readonly<{ ready: readonly string[]; copying: readonly string[] }>[]
  /** Larger than the number of shards while these are splitting. */
  shardsWanted: number
  /** Whether every shard has all its replicas on the intended nodes, and no replica is being moved. */
  settled: boolean
  /** Descriptions of what remains to be done until `settled`. */
  underWay: readonly string[]
  /**
   * Slow parts, and what the operator must change so that results do not depend on the node. Missing before release
   * 0.4.
   */
  warnings?: readonly string[]
  /**
   * The NATS servers, whose state is known from the streams that they replicate. A single server replicates none, so
   * the list is then empty. Missing before release 0.7, as is `machineLoss`.
   */
  natsServers?: readonly NatsServerStatus[]
  machineLoss?: MachineLoss
}>

/** The response to an assignment. */
export type AssignmentStatus = ClusterStatus & Readonly<{ assigned: readonly AssignedTarget[] }>

/** Whether the hive can do without `node` for a while. If not, `reasons` describe what must change first. */
export type StopCheck = Readonly<{
  node: string
  ok: boolean
  reasons: readonly string[]
  /** What the hive would lack without the node, although that is no reason to keep it running. */
  warnings?: readonly string[]
}>

/** Describes a node's `replaceInSeconds`. */
export const replacementText = (name: string, seconds: number): string =>
  `the replicas of ${name} are replaced in ${Math.ceil(seconds / 60)} min unless it returns`

/** The message of the tool and the web application for `natsFull`. */
export const natsFullText = (reason: string): string =>
  `JetStream is full (${reason}): nodes spool new samples on their own disks. Check max_file of NATS, the limits of the account and --cluster.nats-log-size`

export const secretStepTexts: Readonly<Record<SecretStep, string>> = {
  old: 'has only the old secret',
  added: 'has added the new secret (step 1 of 3)',
  swapped: 'has swapped the secrets (step 2 of 3)',
  removed: 'has removed the old secret (step 3 of 3)',
  'other-secret': 'has a secret that the others lack',
  'older-release': 'runs a release that cannot have two secrets',
  unknown: 'does not respond',
}

const natsStateTexts = {
  current: 'is up to date',
  behind: 'is behind the others: check its disk and network',
  missing: 'is missing: check its machine, and restart it if its disk was full',
} as const

export const natsServerText = ({ name, state }: NatsServerStatus): string =>
  `The NATS server ${name} ${natsStateTexts[state]}`

export const troubledNatsServers = ({ natsServers = [] }: Pick<ClusterStatus, 'natsServers'>): NatsServerStatus[] =>
  natsServers.filter(({ state }) => state !== 'current')

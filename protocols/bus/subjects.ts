// The subjects on which the nodes of a hive exchange messages over NATS, with the types of these messages. control.ts
// adds the requests of status pages, and peer-message.ts has what travels by HTTP.
//
// Nodes of different releases work together, so no subject or field may be renamed, and a new field must be optional.
// test/compatibility/messages.test.ts checks both.
import type { ReceiverStatus } from '../http/cluster-responses.ts'
import type { NodeId, Offset, ShardId } from '../../src/core/model/ids.ts'
import type { AppendReport } from './append-report.ts'
import type { DocumentDigests, DocumentLock, Version } from './document-messages.ts'
import type { Heartbeat } from './heartbeat.ts'
import type { HistorySummary, TargetCoverage } from './history-messages.ts'
import type { Claim, Timeline } from './pair-claims.ts'
import type { ClaimReport } from './sender-claims.ts'
import { requestSubject, streamSubject, topic, type JsonBytes, type JsonText } from './subject.ts'

/** One message with acks for one writing node. An ack says that a shard has applied the record at an offset. */
export type AckBatch = {
  /** The epoch of the writer's newest process, which grows with each start. Older releases omit it. */
  epoch?: number
  /** Two numbers for each ack: its shard, then its offset. */
  offsets: number[]
  /** The samples that shards have rejected. `ackIndex` is the index in `offsets` at which their ack begins. */
  refusals: [ackIndex: number, refused: Uint32Array][]
  /** The acks that come from replicas which lack older samples, by the same index. */
  partial?: number[]
  /** One number for each ack: the modulus of its shard, which doubles with each split. Missing means 1. */
  moduli?: number[]
}

/** The first offset that a node still needs of each shard's log. */
export type NeededOffsets = Readonly<{ node: NodeId; needs: readonly (readonly [shard: ShardId, offset: Offset])[] }>

/**
 * A node's targets and rule groups: `hashes` has a name hash and a key hash for each, and `checksum` covers them all.
 */
export type InventoryListing = Readonly<{ checksum: number; hashes: Uint32Array }>

/** A target on loopback or at a Unix socket. cluster/placement/work-item.ts describes the fields. */
export type ListedLocalTarget = Readonly<{ job: string; instance: string; labelsHash: number; nodeLabel?: string }>

/**
 * The sender has no room for blocks that end at or before `fromMs`. Only nodes with the same size `limit` adopt this
 * cutoff, so a mistyped limit on one node deletes nothing on the others.
 */
export type RetentionCutoff = Readonly<{ limit: string; fromMs: number }>

/** Sentences for the status of the hive about a node's losses (times that it may lack) and pending imports. */
export type LossReport = Readonly<{ node: NodeId; texts: readonly string[]; warnings?: readonly string[] }>

export type NamedChecksums = readonly (readonly [name: string, checksum: number])[]
/** Checksums of what must be equal on all nodes: some flags, and the targets of each job. */
export type SetupSummary = Readonly<{
  node: NodeId
  flags: NamedChecksums
  jobs: NamedChecksums
  /** Of the files that the sender has loaded, by their kind. Releases before 0.11 omit it. */
  files?: NamedChecksums
  /** The addresses of receivers and Alertmanagers to which the sender cannot connect. */
  missingReceivers?: readonly string[]
  /** Releases before 0.10 omit it. */
  receivers?: ReceiverStatus
  /** The number of the sender's targets that no other member knows. */
  soleTargets?: number
  /** The hash of the labels of each target whose label `__promhive_node__` names the sender. */
  labelledTargets?: readonly number[]
}>

/**
 * `reached` has the hashes of the keys of the targets that have responded. `isScraping` says whether the sender's own
 * scrapes of other machines succeed.
 */
export type ProbeResult = Readonly<{ reached: readonly number[]; isScraping: boolean }>

/** The parameter `node` is always the receiver. Any message may be lost, so the comments say what happens then. */
export const subjects = {
  /** The next heartbeat replaces a lost one. */
  heartbeat: topic<Heartbeat>('hive.beat'),
  /** From shard leaders to a writer. Acks are cumulative, so the next one covers a lost one. */
  acks: (node: NodeId) => topic<AckBatch>(`hive.applied.${node}`),
  /** Says how far the logs may be trimmed. A lost message only delays the trimming. */
  neededOffsets: topic<NeededOffsets>('hive.needs'),
  /** Repeated whenever the sender applies retention. */
  retentionCutoff: topic<RetentionCutoff>('hive.room'),
  /** Repeated for as long as the sender has losses. */
  losses: topic<LossReport>('hive.losses'),
  /** Repeated every few seconds. */
  setup: topic<SetupSummary>('hive.setup'),
  /** Until a lost report is repeated, several nodes may decode the requests of one sender. */
  senderClaims: topic<ClaimReport>('hive.senders'),
  /**
   * Sent after a deletion of series. It makes the nodes that receive remote write release their idle series. If it is
   * lost, the deleted series count towards the series limits for longer.
   */
  seriesDeleted: topic<null>('series.deleted'),

  /** Every member responds, so that a new node does not found a second hive after NATS has lost the table. */
  anyMember: requestSubject<null, null>('hive.here'),
  /** Returns the address of the process that already runs as this node. Without a response, the requester starts. */
  process: (hive: string, node: NodeId) => requestSubject<null, string>(`hive.process.${hive}.${node}`),
  /**
   * Requests the node's inventory: its targets and rule groups. Takes the checksum that the requester knows, and
   * returns null if that is current. Without a response, the last inventory stays in use.
   */
  inventory: (node: NodeId) => requestSubject<number | null, InventoryListing | null>(`hive.inventory.${node}`),
  /**
   * Returns the receiver's targets with these values of `instance`. Without a response, an operator's order to assign
   * them to a node fails.
   */
  localTargets: (node: NodeId) =>
    requestSubject<readonly string[], readonly ListedLocalTarget[]>(`hive.local-targets.${node}`),
  /**
   * Each query requests the node's unfinished appends, in order to hide them. After 0.5 s without a response, a rule's
   * query asks by HTTP. Other queries continue, and may see a part of an append.
   */
  appends: (node: NodeId) => requestSubject<null, AppendReport>(`hive.appends.${node}`),
  /**
   * Names a slow NATS server from which the sender moves the leadership of streams. A node that misses the message may
   * move them again, and lacks the warning.
   */
  slowServer: topic<string>('hive.slow-server'),
  /**
   * Names a NATS server that leads all logs. The sender moves leadership away to find out whether that server is slow.
   * A node that misses the message may do so again.
   */
  suspectedServer: topic<string>('hive.suspected-server'),
  /**
   * Takes the key hashes of targets, which the receiver tries to reach. Without a response, the requester keeps its
   * targets, and asks again.
   */
  probeTargets: (node: NodeId) => requestSubject<readonly number[], ProbeResult>(`hive.probe.${node}`),
  /**
   * Makes the receiver test its routes to all receivers of notifications. Without a response, as from releases before
   * 0.10, its last summary stays in use.
   */
  testReceivers: (node: NodeId) => requestSubject<null, ReceiverStatus>(`hive.test-receivers.${node}`),
  /**
   * Elects between the servers of HA pairs. A claim describes one server's samples of a target, and its timeline says
   * which server is elected when. Without a response, the requester tries the next node, and finally decides alone.
   */
  pairElections: (node: NodeId) => requestSubject<readonly Claim[], Timeline[]>(`pairs.${node}`),

  /**
   * Returns what the node knows about the history, the samples in a bucket. Takes a checksum of the requester's
   * deletions, and leaves out the responder's if they are equal. The next poll repeats a lost request.
   */
  historySummary: (node: NodeId) => requestSubject<number, JsonText<HistorySummary>>(`history.${node}.summary`),
  /** Returns for which times the local storage and the bucket are known to have the same samples. */
  historyCoverage: (node: NodeId) => requestSubject<null, JsonText<TargetCoverage>>(`history.${node}.coverage`),
  /** Makes the receiver fetch the state of the given node now, and not at its next poll. */
  historyPull: (node: NodeId) => requestSubject<NodeId, JsonText<null>>(`history.${node}.pull`),
} as const

/**
 * The subjects on which a node serves one kind of saved documents. Polls make up for lost messages, and a lock expires.
 * @param kind the `subject` of a kind in src/config/saved/kinds.ts.
 */
export function documentSubjects(kind: string, node: NodeId) {
  return {
    /** Takes the digest of all documents. Returns the digest of each document, or none if all are equal. */
    digests: streamSubject<string, JsonBytes<DocumentDigests>>(`${kind}.${node}.digests`),
    /** Takes a document's uid. */
    versions: streamSubject<string, JsonBytes<readonly Version[]>>(`${kind}.${node}.versions`),
    text: streamSubject<Readonly<{ uid: string; hash: string }>, Uint8Array>(`${kind}.${node}.text`),
    /** Returns whether the lock was granted. */
    lock: streamSubject<DocumentLock, JsonBytes<boolean>>(`${kind}.${node}.lock`),
    unlock: streamSubject<DocumentLock, JsonBytes<null>>(`${kind}.${node}.unlock`),
    /** Returns when the receiver has the versions of node `from` on its disk. */
    pull: streamSubject<Readonly<{ uid: string; from: NodeId }>, JsonBytes<null>>(`${kind}.${node}.pull`),
  } as const
}

// What the protocol of generations (generations.ts) needs from outside. The adapters for a real machine are in
// cluster/nats/managed/, and those for the node's membership in actors/membership/managed-member.ts.
//
// By that protocol, a hive runs its own NATS servers. A generation is one set of nodes that run a server. Nodes learn
// of a new one from greetings: direct requests to each other's peer port, in which both sides describe themselves.
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type {
  Contact,
  Greeting,
  MemberMessages,
  MemberRequest,
  MemberResponse,
  SecretUse,
} from '../../protocols/bus/member-messages.ts'
import type { Generation } from '../../protocols/bus/nats-generation.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Address } from '../../src/core/model/net/address.ts'

/** Sends requests to the peer ports of other nodes. They work without NATS. */
export interface PeerClient {
  /** Throws the error of the other node, or that of the connection. */
  send<Name extends keyof MemberMessages>(
    to: Address,
    name: Name,
    request: MemberRequest<Name>,
    timeoutMs?: number,
  ): Promise<MemberResponse<Name>>
  /** Whether `send` has thrown this error because the other node has another secret. */
  hasOtherSecret(thrown: unknown): boolean
  /** Finds out what listens at an address. Throws if nothing does. */
  identify(address: Address, timeoutMs?: number): Promise<Identification>
}

export type Identification = Readonly<{
  kind: 'member' | 'otherSecret' | 'otherProgram'
  /** The address that has responded. */
  ip: string
  /** What the certificate says about the secrets. The handshake has proved only its `nodeKey`. */
  use: SecretUse | null
}>

/** `from` is the IP address of the client. */
export type PeerHandler<Request, Response> = (request: Request, from: string) => Response | Promise<Response>

/** This node's peer port. A request that has no handler yet fails with UNAVAILABLE. */
export interface PeerListener {
  handle<Name extends keyof MemberMessages>(
    name: Name,
    handler: PeerHandler<MemberRequest<Name>, MemberResponse<Name>>,
  ): void
  /** Does nothing if the port is open already. */
  listen(): Promise<void>
  close(): void
}

/**
 * The network as this machine sees it. `peer` is the address of a node's peer port, and stands for all three of its
 * ports (addresses.ts).
 */
export interface LocalNetwork {
  /** Whether an interface of this machine has this IP address. */
  hasAddress(host: string): boolean
  /** The ports of another node that accept no connection from this machine. */
  closedPorts(peer: Address): Promise<number[]>
  /** Accepts connections on this node's ports while the task runs. Throws UNAVAILABLE if a port is taken. */
  whileListening(peer: Address, task: () => Promise<unknown>): Promise<void>
}

/** What a server is started with. Addresses are those of peer ports. */
export type ServerPlan = Readonly<{
  generationId: string
  /** The server's name in NATS. */
  name: string
  /** The addresses of this server and of the others; null for the only server of a generation. */
  cluster: Readonly<{ own: Address; others: readonly Address[] }> | null
}>

/** This node's NATS server. */
export interface LocalServer {
  /** Why the server does not work, or why the node could not run one; null if all is well. */
  readonly problem: string | null
  /** Throws unless a server is installed, and the node's ports are free. */
  checkRequirements(): Promise<void>
  /**
   * Keeps a server running with this plan, or none if the plan is null. Resolves when the first attempt has succeeded
   * or failed, and `problem` says which.
   */
  follow(plan: ServerPlan | null): Promise<void>
  /** Removes the storage of all generations but this one. */
  removeOtherStorage(generationId: string): void
  close(): Promise<void>
}

/** The configuration files that nodes compare by the digests in their greetings. */
export interface SharedFiles {
  readonly digests: Pick<
    Greeting,
    'targetsDigest' | 'checksDigest' | 'changesDigest' | 'routesDigest' | 'routeVariablesDigest'
  >
  /** Reads this node's files again, and fetches the targets of the nodes whose greetings show a difference. */
  poll(others: readonly Contact[], greetingOf: (node: NodeId) => Greeting | undefined): Promise<void>
  /** The same for what commands have changed in other files. Rejects while this node refuses a change. */
  pollChanges(others: readonly Contact[], greetingOf: (node: NodeId) => Greeting | undefined): Promise<void>
}

/** What an earlier run of this node has left in the data directory. */
export interface StoredMember {
  readonly number: NodeId
  /** Null if the saved table is missing or damaged. */
  readTable(): ClusterTable | null
  /** The error with which the start fails if this node runs at another address. */
  alreadyRunningAt(address: string): Error
}

/** This node as a running member of the hive. The planner is the one node that plans changes of the hive's table. */
export interface HiveMember {
  readonly number: NodeId
  /** After this long without a heartbeat, a node counts as down. */
  readonly unresponsiveMs: number

  /** This node's copy of the hive's table. */
  table(): ClusterTable
  onTableChange(handler: () => void): void
  /** Reads the table from NATS. Throws if NATS does not respond. */
  refreshTable(): Promise<void>
  /** Adopts another node's table if that is newer. */
  learnTable(table: ClusterTable): void

  /** Whether the storage is open, and no newer process has replaced this one. */
  isActive(): boolean
  isPlanner(): boolean
  /** Whether this node has lost contact with the hive through NATS. */
  isPartitioned(): boolean
  /** Whether NATS both relays this node's heartbeats and stores its records. */
  hasWorkingNats(): boolean
  /** Whether this node's NATS servers respond, but do not have the table yet. */
  awaitsTable(): boolean
  /** Whether the hive has no replicas left to move or repair. */
  isHiveSettled(): boolean
  /** Whether the planner is about to move replicas of this table. */
  plansReplicaMoves(table: ClusterTable): boolean
  isAlive(node: NodeId): boolean
  /** The checksum of a node's configuration; '' or undefined if that is not known. */
  configurationOf(node: NodeId): string | undefined
  /** The disk space that this node's replicas take. */
  usedBytes(): number

  /** Applies the logs to their ends, and writes their records to this node's disk. */
  saveRecords(): Promise<void>
  /** Writes a generation to the table, unless `plan` returns null. Throws UNAVAILABLE. */
  announce(plan: (table: ClusterTable) => Generation | null): Promise<void>
  /** Marks nodes as draining in the table. Throws UNAVAILABLE without a quorum. */
  drain(nodes: readonly NodeId[]): Promise<void>
  /** Like `drain` and `announce`, but without NATS: saves both in this node's table, which then outranks all others. */
  forceDrain(nodes: readonly NodeId[], generation: Generation): void
}

// The JSON requests that nodes send to each other's peer port, in a hive that runs NATS itself. They work without NATS,
// and mutual TLS is their only authentication.
//
// Nodes exchange greetings every few seconds, to learn each other's addresses and the current generation: the set of
// nodes that run NATS. A joining node requests an introduction and the configuration files from a member.
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Address } from '../../src/core/model/net/address.ts'
import type { ServerRoute } from '../../src/core/model/net/server-route.ts'
import type { ClusterStatus } from '../http/cluster-responses.ts'
import type { Generation } from './nats-generation.ts'
import type { SharedChanges } from './shared-changes.ts'

/** The URL of a request is this path, followed by the request's name in `MemberMessages`. */
export const memberPath = '/promhive/member/'
/**
 * The header in which the requests of peer-message.ts carry the sender's lineage. That is an id which changes when an
 * operator orders the hive to continue without dead nodes. Only nodes of one lineage may exchange tables and samples.
 */
export const lineageHeader = 'x-promhive-lineage'

/** The peer port of a node. Only that node raises `version`, when its address changes. */
export type Contact = Address & Readonly<{ node: NodeId; version: number }>

/** The secrets that a node has loaded. Its certificate on the peer port says the same. */
export type SecretUse = Readonly<{
  /** The fingerprint of the key in that certificate, which the node keeps when the secret changes. */
  nodeKey: string
  /** The ids of the secrets that the node accepts. It uses the first. */
  ids: readonly string[]
  /**
   * The older secret that the node has accepted beside the one that it uses, now or earlier. It is followed by the
   * secret that this one had replaced, and so on.
   */
  replacedIds: readonly string[]
  /** Whether the node has finished its start, and so can do the work of others. */
  isReady: boolean
}>

export type SecretReport = SecretUse &
  Readonly<{
    /** For each of `ids`: 1 for the hive's first secret, and more for later ones; 0 while the node does not know. */
    ordinals: readonly number[]
    /** Whether the node's secret file has what the node has loaded. */
    file: 'loaded' | 'changed' | 'invalid'
  }>

export type Greeting = Readonly<{
  /** 0 while the sender is joining. */
  node: NodeId
  generation: Generation
  contacts: readonly Contact[]
  /**
   * Set once the sender has stopped appending, because the generation `id` is about to replace the current one.
   * `isSaved`: the sender has all records on its own disk.
   */
  preparation: Readonly<{ id: string; isSaved: boolean }> | null
  /** Why the sender cannot run a NATS server; '' if it can. */
  problem: string
  /** A digest of the files of targets that `promhive add` writes; '' if the sender has none. */
  targetsDigest: string
  /** The same for the files of checks, which `targetsDigest` leaves out. Absent before release 0.11. */
  checksDigest?: string
  /** A digest of the sender's `SharedChanges`; '' if it has none. Absent up to release 0.11. */
  changesDigest?: string
  /** A digest of the Alertmanager's configuration; '' if the sender has none. */
  routesDigest: string
  /** A digest of the variables in that configuration; '' if it has none. Absent before release 0.8. */
  routeVariablesDigest?: string
  /** Absent before release 0.11. */
  secret?: SecretReport
}>

/** What a member tells a new node, so that the node can check whether it can join. */
export type Introduction = Readonly<{
  greeting: Greeting
  /** The hive's table, as `encodeTable` writes it. */
  table: string
  /** Whether the member has just read that table from NATS. */
  hasQuorum: boolean
  alive: readonly NodeId[]
  /** The value of the member's flag --cluster.hive. */
  hiveName: string
  release: string
  nowMs: number
  /** The disk space that the member's replicas take. */
  usedBytes: number
  /** The IP address from which the request came. */
  seenAs: string
}>

/**
 * A file of `promhive add`. `base64` is null if it was removed. Paths are relative to the directory of the
 * configuration.
 */
export type TargetFile = Readonly<{ path: string; modifiedMs: number; base64: string | null }>
/** A file of the service: the installation of Promhive on the member's machine. */
export type ServiceFile = Readonly<{ path: string; base64: string; isSecret: boolean }>
/** `skipped`: files and directories that exist, but cannot be read. */
export type ServiceFiles = Readonly<{ files: readonly ServiceFile[]; skipped: readonly string[] }>
/** A file with jobs, rules or routes outside the service's directory, as after `promhive migrate`. */
export type FileElsewhere = Readonly<{ path: string; digest: string }>
/**
 * The absolute paths in a server's flags and configuration. `certificates` include their keys, and `logs` are the files
 * that the server writes.
 */
export type NamedPaths = Readonly<Record<'files' | 'certificates' | 'globs' | 'logs', readonly string[]>>

/**
 * The environment variables of a member's process on which its work depends. Only those that choose a proxy are sent
 * with their values. The others may be the credentials of that one machine.
 */
export type ServiceVariables = Readonly<{ proxy: Readonly<Record<string, string>>; otherNames: readonly string[] }>

export type ServiceConfiguration = ServiceFiles &
  Readonly<{
    elsewhere: readonly FileElsewhere[]
    named: NamedPaths
    /** The files of `named` that are outside the service's directory, by absolute paths. */
    outside: ServiceFiles
    variables: ServiceVariables
  }>

/**
 * An address that a joining node must be able to reach: one that the hive scrapes successfully, or a `receiver` of
 * notifications or alerts that accepts connections.
 * Probers and node exporters are on loopback, and each node needs its own. The address is the one that the member
 * dials, so it may be that of a proxy.
 */
export type Endpoint = Address &
  Readonly<{
    /** `ping` is the host of a ping check, with the port 0. */
    kind: 'remote' | 'prober' | 'nodeExporter' | 'receiver' | 'ping'
    /** Set if the configuration has proxy settings for it. Absent before release 0.9. */
    route?: ServerRoute
  }>

/**
 * The requests by name, with their responses. Two fields let nodes find their own addresses: `dialed` is the host to
 * which the request was sent, and `seenAs` is the IP address from which it came.
 */
export type MemberMessages = {
  greet: (request: Readonly<{ greeting: Greeting; dialed: string }>) => Readonly<{ greeting: Greeting; seenAs: string }>
  introduce: (request: Readonly<{ dialed: string }>) => Introduction
  /** Tests the ports of the node at this address, and returns those to which the receiver cannot connect. */
  probe: (request: Address) => readonly number[]
  targetFiles: (request: null) => readonly TargetFile[]
  /** The changes that the node has applied. Releases up to 0.11 know neither this request nor the next. */
  sharedChanges: (request: null) => SharedChanges
  /** Returns what keeps the node from applying these changes. If that is nothing, they are in force. */
  takeChanges: (request: SharedChanges) => readonly string[]
  serviceFiles: (request: null) => ServiceConfiguration
  /** `status` and `endpoints` fail until the node is ready. */
  status: (request: null) => ClusterStatus
  endpoints: (request: null) => readonly Endpoint[]
}

export type MemberRequest<Name extends keyof MemberMessages> = Parameters<MemberMessages[Name]>[0]
export type MemberResponse<Name extends keyof MemberMessages> = ReturnType<MemberMessages[Name]>

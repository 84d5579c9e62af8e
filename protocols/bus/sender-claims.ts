// The messages by which nodes agree on one node for each sender of remote write (src/replication/forwarding/).
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'

/** Says that `owner` decodes the requests of a sender. */
export type SenderClaim = Readonly<{
  /** Identifies the sender: a hash for each label that all its series have, in ascending order. */
  sender: readonly number[]
  owner: NodeId
  /** Grows with each change of the owner. */
  version: number
  /** The size of the sender's requests in about the last two minutes. */
  bytes: number
}>

/** Repeated every few seconds with all claims that the node owns. New and changed claims are also sent at once. */
export type ClaimReport = Readonly<{
  node: NodeId
  /**
   * Describes the settings that affect how the node decodes requests. Null if it takes none from other nodes, as while
   * it starts or stops.
   */
  settings: string | null
  claims: readonly SenderClaim[]
}>

/** A request of remote write, which a node passes on to the owner of its sender. */
export type ForwardedWrite = Readonly<{
  kind: 'write'
  claim: SenderClaim
  /** The name of the protobuf message. */
  message: string
  /** Still compressed. */
  body: Uint8Array
  /** Restricts what a tenant may write; null for no restriction. */
  scope: readonly Matcher[] | null
}>

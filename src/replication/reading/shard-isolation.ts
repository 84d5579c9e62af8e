// A query's isolation lists the appends that it must not see: for each publisher (a node's appender), a sequence number
// for every shard, and the unfinished records. This file sends a node only the part for the shards that it reads,
// because sending everything to every node would grow as nodes² × shards.
//
// A request's `question` is the argument of its storage operation. There, `sequences` is indexed by shard; in
// `shardIsolation`, it follows the order of the request's `shards`.
//
// A publisher's records after its sequence are hidden. `unacked` has, for each shard, the newest record whose ack the
// publisher no longer waits for. Entries of `unfinished` and `unacked` are arrays that begin with their shard.
import type { HiddenAppends } from '../../../protocols/bus/append-report.ts'
import type { OperationRequest } from '../../../protocols/bus/peer-message.ts'
import type { Isolation } from '../../storage/shards/shared/isolation.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import type { LeavesRequest } from '../../storage/shards/shared/query-protocol.ts'

/** Only the operation that runs the leaves of a query has an isolation. */
export function isolationOf(operation: Readonly<{ name: string }>, request: unknown): Isolation | undefined {
  return operation.name === operations.runLeaves.name ? (request as LeavesRequest).isolation : undefined
}

/** Replaces the isolation in a request's question by `shardIsolation`. */
export function narrowIsolation<Request extends OperationRequest>(request: Request): Request {
  const { operation: name, question, shards } = request
  const isolation = isolationOf({ name }, question)
  if (!isolation) return request

  const isOfReadShard = ([shard]: readonly number[]): boolean => shards.includes(shard!)
  const shardIsolation = isolation.map(({ publisher, sequences, unfinished, unacked }) => ({
    publisher,
    // Nothing is hidden in a shard that the publisher does not know yet
    sequences: shards.map((shard) => sequences[shard] ?? Infinity),
    unfinished: unfinished.filter(isOfReadShard),
    ...(unacked && { unacked: unacked.filter(isOfReadShard) }),
  }))
  return { ...request, question: { ...(question as LeavesRequest), isolation: [] }, shardIsolation }
}

/** Undoes `narrowIsolation`: returns the request's question with its isolation. */
export function questionOf({ question, shards, shardIsolation }: OperationRequest): unknown {
  const byShard = (hidden: HiddenAppends): HiddenAppends => {
    const sequences: number[] = []
    for (const [i, shard] of shards.entries()) sequences[shard] = hidden.sequences[i]!
    return { ...hidden, sequences }
  }
  return shardIsolation ? { ...(question as LeavesRequest), isolation: shardIsolation.map(byShard) } : question
}

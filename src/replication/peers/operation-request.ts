// Builds the request that runs a storage operation on another node, so that its response has the operation's type.
import type { OperationRequest, ReadOptions } from '../../../protocols/bus/peer-message.ts'
import type { RespondedBy } from '../../../protocols/bus/peer-responses.ts'
import type { ShardId } from '../../core/model/ids.ts'
import type { Operation } from '../../storage/shards/shared/operations.ts'

/**
 * `RespondedBy` exists only for the compiler: `Peers.request` infers the type of the response from it.
 * @param question the argument of the operation.
 * @param options the shards to read, and what their replicas must ensure first, such as having reached an offset.
 */
export function operationRequest<Q, A>(operation: Operation<Q, A>, question: NoInfer<Q>, options: ReadOptions) {
  const { isLastAttempt, isPartial, accepted, ...plainOptions } = options
  const request: OperationRequest = {
    kind: 'ask',
    operation: operation.name,
    question,
    ...plainOptions,
    // Released nodes know the option by this name.
    isPatient: isLastAttempt,
    ...(isPartial !== undefined && { isPartial }),
    ...(accepted !== undefined && { accepted }),
  }
  return request as OperationRequest & RespondedBy<A>
}

/**
 * Read options that make each replica fetch the end of its log from NATS, and catch up with it (`isLookedUp`). So they
 * need to name no offsets.
 * @param total the number of shards in the caller's table; undefined if the hive has never split.
 */
export function readAtLogEnd(shards: readonly ShardId[], total: number | undefined): ReadOptions {
  return { shards, total, offsets: shards.map(() => 0), isLookedUp: true, isLastAttempt: false }
}

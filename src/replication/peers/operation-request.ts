// Builds the request that runs a storage operation on another node, so that its response has the operation's type.
import type { OperationRequest, ReadOptions } from '../../../protocols/bus/peer-message.ts'
import type { RespondedBy } from '../../../protocols/bus/peer-responses.ts'
import type { Operation } from '../../storage/shards/shared/operations.ts'

/**
 * `RespondedBy` exists only for the compiler: `Peers.request` infers the type of the response from it.
 * @param question the argument of the operation.
 * @param options the shards to read, and what their replicas must ensure first, such as having reached an offset.
 */
export function operationRequest<Q, A>(operation: Operation<Q, A>, question: NoInfer<Q>, options: ReadOptions) {
  const { isLastAttempt, isPartial, accepted, ...others } = options
  const request: OperationRequest = {
    kind: 'ask',
    operation: operation.name,
    question,
    ...others,
    // Released nodes know the option by this name.
    isPatient: isLastAttempt,
    ...(isPartial !== undefined && { isPartial }),
    ...(accepted !== undefined && { accepted }),
  }
  return request as OperationRequest & RespondedBy<A>
}

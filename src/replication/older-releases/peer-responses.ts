// Gives the responses of older nodes today's form (`OlderResponses` in protocols/bus/peer-responses.ts). An older node
// omits newer fields, which get defaults here, and gives an empty response to a request that it does not know. On the
// wire, `look` requests what a node knows about the logs of some shards. `early` sends hints: records that wait for
// NATS on their writer's disk, and go directly to the replicas meanwhile.
import type { PeerRequest, PeerView } from '../../../protocols/bus/peer-message.ts'
import type { OlderResponses, PeerResponse } from '../../../protocols/bus/peer-responses.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { NodeId } from '../../core/model/ids.ts'

/** Throws UNAVAILABLE if the node does not know the request, and the caller cannot do without a response. */
export function currentResponse<Request extends PeerRequest>(
  node: NodeId,
  request: Request,
  response: unknown,
): PeerResponse<Request>
export function currentResponse(node: NodeId, request: PeerRequest, response: unknown): unknown {
  const refuse = (why: string): never => {
    throw new PromhiveError('UNAVAILABLE', why, { node })
  }
  switch (request.kind) {
    case 'look': {
      // These fields have an element for each requested shard, in which 0 and false mean that nothing is known
      const zeroes = request.shards.map(() => 0)
      const allFalse = request.shards.map(() => false)
      const defaults = {
        applied: zeroes,
        acked: zeroes,
        completeMs: zeroes,
        isSure: allFalse,
        isLost: allFalse,
        isForgotten: allFalse,
      }
      // `places` are the positions of the node's replicas, and `kept` its newest spooled records
      return { ...defaults, places: [], kept: [], ...(response as OlderResponses['look']) } satisfies PeerView
    }
    case 'copy':
      // `until` is the offset that the copied replica must reach, so 0 demands nothing
      return { until: 0, ...(response as OlderResponses['copy']) }
    // Both responses are lists: of the shards that refused hints, and of what a snapshot lacks. Early builds of 0.1
    // do not send the first, and releases before 0.3 do not send the second
    case 'early':
    case 'snapshot':
      return response ?? []
    case 'appends':
    case 'window':
    case 'gossip':
    case 'write':
      return response ?? refuse(`node ${node} has an older version`)
    case 'verify':
      return response ?? refuse('it runs a version before 0.3.0')
    case 'pushgateway':
      // An empty response to the step `digests` shows an older node. To the step `pull`, it is a valid response
      if (request.step !== 'digests') return response
      return response ?? refuse('the node runs an earlier release')
    default:
      return response
  }
}

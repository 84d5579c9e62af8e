import { expect, it } from 'vitest'
import { encodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { operationRequest } from '../../../src/replication/peers/operation-request.ts'
import { PeerResponder } from '../../../src/replication/peers/peer-responder.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'

const read = { shards: [1], total: 2, offsets: [7], isLookedUp: true }

it.each([{}, { isPartial: false }, { isPartial: true, accepted: [] }])(
  'a request with %o has the bytes that release 0.4 sends',
  (rest) => {
    const request = operationRequest(operations.status, null, { ...read, isLastAttempt: true, ...rest })
    const released = { kind: 'ask', operation: 'status', question: null, ...read, isPatient: true, ...rest }
    expect(Buffer.from(encodePeerMessage(request))).toEqual(Buffer.from(encodePeerMessage(released)))
  },
)

it.each([true, false])('the responding replica learns that isLastAttempt is %s', async (isLastAttempt) => {
  const reservation = { handOver: (work) => work(), reserve() {} }
  const responder = new PeerResponder({
    clock: { monotonicMs: () => 0, nowMs: () => 0, after: () => ({ cancel() {} }) },
    disk: { remove() {} },
    workers: { queryMemory: { run: (_demand, work) => work(reservation) } },
    own: { request: async (_operation, _request, options) => [options.isLastAttempt] },
  })
  const request = operationRequest(operations.status, null, { ...read, isLastAttempt })
  expect(await responder.respond(request, new Cancel())).toEqual([isLastAttempt])
})

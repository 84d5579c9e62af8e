// Which node adds up a request of OTLP, and when a node forgets its totals.
import { expect, it } from 'vitest'
import { currentProtocol } from '../../../../protocols/bus/protocol.ts'
import { protobufOfJson } from '../../../../protocols/otlp/json.ts'
import { otlpTypes } from '../../../../protocols/otlp/response.ts'
import { Scope } from '../../../../src/core/model/scope.ts'
import { afterPromises } from '../../../../src/core/ports/node/turn.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { HiveDeltaForwarder, ownerWaitMs } from '../../../../src/replication/forwarding/delta-forwarder.ts'
import { cumulative, delta, requestOf } from '../../../support/otlp.ts'

const metricOf = (kind, aggregationTemporality) => ({ name: 'm', [kind]: { aggregationTemporality, dataPoints: [{}] } })
const bodyOf = (...metrics) => protobufOfJson(requestOf({}, metrics))
const deltas = bodyOf(metricOf('sum', delta))

/** The node 1 of three. Requests to the nodes in `frozen` hang, and those to the nodes in `ended` fail at once. */
function firstNode({ owner = 2, reads = currentProtocol } = {}) {
  const clock = simulatedClock(0, afterPromises)
  const state = { owner, mayRunElsewhere: false, frozen: [], ended: [], sent: [], resets: 0 }
  const handlers = new Set<() => void>()
  const work = {
    ownerOf: () => state.owner,
    mayRunElsewhere: () => state.mayRunElsewhere,
    onChange: (handler) => (handlers.add(handler), () => handlers.delete(handler)),
  }
  const table = { nodes: [1, 2, 3].map((number) => ({ number, state: 'member', reads })) }
  const membership = { number: 1, table, isIsolated: false, work }
  const request = async (node, forwarded, _, signal) => {
    if (state.frozen.includes(node)) await new Promise((_, reject) => signal.addEventListener('abort', reject))
    if (state.ended.includes(node)) throw new Error('connection refused')
    state.sent.push(forwarded)
    return { status: `stored by ${node}` }
  }
  const forwarder = new HiveDeltaForwarder({ membership, request, clock })
  forwarder.start({ receive: async ({ scope }) => scope?.text, forgetTotals: () => state.resets++ })
  state.resets = 0

  const move = (node) => {
    state.owner = node
    for (const handler of handlers) handler()
  }
  const send = async (body = deltas, scope = null) =>
    (await forwarder.forward({ contentType: otlpTypes.protobuf, body, scope }))?.status ?? 'local'
  return { clock, state, membership, forwarder, move, send }
}

it.each([
  ['a sum of deltas', deltas, 'stored by 2'],
  ['a histogram of deltas', bodyOf(metricOf('histogram', delta)), 'stored by 2'],
  ['an exponential one', bodyOf(metricOf('exponentialHistogram', delta)), 'stored by 2'],
  ['deltas before a total', bodyOf(metricOf('sum', delta), metricOf('sum', cumulative)), 'stored by 2'],
  ['only totals', bodyOf(metricOf('sum', cumulative), { name: 'g', gauge: { dataPoints: [{}] } }), 'local'],
  ['a truncated request', deltas.subarray(0, -3), 'local'],
])('%s', async (_, body, expected) => {
  expect(await firstNode().send(body)).toBe(expected)
})

it('keeps the deltas while a member runs an older release', async () => {
  const { send, move, state } = firstNode({ reads: 9 })
  move(3)
  expect([await send(), state.resets]).toEqual(['local', 0])
})

it.each(['frozen', 'ended'])('waits for the successor of a %s owner', async (failure) => {
  const { send, move, state, clock } = firstNode()
  state[failure].push(2)
  const outcome = send()
  await clock.advance(5_000)
  move(3)
  await clock.advance(500)
  expect(await outcome).toBe('stored by 3')
})

it.each([
  [false, 503],
  [true, 'local'],
])('without a successor, and with isIsolated %s, the outcome is %s', async (isIsolated, expected) => {
  const { send, state, clock, membership } = firstNode()
  state.ended.push(2)
  membership.isIsolated = isIsolated
  const outcome = send()
  await clock.advance(ownerWaitMs)
  expect(await outcome).toBe(expected)
})

it('only the owner takes a forwarded request, within the scope of its tenant', async () => {
  const { send, move, state, forwarder } = firstNode()
  const scope = new Scope([{ kind: '=', name: 'tenant', value: 'shop' }])
  await send(deltas, scope)
  expect(() => forwarder.respond(state.sent[0])).toThrow('moving')
  move(1)
  expect(await forwarder.respond(state.sent[0])).toBe(scope.text)
})

it('forgets its totals if another node has had the task, or may have had it', async () => {
  const { send, move, state, clock } = firstNode({ owner: 1 })
  move(1)
  await clock.advance(60_000)
  expect(state.resets).toBe(0)

  // This state lasts for a whole outage of NATS, in which totals must still grow
  state.mayRunElsewhere = true
  await send()
  await clock.advance(60_000)
  expect(state.resets).toBe(1)

  move(2)
  expect(state.resets).toBe(2)
})

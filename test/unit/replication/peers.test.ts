// Requests to a node that restarts, or that is too busy to accept connections.
import { expect, it } from 'vitest'
import { encodePeerMessage, decodePeerMessage } from '../../../protocols/bus/peer-message.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { unconfirmedMax } from '../../../src/replication/peers/peer-link.ts'
import { Peers } from '../../../src/replication/peers/peers.ts'

const membership = {
  table: { secret: 's', nodes: [{ number: 2, name: 'b', address: 'http://b:80' }] },
  isAlive: () => true,
  onChange: () => () => {},
}

it.each([
  ['has started again since', 1_000, 'given up'],
  ['has been there all the time', 60_000, 'answered'],
])('a question to a node that %s', async (_, answeringMs, outcome) => {
  const clock = simulatedClock(1.7e12)
  const answer = (value) => ({ status: 200, body: encodePeerMessage(value) })
  const request = async ({ body, signal }) => {
    if (decodePeerMessage(body).kind === 'ping') return answer(answeringMs)
    return Promise.race([
      clock.sleep(30_000).then(() => answer('late')),
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted')))),
    ])
  }
  const peers = new Peers({ client: () => ({ request }) }, membership, clock)
  const asked = peers.request(2, { kind: 'copy', shard: 0 }, 600_000).then(
    () => 'answered',
    ({ code }) => (code === 'UNAVAILABLE' ? 'given up' : code),
  )
  const beganMs = clock.monotonicMs()
  const took = asked.then(() => clock.monotonicMs() - beganMs)
  await clock.advance(31_000)
  expect(await asked).toBe(outcome)
  expect((await took) < 5_000).toBe(outcome === 'given up')
})

it('a request of a query that was already cancelled is cancelled too', async () => {
  const request = async ({ signal }) => {
    if (signal.aborted) throw new Error('aborted')
    return { status: 200, body: encodePeerMessage(null) }
  }
  const peers = new Peers({ client: () => ({ request }) }, membership, simulatedClock(1.7e12))
  const query = new Cancel()
  query.cancel()
  await expect(peers.request(2, { kind: 'release' }, 1_000, query)).rejects.toThrow('aborted')
})

/** A node that accepts one connection every `acceptMs`, including abandoned ones. A `copy` then takes a minute. */
function busyNode(acceptMs) {
  const clock = simulatedClock(1.7e12)
  const node = { acceptMs, queuedMax: 0 }
  let idleAtMs = 0
  const request = ({ body, timeoutMs, signal }) =>
    new Promise((resolve, reject) => {
      idleAtMs = Math.max(idleAtMs, clock.monotonicMs()) + node.acceptMs
      const waitMs = idleAtMs - clock.monotonicMs()
      node.queuedMax = Math.max(node.queuedMax, waitMs / node.acceptMs)
      const workMs = decodePeerMessage(body).kind === 'copy' ? 60_000 : 0
      clock.after(waitMs + workMs, () => resolve({ status: 200, body: encodePeerMessage(1e9) }))
      clock.after(timeoutMs, () => reject(new Error('timeout')))
      signal?.addEventListener('abort', () => reject(new Error('aborted')))
    })
  const peers = new Peers({ client: () => ({ request }) }, membership, clock)
  const send = async (kind, timeoutMs) => {
    const startMs = clock.monotonicMs()
    const [{ status }] = await Promise.allSettled([peers.request(2, { kind }, timeoutMs)])
    return { status, tookMs: clock.monotonicMs() - startMs }
  }
  return { clock, node, send }
}

it.each([1_000, 600_000])('few connections wait at a busy node, with a timeout of %d ms', async (timeoutMs) => {
  const { clock, node, send } = busyNode(200)
  const requests = []
  for (let i = 0; i < 600; i++) {
    requests.push(send('release', timeoutMs))
    await clock.advance(50)
  }
  expect(node.queuedMax).toBeLessThan(2 * unconfirmedMax)

  node.acceptMs = 1
  await clock.advance(6_000)
  for (const { tookMs } of await Promise.all(requests)) expect(tookMs).toBeLessThanOrEqual(timeoutMs + 1)
  const afterRecovery = send('release', 100)
  await clock.advance(100)
  expect(await afterRecovery).toMatchObject({ status: 'fulfilled' })
})

it('many long requests to a healthy node block neither each other nor a short one', async () => {
  const { clock, send } = busyNode(1)
  const requests = [...Array.from({ length: 100 }, () => send('copy', 61_000)), send('release', 200)]
  await clock.advance(61_000)
  for (const { status } of await Promise.all(requests)) expect(status).toBe('fulfilled')
})

it.each([
  ['responds to other requests', true, 'answered'],
  ['is silent', false, 'given up'],
])('a long request to a node that fails its pings and %s', async (_, isResponding, outcome) => {
  const clock = simulatedClock(1.7e12)
  const durationsMs = { ping: 2_000, release: 500, copy: 10_000 }
  const request = async ({ body, signal }) => {
    const { kind } = decodePeerMessage(body)
    await clock.sleep(durationsMs[kind])
    if (kind === 'ping' || signal.aborted) throw new Error('no response')
    return { status: 200, body: encodePeerMessage({}) }
  }
  const peers = new Peers({ client: () => ({ request }) }, membership, clock)
  const asked = peers.request(2, { kind: 'copy', shard: 0 }, 600_000).then(
    () => 'answered',
    () => 'given up',
  )
  for (let second = 0; second <= 10; second++) {
    if (isResponding) void peers.request(2, { kind: 'release' }, 1_000)
    await clock.advance(1_000)
  }
  expect(await asked).toBe(outcome)
})

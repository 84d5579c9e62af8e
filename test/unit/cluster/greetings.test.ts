// What greetings tell about a node that does not respond: a time-out may mean that it is busy, a refusal does not.
import { expect, it } from 'vitest'
import { Greetings } from '../../../cluster/generations/greetings.ts'
import { busyMsMax } from '../../../cluster/generations/timers.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { recordingLogger } from '../../support/hive/recorded-lines.ts'

function greetingsOfOneNode() {
  const clock = simulatedClock()
  const generation = { root: 'first', id: 'first' }
  const outcomes = {
    response: async () => ({ greeting: { node: 2, generation, contacts: [] } }),
    refusal: () => Promise.reject(new Error('refused')),
    timeout: (timeoutMs) => clock.advance(timeoutMs).then(() => Promise.reject(new Error('timed out'))),
  }
  let outcome
  const greetings = new Greetings({
    roster: { generation, noteOwnHost: () => {}, merge: () => {} },
    client: { send: (_address, _kind, _body, timeoutMs) => outcomes[outcome](timeoutMs), hasOtherSecret: () => false },
    listener: { handle: () => {} },
    ownGreeting: () => ({ node: 1 }),
    clock,
    logger: recordingLogger(),
  })
  const mayBeBusyAfter = async (...steps) => {
    for (outcome of steps) await greetings.exchange([{ node: 2, host: '127.0.0.1', port: 1 }])
    return greetings.mayBeBusy(2)
  }
  return { clock, mayBeBusyAfter }
}

it.each([
  [['response', 'timeout', 'timeout'], true],
  [['response', 'refusal'], false],
  [['response', 'refusal', 'timeout'], false],
  [['timeout'], false],
])('after %j, the node may be busy: %s', async (steps, expected) => {
  expect(await greetingsOfOneNode().mayBeBusyAfter(...steps)).toBe(expected)
})

it('gives up on a node whose greetings keep timing out', async () => {
  const { clock, mayBeBusyAfter } = greetingsOfOneNode()
  await mayBeBusyAfter('response')
  await clock.advance(busyMsMax)
  expect(await mayBeBusyAfter('timeout')).toBe(false)
})

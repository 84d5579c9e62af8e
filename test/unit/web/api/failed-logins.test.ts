import { expect, it } from 'vitest'
import { FailedLogins, failuresMax, sharedFactor } from '../../../../src/web/api/edge/access/failed-logins.ts'

const at = (address, isClaimed = false) => ({ address, isClaimed })

it('blocks an address that tries many users, until its minute is over', () => {
  let nowMs = 0
  const failures = new FailedLogins({ monotonicMs: () => nowMs })
  for (let i = 1; i < failuresMax.address; i++) failures.record(at('a'), `user ${i}`, `digest ${i}`)
  expect(failures.blockedForMs(at('a'), 'alice')).toBe(0)
  failures.record(at('a'), 'last user', 'last digest')
  nowMs = 59_000
  expect([failures.blockedForMs(at('a'), 'alice'), failures.blockedForMs(at('b'), 'alice')]).toEqual([1_000, 0])
  nowMs = 60_000
  expect(failures.blockedForMs(at('a'), 'alice')).toBe(0)
  expect(failures.record(at('a'), 'alice', 'last digest')).toBe(true)
  expect(failures.blockedForMs(at('a'), 'alice')).toBe(0)
})

it('forgets the oldest of too many addresses', () => {
  const failures = new FailedLogins({ monotonicMs: () => 0 })
  for (let i = 0; i < failuresMax.user; i++) failures.record(at('first'), 'alice', `digest ${i}`)
  for (let i = 1; i < 10_000; i++) failures.record(at(`address ${i}`), 'alice', 'digest')
  expect(failures.blockedForMs(at('first'), 'alice')).toBe(60_000)
  failures.record(at('one more'), 'alice', 'digest')
  expect(failures.blockedForMs(at('first'), 'alice')).toBe(0)
})

it('limits a client that claims ever new addresses, but not the users that it could otherwise lock out', () => {
  const failures = new FailedLogins({ monotonicMs: () => 0 })
  failures.noteAccepted(at('office', true), 'alice')
  for (let i = 0; i < failuresMax.user * sharedFactor; i++) {
    expect(failures.blockedForMs(at(`address ${i}`, true), 'alice')).toBe(0)
    failures.record(at(`address ${i}`, true), 'alice', `digest ${i}`)
  }
  const clients = [at('another', true), at('office', true), at('direct')]
  expect(clients.map((client) => failures.blockedForMs(client, 'alice'))).toEqual([60_000, 0, 0])
  expect(failures.blockedForMs(at('another', true), 'bob')).toBe(0)
})

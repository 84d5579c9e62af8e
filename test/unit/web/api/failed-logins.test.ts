import { expect, it } from 'vitest'
import { FailedLogins, failuresMax } from '../../../../src/web/api/edge/access/failed-logins.ts'

it('blocks an address that tries many users, until its minute is over', () => {
  let nowMs = 0
  const failures = new FailedLogins({ monotonicMs: () => nowMs })
  for (let i = 1; i < failuresMax.address; i++) failures.record('a', `user ${i}`, `digest ${i}`)
  expect(failures.blockedForMs('a', 'alice')).toBe(0)
  failures.record('a', 'last user', 'last digest')
  nowMs = 59_000
  expect([failures.blockedForMs('a', 'alice'), failures.blockedForMs('b', 'alice')]).toEqual([1_000, 0])
  nowMs = 60_000
  expect(failures.blockedForMs('a', 'alice')).toBe(0)
  expect(failures.record('a', 'alice', 'last digest')).toBe(true)
  expect(failures.blockedForMs('a', 'alice')).toBe(0)
})

it('forgets the oldest of too many addresses', () => {
  const failures = new FailedLogins({ monotonicMs: () => 0 })
  for (let i = 0; i < failuresMax.user; i++) failures.record('first', 'alice', `digest ${i}`)
  for (let i = 1; i < 10_000; i++) failures.record(`address ${i}`, 'alice', 'digest')
  expect(failures.blockedForMs('first', 'alice')).toBe(60_000)
  failures.record('one more', 'alice', 'digest')
  expect(failures.blockedForMs('first', 'alice')).toBe(0)
})

import { expect, it } from 'vitest'
import { lonePeer, silenceState } from '../../../../src/alerting/alertmanager/shared-state.ts'

it('a silence is active from its start up to its end', () => {
  const silence = { startsAtMs: 10, endsAtMs: 20 }
  expect([9, 10, 19, 20].map((nowMs) => silenceState(silence, nowMs))).toEqual([
    'pending',
    'active',
    'active',
    'expired',
  ])
})

it('without a cluster a peer is the first and never waits', async () => {
  await lonePeer.settled
  expect([lonePeer.status(), lonePeer.position(), lonePeer.members()]).toEqual(['disabled', 0, []])
})

// Which alerts a warm-up keeps. Alerts have the times of slots, and downtimes those of samples, which a group with a
// query offset reads later.
import { expect, it } from 'vitest'
import { GroupWarmUp } from '../../../../src/alerting/rules/group-warm-up.ts'

const warmUp = { downtime: { startMs: 100_000, endMs: 200_000 }, untilMs: 240_000 }

function effectAt(slotMs, { offsetMs = 0, rule = {} }) {
  const group = { intervalMs: 10_000, queryOffsetMs: () => offsetMs }
  const environment = {
    warmUpAt: (timeMs) => (timeMs < warmUp.untilMs ? warmUp : null),
    lookbackMs: 300_000,
    ownAlertmanager: {},
  }
  return new GroupWarmUp(group, environment).effectOn({ lackedMs: -Infinity, ...rule }, slotMs)
}

it.each([
  { name: 'keeps alerts from before the restart', offsetMs: 0, slotMs: 239_999, keepsBeforeMs: 200_000 },
  { name: 'also keeps those from within the offset', offsetMs: 60_000, slotMs: 299_999, keepsBeforeMs: 260_000 },
  { name: 'ends later by the offset', offsetMs: 60_000, slotMs: 300_000, keepsBeforeMs: undefined },
])('a warm-up $name', ({ offsetMs, slotMs, keepsBeforeMs }) => {
  expect(effectAt(slotMs, { offsetMs }).keepsBeforeMs).toBe(keepsBeforeMs)
})

it('keeps the alerts of a slot that lacked samples, for two intervals', () => {
  const rule = { lackedMs: 500_000 }

  expect(effectAt(520_000, { rule }).keepsBeforeMs).toBe(500_001)
  expect(effectAt(520_001, { rule }).keepsBeforeMs).toBeUndefined()
})

it('results confirm alerts two intervals and the offset after the restart', () => {
  expect(effectAt(279_999, { offsetMs: 60_000 }).mayBeOutdated).toBe(true)
  expect(effectAt(280_000, { offsetMs: 60_000 }).mayBeOutdated).toBe(false)
})

it('a heartbeat is confirmed at once', () => {
  expect(effectAt(200_000, { rule: { isHeartbeat: true } }).mayBeOutdated).toBe(false)
})

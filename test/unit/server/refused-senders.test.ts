// When the server says that its embedded parts refuse a sender.
import { expect, it } from 'vitest'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { dayMs } from '../../../src/core/base/time/units.ts'
import { RefusedSenders } from '../../../src/server/refused-senders.ts'
import { Notifications } from '../../../src/web/api/prometheus/notifications.ts'

const refused = { client: '10.0.0.1', path: '/metrics/job/backup', status: 401, hasLogin: false }

function open() {
  const time = { nowMs: 0 }
  const notices = new Notifications(() => time.nowMs, 1, new MetricsRegistry())
  const senders = new RefusedSenders({ notices, monotonicMs: () => time.nowMs })
  return { time, senders, shown: () => notices.list().flatMap(({ details }) => details) }
}

it('shows a refused sender until that one is accepted', () => {
  const { senders, shown } = open()
  senders.note('pushgateway', refused)
  senders.note('pushgateway', { ...refused, path: '/metrics/job/other', status: 200, hasLogin: true })
  expect(shown()).toEqual(['10.0.0.1 to /metrics/job/backup'])
  senders.note('pushgateway', { ...refused, status: 200, hasLogin: true })
  expect(shown()).toEqual([])
})

it('shows at most ten senders, each for a day after its last refusal', () => {
  const { time, senders, shown } = open()
  for (let i = 1; i < 100; i++) senders.note('pushgateway', { ...refused, client: `10.0.0.${i}` })
  expect(shown()).toHaveLength(10)

  time.nowMs = dayMs - 1
  senders.note('pushgateway', refused)
  time.nowMs = dayMs
  senders.forgetOld()
  expect(shown()).toEqual(['10.0.0.1 to /metrics/job/backup'])
})

it('takes no other request for that of a sender', () => {
  const { senders, shown } = open()
  senders.note('alertmanager', { ...refused, path: '/api/v2/silences' })
  expect(shown()).toEqual([])
})

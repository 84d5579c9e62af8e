import { expect, it } from 'vitest'
import { Maintenance } from '../../../../src/alerting/alertmanager/maintenance.ts'
import { stateMetrics } from '../../../../src/alerting/alertmanager/state-metrics.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

it.each([
  ['between two runs', 150, ['100 collect', '110 rewrite', '150 collect', '160 rewrite', '170 close', '170 done']],
  [
    'during a run',
    215,
    ['100 collect', '110 rewrite', '210 collect', '215 collect', '220 rewrite', '225 rewrite', '235 close', '235 done'],
  ],
])('goes on after failed rewrites, until it is closed %s', async (_, closedMs, expected) => {
  const clock = new VirtualClock()
  const steps = []
  const note = (name) => () => void steps.push(`${clock.nowMs()} ${name}`)
  const slowly = (name) => clock.sleep(10).then(note(name))
  const file = {
    compact: () => slowly('rewrite').then(() => Promise.reject(new Error('full'))),
    close: () => slowly('close'),
  }
  const metrics = stateMetrics(new MetricsRegistry(), 'state', 'state')
  const maintenance = new Maintenance(
    { clock, logger: silentLogger, maintenanceMs: 100 },
    metrics,
    file,
    note('collect'),
  )
  await clock.advance(closedMs)
  await Promise.all([maintenance.close().then(note('done')), clock.advance(1_000)])
  expect(steps).toEqual(expected)
})

import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedNetwork } from '../../../../src/core/ports/simulated/http.ts'
import { Tracing } from '../../../../src/server/tracing/tracing.ts'

it.each([
  ['nothing', () => {}, true],
  ['a shutdown', (tracing) => tracing.close(), false],
  ['a reload without tracing', (tracing) => tracing.apply(null), false],
])('%s happens while the exporter is loaded', async (_, interrupt, isOn) => {
  const clock = simulatedClock(0)
  const http = simulatedNetwork(clock, seededRng(1)).http('us')
  const tracing = new Tracing({ clock, http, logger: silentLogger, resource: {} })
  await Promise.all([
    tracing.apply({ endpoint: '127.0.0.1:4318', headers: {}, samplingFraction: 1 }),
    interrupt(tracing),
  ])
  expect(tracing.isOn).toBe(isOn)
})

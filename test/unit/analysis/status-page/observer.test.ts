import { expect, it } from 'vitest'
import { Observer } from '../../../../src/analysis/status-page/observer.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { sourcesOf } from '../../../../src/server/status-page/sources.ts'

const nowMs = 1e12
const labels = ['instance', 'db', 'job', 'postgres']
const target = { labels, allLabels: labels, url: 'http://db:9187/metrics', intervalMs: 60_000, timeoutMs: 10_000 }

/** A digit for each minute up to now. */
const seriesOf = (metric: string, minutes: string) => ({
  labels: ['__name__', metric, ...labels],
  times: Float64Array.from(minutes, (_, index) => nowMs + (index + 1 - minutes.length) * 60_000),
  values: Float64Array.from(minutes, Number),
})

it.each([
  ['1111111', [], 'up'],
  ['1111110', ['pending'], 'up'],
  ['1111100', [], 'unknown'],
  ['1111000', ['firing'], 'down'],
  ['1000000', [], 'down'],
])('an exporter that responds with pg_up %s, and whose PostgresDown is %j, is %s', async (pgUp, states, expected) => {
  const alerts = states.map((state) => ({ labels, state }))
  const stored = [seriesOf('up', '1111111'), seriesOf('pg_up', pgUp)]
  const sources = {
    ...sourcesOf({ backend: {}, maintenance: { list: () => [] } }),
    targets: () => ({ customized: () => [], find: () => target }),
    ruleGroups: async () => [{ rules: [{ kind: 'alerting', name: 'PostgresDown', annotations: [], alerts }] }],
    samples: async ([names]) => stored.filter((series) => new RegExp(`^(${names.value})$`).test(series.labels[1])),
  }
  const choices = {
    settings: { current: {} },
    services: { list: () => [{ id: 'db', name: 'Database', checks: [{ job: 'postgres', instance: 'db' }] }] },
    notes: { list: () => [] },
  }
  const observer = new Observer(choices, sources, { of: async () => [] }, simulatedClock(nowMs))
  expect((await observer.observe()).services[0].state).toBe(expected)
})

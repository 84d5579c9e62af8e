import { expect, it } from 'vitest'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { QueriedMetrics } from '../../../../src/storage/shards/worker/queried-metrics.ts'

const clock = simulatedClock(1_800_000_000_000)
const namesIn = (queried: QueriedMetrics): string[] => queried.state().names.map(([name]) => name)

function query(queried: QueriedMetrics, names: readonly string[]): QueriedMetrics {
  for (const value of names) queried.queried([{ name: '__name__', kind: '=', value }])
  return queried
}

it.each([
  [100, 20_000],
  [4_000, 500],
])('of names with %d characters, the last %d are remembered, also by the next worker', (length, kept) => {
  const names = Array.from({ length: kept + 20 }, (_, i) => String(i).padEnd(length, 'x'))
  const first = query(new QueriedMetrics(clock), names.slice(0, -10))
  // A name that is read again counts once
  const next = query(new QueriedMetrics(clock, first.state()), [...names.slice(-10), ...names.slice(-10)])
  expect(namesIn(next)).toEqual(names.slice(-kept))
})

import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { availabilityPercent, printPercent } from '../../../../protocols/http/availability/reports.ts'
import { statesOf } from '../../../../src/analysis/availability/states.ts'
import { noRuns, runsOfSamples } from '../../../../src/core/model/runs/sample-runs.ts'

const always = { startMs: -Infinity, endMs: Infinity }
const runsOf = (samples: readonly (readonly number[])[]) =>
  runsOfSamples({
    times: Float64Array.from(samples, ([timeMs]) => timeMs),
    values: Float64Array.from(samples, ([, value]) => value),
    length: samples.length,
  })

/** Checks are `seconds:value`, where x is a staleness marker. Returns the spans as `state start-end`. */
function check(text: string, { interval = 0, windows = [] as number[][], owned = always } = {}): string {
  const samples = text.split(' ').map((word) => word.split(':').map((part, i) => Number(part) * (i === 0 ? 1000 : 1)))
  const spans = statesOf({
    checks: runsOf(samples),
    intervals: interval === 0 ? noRuns : runsOf(samples.map(([timeMs]) => [timeMs, interval])),
    owned,
    windows: windows.map(([start, end], i) => ({ id: `w${i}`, startMs: start * 1000, endMs: end * 1000 })),
  })
  return spans
    .map((span) => `${span.maintenanceId ?? span.state} ${span.startMs / 1000}-${span.endMs / 1000}`)
    .join(', ')
}

// prettier-ignore
it.each([
  ['holds until the next check', '0:1 10:0 20:1', { interval: 10 }, 'up 0-10, down 10-20, up 20-40'],
  ['holds for two intervals before a gap', '0:1 10:0 100:1', { interval: 10 }, 'up 0-10, down 10-30, up 100-120'],
  ['ends at a staleness marker', '0:1 10:x 20:1 30:x', { interval: 10 }, 'up 0-10, up 20-30'],
  ['sees even gaps by the recorded interval', '0:1 60:1 120:1', { interval: 10 }, 'up 0-20, up 60-80, up 120-140'],
  ['takes a repeated distance for the interval', '0:1 300:1 600:0 9000:1 9300:1 9600:1', {}, 'up 0-600, down 600-1200, up 9000-10200'],
  ['follows a change of that distance', '0:1 10:1 20:1 120:1 420:1 720:1', {}, 'up 0-40, up 120-1320'],
  ['does not take the gaps around a check for its interval', '0:1 10:1 20:1 5000:0 9000:1 9010:1 9020:1', {}, 'up 0-40, down 5000-5120, up 9000-9040'],
  ['allows for jitter', '0:1 61.5:1 119.2:1 180.9:1 240:x', {}, 'up 0-240'],
  ['counts only downtime as maintenance', '0:1 10:0 20:0 30:1', { interval: 10, windows: [[5, 15], [12, 25]] }, 'up 0-10, w0 10-15, w1 15-25, down 25-30, up 30-50'],
  ['counts only the checks that are owned', '0:1 10:1 20:1 30:1 40:1', { interval: 10, owned: { startMs: 5_000, endMs: 25_000 } }, 'up 10-30'],
])('%s', (_, checks, options, expected) => {
  expect(check(checks, options)).toBe(expected)
})

it('gives the times of a loop over the checks, whatever their jitter and gaps', async () => {
  const distance = fc.oneof(
    { arbitrary: fc.integer({ min: 14_600, max: 15_400 }), weight: 8 },
    fc.integer({ min: 1, max: 29_000 }),
    fc.integer({ min: 31_000, max: 900_000 }),
  )
  const value = fc.constantFrom(1, 1, 1, 1, 1, 0, 0, NaN)
  await fc.assert(
    fc.property(fc.array(fc.tuple(distance, value), { maxLength: 60, size: 'max' }), (steps) => {
      let timeMs = 0
      const samples = steps.map(([distanceMs, result]) => [(timeMs += distanceMs), result])
      const expected = { up: 0, down: 0, maintenance: 0 }
      for (const [i, [atMs, result]] of samples.entries()) {
        const heldMs = Math.min(30_000, (samples[i + 1]?.[0] ?? Infinity) - atMs)
        if (!Number.isNaN(result)) expected[result === 1 ? 'up' : 'down'] += heldMs
      }

      const intervals = runsOf(samples.map(([atMs]) => [atMs, 15]))
      const actual = { up: 0, down: 0, maintenance: 0 }
      for (const span of statesOf({ checks: runsOf(samples), intervals, owned: always, windows: [] }))
        actual[span.state] += span.endMs - span.startMs
      expect(actual).toEqual(expected)
    }),
  )
})

it.each([
  [9_996, 4, '99.96 %'],
  [400 * 86_400_000, 1, '99.999 %'],
  [2, 1, '66.666 %'],
  [5, 0, '100 %'],
  [0, 0, 'no data'],
])('rounds %d up and %d down to %s', (upMs, downMs, text) => {
  expect(printPercent(availabilityPercent({ upMs, downMs }))).toBe(text)
})

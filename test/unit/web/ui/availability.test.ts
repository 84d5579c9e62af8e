import { expect, it } from 'vitest'
import { noDurations } from '../../../../protocols/http/availability/reports.ts'
import { distinctionsOf, figureNotes, figureText, worstFirst } from '../../../../src/web/ui/availability/texts.ts'
import { barPaths } from '../../../../src/web/ui/pages/availability/bar-paths.ts'

const [hourMs, dayMs] = [3_600_000, 86_400_000]
const target = (durations, runs = null) => ({
  total: { ...noDurations, ...durations },
  days: [{ ...noDurations, ...durations }],
  runs: runs && { total: runs, days: [runs] },
})

it.each([
  [target({ upMs: dayMs }), '100 %', ['up']],
  [target({ upMs: dayMs - 1, downMs: 1 }), '99.999 %', ['down', 'up']],
  [target({ unknownMs: dayMs }), 'no data, 1 d unknown', ['unknown']],
  [target({ upMs: 18 * hourMs, unknownMs: 6 * hourMs }), '100 %, 6 h unknown', ['unknown', 'up']],
  [
    target({ upMs: 23 * hourMs, maintenanceMs: hourMs }),
    '100 %, 1 h maintenance (95.833 % with it)',
    ['maintenance', 'up'],
  ],
  [target({ upMs: dayMs }, { onTime: 22, late: 0, failed: 2 }), '22 of 24 on time, 2 failed', ['down', 'up']],
  [target({ upMs: dayMs }, { onTime: 0, late: 0, failed: 0 }), 'no runs', ['unknown']],
])('has texts and a bar for %j', (one, text, drawnStates) => {
  expect([figureText(one), ...figureNotes(one)].join(', ')).toBe(text)
  expect(Object.entries(barPaths(one)).flatMap(([state, path]) => (path === '' ? [] : state))).toEqual(drawnStates)
})

it('sorts the worst first, and those without a figure last', () => {
  const sorted = [target({ downMs: 1 }), target({ upMs: 9, downMs: 1 }), target({ upMs: 1 }), target({ unknownMs: 1 })]
  expect(worstFirst(sorted.toReversed())).toEqual(sorted)
})

it('tells targets of one name apart by the labels in which they differ', () => {
  const named = (id, name, labels) => ({ id, name, labels: { instance: name, zone: 'north', ...labels } })
  const targets = [
    named('1', 'db', { job: 'node' }),
    named('2', 'db', { job: 'pg' }),
    named('3', 'web', { job: 'node' }),
  ]
  expect(Object.fromEntries(distinctionsOf(targets))).toEqual({ 1: 'job=node', 2: 'job=pg' })
})

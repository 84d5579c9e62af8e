// The ticks of axes are round in their unit.
import { expect, it } from 'vitest'
import { axisTexts } from '../../../../src/web/ui/dashboard/panels/lines.ts'
import { tickSteps } from '../../../../src/web/ui/graphs/ticks.ts'

it.each([
  { unit: 's', least: 0.15, step: 0.2 },
  { unit: 's', least: 100, step: 120 },
  { unit: 's', least: 20_000, step: 21_600 },
  { unit: 's', least: 50_000, step: 86_400 },
  { unit: 'ms', least: 150, step: 200 },
  { unit: 'ms', least: 100_000, step: 120_000 },
  { unit: 'm', least: 100, step: 120 },
  { unit: 'h', least: 0.3, step: 0.5 },
  { unit: 'time', least: 1_000, step: 1_800 },
  { unit: 'dateTimeAsIso', least: 1_000_000, step: 1_800_000 },
  { unit: 'bytes', least: 1_000, step: 1_024 },
  { unit: 'short', least: 21, step: 25 },
])('the first step for $unit from $least on is $step', ({ unit, least, step }) => {
  expect(tickSteps(unit)).toEqual(tickSteps(unit).toSorted((a, b) => a - b))
  expect(tickSteps(unit).find((one) => one >= least)).toBe(step)
})

it.each([
  ['s', [0, 0.5, 1], ['0 s', '500 ms', '1 s']],
  ['s', [50, 60, 70], ['50 s', '1 min', '1 min 10 s']],
  ['s', [-180, 21_600, null], ['-3 min', '6 h', '']],
  ['s', [3_460_500, 60.1], ['40 d 1 h 15 min', '1 min 100 ms']],
  ['ms', [180_000], ['3 min']],
  ['ns', [180e9], ['3 min']],
  ['h', [0.1, 36], ['6 min', '1 d 12 h']],
  ['short', [180], ['180']],
])('%s %j are labelled %j', (unit, ticks, texts) => expect(axisTexts(ticks, { unit })).toEqual(texts))

// The ticks of axes are round in their unit.
import { expect, it } from 'vitest'
import { axisTexts } from '../../../src/ui/dashboard/panels/lines.ts'
import { tickSteps } from '../../../src/ui/graphs/ticks.ts'

it.each([
  ['s', 0.15, 0.2],
  ['s', 100, 120],
  ['s', 20_000, 21_600],
  ['s', 50_000, 86_400],
  ['ms', 150, 200],
  ['ms', 100_000, 120_000],
  ['m', 100, 120],
  ['h', 0.3, 0.5],
  ['time', 1_000, 1_800],
  ['dateTimeAsIso', 1_000_000, 1_800_000],
  ['bytes', 1_000, 1_024],
  ['short', 21, 25],
])('the first step for %s from %d on is %d', (unit, least, step) => {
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

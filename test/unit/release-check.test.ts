import { expect, it } from 'vitest'
import { tableOf, verdictOf } from '../release/results.ts'

it.each([
  [true, '3 passed, 0 failed, 0 skipped', false, 'passed'],
  [true, '3 passed, 0 failed, 1 skipped', true, 'passed'],
  [true, '3 passed, 0 failed, 1 skipped', false, 'incomplete'],
  [true, '0 passed, 0 failed, 4 skipped', true, 'could not run'],
  [true, '', false, 'could not run'],
  [true, '3 passed, 1 failed, 0 skipped\n3 passed, 0 failed, 0 skipped', false, 'failed'],
  [false, '3 passed, 0 failed, 0 skipped', false, 'failed'],
])('success %s with %j, skips allowed %s: %s', (isSuccess, log, maySkip, outcome) => {
  expect(verdictOf(isSuccess, log, maySkip).outcome).toBe(outcome)
})

it('the table counts only the latest run of each step on this commit as a pass', () => {
  const steps = [{ name: 'a' }, { name: 'part', partOf: 'a' }, { name: 'b' }, { name: 'c' }, { name: 'd' }]
  const runs = ['a new failed', 'a new passed', 'a old failed', 'b old passed', 'c new passed', 'c new unfinished'].map(
    (text, i) => {
      const [step, commit, outcome] = text.split(' ')
      return {
        step,
        commit,
        outcome,
        detail: '',
        command: step === 'b' ? 'TWIN_SEED=7' : '',
        startMs: i,
        endMs: i + 90_000,
      }
    },
  )
  expect(tableOf(steps, runs, 'new').replace(/ +/g, ' ').split('\n').slice(2)).toEqual([
    '| a | passed | new | 1.5 | earlier failed runs: 1 |',
    '| part | passed | new | | as part of a |',
    '| b | passed | old (other) | 1.5 | seed 7 |',
    '| c | unfinished | new | 1.5 | |',
    '| d | not run | | | |',
    '',
    '2 of 5 steps have passed on new',
  ])
})

it.each([
  [
    ['part failed', 'part unfinished', 'a passed'],
    '| part | passed | new | | as part of a; earlier failed runs: 1; earlier unfinished runs: 1 |',
  ],
  [['a passed', 'a failed'], '| part | not run | | | |'],
])('a step that another one includes, after %j', (texts, row) => {
  const runs = texts
    .map((text) => text.split(' '))
    .map(([step, outcome], startMs) => ({ step, outcome, startMs, commit: 'new' }))
  expect(
    tableOf([{ name: 'part', partOf: 'a' }], runs, 'new')
      .replace(/ +/g, ' ')
      .split('\n')[2],
  ).toBe(row)
})

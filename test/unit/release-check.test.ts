import { expect, it } from 'vitest'
import { peersIn, versionIn } from '../release/peers.ts'
import { tableOf, verdictOf } from '../release/results.ts'
import { stepsOf } from '../release/steps.ts'
import * as events from '../support/machines/events.ts'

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

it.each([
  { name: 'Prometheus', output: 'prometheus, version 2.42.0+ds (branch: debian/sid)', version: '2.42.0' },
  { name: 'NATS', output: 'nats-server: v2.15.3', version: '2.15.3' },
  { name: 'MinIO', output: 'minio version RELEASE.2025-01-20T14-49-07Z\nRuntime: go1.23.5', version: '2025-01-20' },
  {
    name: 'a build from source',
    output: 'prometheus, version  (branch: )\n  go version:  go1.25.1',
    version: 'of unknown version',
  },
])('reads the version of $name', ({ output, version }) => {
  expect(versionIn(output)).toBe(version)
})

it('the table names each peer of a run once', () => {
  const peers = peersIn('peer: NATS 2.15.3\nlost peer: b\npeer: Prometheus 2.42.0\npeer: NATS 2.15.3')
  const run = { step: 'a', commit: 'new', outcome: 'passed', detail: '1 passed', startMs: 0, endMs: 0, peers }

  expect(tableOf([{ name: 'a' }], [run], 'new')).toContain('| 1 passed; NATS 2.15.3, Prometheus 2.42.0 |')
})

it.each([
  { prefix: 'machines-', others: [events.senderReachesOneSide(1), events.natsReturnsEmpty] },
  { prefix: 'joined-', others: [] },
])('exactly one of the steps $prefix runs each event', ({ prefix, others }) => {
  const patterns = stepsOf('6b3aa632')
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ command }) => new RegExp(/ROWS='(.*)'/.exec(command)[1]))

  for (const { name } of [...events.eachMachineInTurn(3), ...others]) {
    const matching = patterns.filter((pattern) => pattern.test(`3 machines: ${name}`))
    expect(matching, name).toHaveLength(1)
  }
})

it('the commit decides the seeds of 200 different simulations', () => {
  const seedsOf = (commit) =>
    stepsOf(commit).flatMap(({ command }) => {
      const [, runs = 0, first] = /^RUNS=(\d+) SEED=(\d+)/.exec(command) ?? []
      return Array.from({ length: Number(runs) }, (_, i) => Number(first) + i)
    })

  expect(stepsOf('6b3aa632')).toEqual(stepsOf('6b3aa632'))
  expect(new Set([...seedsOf('6b3aa632'), ...seedsOf('d97f5c85')]).size).toBe(400)
})

import { expect, it } from 'vitest'
import { openRules, statusOf } from '../../../../src/alerting/rules/rule-state.ts'
import { nameOf } from '../../../../src/analysis/status-page/chosen-checks.ts'
import { Histories } from '../../../../src/analysis/status-page/histories.ts'
import { Observer } from '../../../../src/analysis/status-page/observer.ts'
import { siteRules } from '../../../../src/config/built-in-rules/checks.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { mergeLabels } from '../../../../src/core/model/labels.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { stableFeatures } from '../../../../src/promql/parse/parse.ts'
import { sourcesOf } from '../../../../src/server/status-page/sources.ts'

const nowMs = 1e12
const labels = ['instance', 'db', 'job', 'postgres']
const target = {
  labels,
  allLabels: labels,
  url: 'http://db:9187/metrics',
  intervalMs: 60_000,
  timeoutMs: 10_000,
}

/** A digit for each minute up to now. */
const seriesOf = (metric: string, minutes: string) => ({
  labels: ['__name__', metric, ...labels],
  times: Float64Array.from(minutes, (_, index) => nowMs + (index + 1 - minutes.length) * 60_000),
  values: Float64Array.from(minutes, Number),
})

/** In place of figures, a history has the targets that were selected for it. */
function historiesOf(reported, clock) {
  const report = async ({ groups }) => ({
    report: { period: {}, targets: reported },
    groups: groups.map((selected) => ({ total: { selected }, days: [] })),
  })
  return new Histories({ report }, clock)
}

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
    targets: () => ({ customized: () => [], all: () => [target] }),
    ruleGroups: async () => [
      { rules: [{ kind: 'alerting', name: 'PostgresDown', query: 'pg_up == 0', labels: [], annotations: [], alerts }] },
    ],
    samples: async ([names]) => stored.filter((series) => new RegExp(`^(${names.value})$`).test(series.labels[1])),
  }
  const choices = {
    settings: { current: {} },
    services: {
      list: () => [
        { id: 'db', name: 'Database', checks: [{ job: 'postgres', instance: 'db', team: '', distinctions: [] }] },
      ],
    },
    notes: { list: () => [] },
  }
  const observer = new Observer(choices, sources, { of: async () => [] }, simulatedClock(nowMs))
  expect((await observer.observe()).services[0].state).toBe(expected)
})

it('shows neither the outage nor the history of another team whose target has the same name', async () => {
  const results = { red: '1111111', blue: '1111000' }
  const teams = Object.keys(results)
  const labelsOf = (team: string) => [...labels, 'team', team]
  const targets = teams.map((team) => ({ ...target, labels: labelsOf(team) }))
  const alerts = [{ labels: labelsOf('blue'), state: 'firing' }]
  const sources = {
    ...sourcesOf({ backend: {}, maintenance: { list: () => [] } }),
    targets: () => ({ customized: () => [], all: () => targets }),
    ruleGroups: async () => [
      { rules: [{ kind: 'alerting', name: 'TargetDown', query: 'up == 0', labels: [], annotations: [], alerts }] },
    ],
    samples: async () =>
      teams.map((team) => ({ ...seriesOf('up', results[team]), labels: ['__name__', 'up', ...labelsOf(team)] })),
  }
  const name = { job: 'postgres', instance: 'db' }
  const services = teams.map((team) => ({
    id: team,
    name: team,
    checks: [{ ...name, team, distinctions: [{ name: 'team', value: team }] }],
  }))
  const choices = { settings: { current: {} }, services: { list: () => services }, notes: { list: () => [] } }
  const reported = teams.map((team) => ({ id: team, name: 'db', labels: { ...name, team }, selectedBy: ['db'] }))

  const clock = simulatedClock(nowMs)
  const status = await new Observer(choices, sources, historiesOf(reported, clock), clock).observe()
  expect(status.services).toMatchObject([
    { state: 'up', history: { total: { selected: ['red'] } } },
    { state: 'down', history: { total: { selected: ['blue'] } } },
  ])
})

/** Shows a target for each team of `results`. A real rule sets the team `ofRule`, and fires for teams in turn. */
async function statesOfNamesakes(results: Record<string, string>, ofRule: string, firingTeams = ['blue']) {
  const labelsOf = (team: string) => (team === '' ? labels : [...labels, 'team', team])
  const all = Object.keys(results).map((team) => ({ ...target, labels: labelsOf(team) }))
  const targets = { customized: () => [], all: () => all }
  const annotations = ['promhive_target_down', 'true']
  const ofRuleLabels = ['cause', '', 'team', ofRule]
  const options = { kind: 'alert', name: 'Own', expr: 'healthy == 0', forMs: 0, labels: ofRuleLabels, annotations }
  const [rule] = finishSteps(openRules({ labels: [], rules: [options] }, { features: stableFeatures, flags: {} }))
  for (const [index, team] of firingTeams.entries())
    await rule.alerting.evaluate(
      { labels: [['cause', `${index}`, ...labelsOf(team)]], values: [0] },
      { timeMs: nowMs, limit: 0, expanded: () => {} },
    )
  const sources = {
    ...sourcesOf({ backend: {}, maintenance: { list: () => [] } }),
    targets: () => targets,
    ruleGroups: async () => [{ rules: [statusOf(rule)] }],
    samples: async () =>
      Object.keys(results).map((team) => ({
        ...seriesOf('up', results[team]),
        labels: ['__name__', 'up', ...labelsOf(team)],
      })),
  }
  const services = all.map((one, index) => ({ id: `${index}`, name: `${index}`, checks: [nameOf(one, targets)] }))
  const choices = { settings: { current: {} }, services: { list: () => services }, notes: { list: () => [] } }
  const status = await new Observer(choices, sources, { of: async () => [] }, simulatedClock(nowMs)).observe()
  return status.services.map(({ state }) => state)
}

it.each([
  ['sets the team of the healthy one', { ops: '1111111', blue: '1111100' }, 'ops'],
  ['sets a third team', { red: '1111111', blue: '1111100' }, 'ops'],
  ['removes the team', { '': '1111111', blue: '1111100' }, ''],
  ['names its team, and no check has failed', { red: '1111111', blue: '1111111' }, 'blue'],
  ['names its team, and a scrape of the other has just failed', { red: '1111110', blue: '1111111' }, 'blue'],
  ['names its team, and a scrape of the other has failed before', { red: '1111011', blue: '1111111' }, 'blue'],
])('of two namesakes, only the one with the alert is down if the rule %s', async (_, results, ofRule) => {
  expect(await statesOfNamesakes(results, ofRule)).toEqual(['up', 'down'])
})

it('another cause does not make it unclear whose alert it is', async () => {
  expect(await statesOfNamesakes({ red: '1111111', blue: '1111000' }, 'ops', ['blue', 'blue'])).toEqual(['up', 'down'])
})

it('an alert that one failure of a namesake has continued makes neither of them down', async () => {
  expect(await statesOfNamesakes({ red: '1111110', blue: '1100011' }, 'ops', ['blue', 'red'])).toEqual([
    'unknown',
    'unknown',
  ])
})

/** The state of the first target while the rule fires for a series with the labels `firing`. `_` is no sample. */
async function stateOfFirst(
  present: string[][],
  results: [string[], string][],
  rule: object,
  firing: string[],
  url = target.url,
) {
  const withName = (more: string[]) => mergeLabels(labels, more)
  const all = present.map((more) => ({ ...target, url, labels: withName(more) }))
  const targets = { customized: () => [], all: () => all }
  const alerts = [{ labels: withName(firing), state: 'firing' }]
  const annotations = ['promhive_target_down', 'true']
  const sources = {
    ...sourcesOf({ backend: {}, maintenance: { list: () => [] } }),
    targets: () => targets,
    ruleGroups: async () => [{ rules: [{ kind: 'alerting', name: 'Own', labels: [], annotations, alerts, ...rule }] }],
    samples: async () =>
      results.map(([more, minutes]) => {
        const { times, values } = seriesOf('up', minutes)
        const isThere = (_, index) => minutes[index] !== '_'
        const series = ['__name__', 'up', ...withName(more)]
        return { labels: series, times: times.filter(isThere), values: values.filter(isThere) }
      }),
  }
  const services = [{ id: 'db', name: 'Database', checks: [nameOf(all[0], targets)] }]
  const choices = { settings: { current: {} }, services: { list: () => services }, notes: { list: () => [] } }
  const status = await new Observer(choices, sources, { of: async () => [] }, simulatedClock(nowMs)).observe()
  return status.services[0].state
}

const [red, blue, eu, us] = [['team', 'red'], ['team', 'blue'], ['place', 'eu'], ['place', 'us']] // prettier-ignore
const plain = { query: 'healthy == 0' }
const { expr: builtInQuery } = siteRules({ downAfterMs: 60_000, scrapeIntervalMs: 15_000, jobs: new Set() }).find(
  ({ name }) => name === 'SiteDown',
)
const builtIn = { name: 'TargetDown', query: builtInQuery, isBuiltIn: true }

// prettier-ignore
it.each([
  ['its second place', [eu, us], [[eu, '1111'], [us, '1111']], plain, us, 'down'],
  ['its second place, built in', [eu, us], [[eu, '1111'], [us, '1111']], builtIn, us, 'down'],
  ['its former labels', [red], [[blue, '111___'], [red, '___111']], plain, blue, 'down'],
  ['a team from a join', [[]], [[[], '1111']], plain, blue, 'down'],
  ['its former labels, built in', [red], [[blue, '100___'], [red, '___111']], builtIn, blue, 'down'],
  ["a team of the exporter's own, built in", [[]], [[[], '1111']], builtIn, blue, 'down'],
  ["an agent's namesake", [[]], [[[], '1111111'], [eu, '0000000']], builtIn, eu, 'up'],
  ['itself, beside that of an agent', [[]], [[[], '1111'], [eu, '1111']], builtIn, [], 'down'],
  ['a federated namesake', [us], [[eu, '0000000'], [us, '1111111']], builtIn, eu, 'up'],
  ['a team that it had for a while', [red], [[red, '11____1'], [blue, '__1000_']], builtIn, blue, 'down'],
  ['a label that it had for a while', [[]], [[[], '11____1'], [blue, '__1000_']], plain, blue, 'down'],
  ['its former labels, after a brief overlap', [red], [[blue, '1111__'], [red, '__1111']], plain, blue, 'down'],
  ['a removed namesake', [red], [[blue, '0000__'], [red, '111111']], plain, blue, 'up'],
  ['itself, built in', [red, blue], [[red, '1111'], [blue, '1111']], builtIn, red, 'down'],
  ['itself without a team, built in', [[], blue], [[[], '1111'], [blue, '1111']], builtIn, [], 'down'],
  ['a namesake, built in', [red, blue], [[red, '1111'], [blue, '1111']], builtIn, blue, 'up'],
  ['a namesake, in a copy of a built-in rule', [red, blue], [[red, '1111']], { query: builtInQuery }, blue, 'up'],
])('a check with an alert for %s', async (_, present, results, rule, firing, expected) => {
  expect(await stateOfFirst(present, results, rule, firing)).toBe(expected)
})

it('an alert does not count for the target of its series if its rule names another', async () => {
  const alerts = [
    { labels: ['instance', 'cache', 'job', 'postgres'], overriddenLabels: ['instance', 'db'], state: 'firing' },
  ]
  expect(await stateOfFirst([[]], [[[], '1111']], { ...plain, labels: ['instance', 'cache'], alerts }, [])).toBe('up')
})

it.each([
  ['1111', 'up'],
  ['0000', 'unknown'],
])('a target of /probe without probe_success, whose scrapes are %s, is %s', async (minutes, expected) => {
  const url = 'http://exporter/probe?target=db'
  expect(await stateOfFirst([[]], [[[], minutes]], { ...plain, alerts: [] }, [], url)).toBe(expected)
})

/** Shows the target `db` of the team red. `world` has the series and the firing alerts by team, and can be changed. */
function observerOfRed(
  world: { team: string; results: Record<string, string>; firing: string[] },
  ruleLabels: string[] = [],
  overriddenLabels?: string[],
) {
  const labelsOf = (team: string) => [...labels, 'team', team]
  const targets = () => ({ customized: () => [], all: () => [{ ...target, labels: labelsOf(world.team) }] })
  const alerts = () => world.firing.map((team) => ({ labels: labelsOf(team), overriddenLabels, state: 'firing' }))
  const sources = {
    ...sourcesOf({ backend: {}, maintenance: { list: () => [] } }),
    targets,
    ruleGroups: async () => [
      {
        rules: [
          {
            kind: 'alerting',
            name: 'TargetDown',
            query: 'up == 0',
            labels: ruleLabels,
            annotations: [],
            alerts: alerts(),
          },
        ],
      },
    ],
    samples: async () =>
      Object.entries(world.results).map(([team, results]) => ({
        ...seriesOf('up', results),
        labels: ['__name__', 'up', ...labelsOf(team)],
      })),
  }
  const services = [{ id: 'db', name: 'Database', checks: [nameOf(targets().all()[0], targets())] }]
  const choices = { settings: { current: {} }, services: { list: () => services }, notes: { list: () => [] } }
  const reported = Object.keys(world.results).map((team) => ({
    id: team,
    labels: { job: 'postgres', instance: 'db', team },
    isRemoved: team !== world.team,
    selectedBy: ['db'],
  }))
  const clock = simulatedClock(nowMs)
  return new Observer(choices, sources, historiesOf(reported, clock), clock)
}

it('shows neither the alert nor the history of a namesake that came later and was removed', async () => {
  const observer = observerOfRed({ team: 'red', results: { red: '1111111', blue: '000000' }, firing: ['blue'] })
  expect((await observer.observe()).services).toMatchObject([
    { state: 'up', history: { total: { selected: ['red'] } } },
  ])
})

it('the last failures of a removed namesake do not count for an alert whose rule sets the team', async () => {
  const world = { team: 'red', results: { red: '1111111', blue: '0000000' }, firing: ['ops'] }
  expect((await observerOfRed(world, ['team', 'ops'], ['team', 'blue']).observe()).services).toMatchObject([
    { state: 'up' },
  ])
})

it('an outage goes on when its target gets another team', async () => {
  const world = { team: 'red', results: { red: '1110000' }, firing: ['red'] }
  const observer = observerOfRed(world)
  const state = async () => (await observer.observe()).services[0].state
  expect(await state()).toBe('down')
  world.team = 'blue'
  expect(await state()).toBe('down')
  world.firing = []
  expect(await state()).toBe('down')
})

it("a target recovers although a federated namesake's alert goes on", async () => {
  const world = { team: 'red', results: { red: '1110000', blue: '0000000' }, firing: ['red', 'blue'] }
  const observer = observerOfRed(world)
  expect((await observer.observe()).services[0].state).toBe('down')
  Object.assign(world, { results: { red: '1000011', blue: '0000000' }, firing: ['blue'] })
  expect((await observer.observe()).services[0].state).toBe('up')
})

it('a removed check keeps its own history beside a later namesake', async () => {
  const reported = [
    { id: 'red', labels: { job: 'postgres', instance: 'db', team: 'red' }, isRemoved: true, selectedBy: ['db'] },
    { id: 'blue', labels: { job: 'postgres', instance: 'db', team: 'blue' }, isRemoved: false, selectedBy: ['db'] },
  ]
  const check = { job: 'postgres', instance: 'db', team: 'red', distinctions: [] }
  const histories = historiesOf(reported, simulatedClock(nowMs))
  expect(await histories.of([[check]], 'UTC', new Set())).toMatchObject([{ total: { selected: ['red'] } }])
})

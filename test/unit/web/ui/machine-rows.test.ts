// test/e2e/machines.long.test.ts runs the query itself.
import { expect, it } from 'vitest'
import { machinesOf } from '../../../../src/web/ui/pages/overview/machine-rows.ts'

const results = (instance, values, labels = {}) =>
  Object.entries(values).map(([name, value]) => ({
    metric: { instance, ...labels, promhive_expression: name },
    value: [0, String(value)],
  }))
const healthy = { seen: 240, age: 5, cpu: 0.1, memory: 0.2, disk: 0.3 }
const alert = (labels, fate = 'active') => ({ alert: { labels }, fate })

it('puts the worst first', () => {
  const changes = {
    down: { down: 0 },
    paged: {},
    warned: {},
    full: { disk: 0.9 },
    late: { age: 61 },
    busy: { cpu: 0.8 },
    half: { memory: 0.5 },
    m2: {},
    m10: {},
  }
  const samples = Object.entries(changes).flatMap(([name, change]) => results(name, { ...healthy, ...change }))
  const alerts = [
    alert({ instance: 'paged' }),
    alert({ instance: 'warned', severity: 'warning' }),
    alert({ instance: 'm10' }, 'silenced'),
  ]
  expect(machinesOf(samples.toReversed(), alerts).map(({ instance }) => instance)).toEqual(Object.keys(changes))
})

it.each([
  { name: 'down after a failed scrape', values: { ...healthy, down: 0 }, state: 'down', count: 0 },
  { name: 'missing without a current scrape', values: { seen: 100, cpu: 0.5 }, state: 'missing', count: 0 },
  { name: 'up for a minute', values: { ...healthy, age: 60 }, state: 'up', count: 3 },
  { name: 'missing after a minute', values: { ...healthy, age: 61 }, state: 'missing', count: 0 },
  { name: 'up for three long intervals', values: { ...healthy, seen: 60, age: 180 }, state: 'up', count: 3 },
  {
    name: 'missing after three long intervals',
    values: { ...healthy, seen: 60, age: 181 },
    state: 'missing',
    count: 0,
  },
  { name: 'up without an invalid value', values: { ...healthy, memory: NaN }, state: 'up', count: 2 },
])('a machine is $name', ({ values, state, count }) => {
  expect(machinesOf(results('a', values), []).map((one) => [one.state, Object.keys(one.usage).length])).toEqual([
    [state, count],
  ])
})

it('keeps machines with one address apart, and their alerts', () => {
  const samples = [
    ...results('a', healthy, { team: 'x' }),
    ...results('a', { down: 0 }, { team: 'y' }),
    ...results('a', healthy),
  ]
  const machines = machinesOf(samples, [alert({ instance: 'a', team: 'x' })])
  expect(machines.map(({ distinction, state, alerts }) => [distinction, state, alerts.length])).toEqual([
    [{ team: 'y' }, 'down', 0],
    [{ team: 'x' }, 'up', 1],
    [{ team: '' }, 'up', 0],
  ])
})

it('shows a machine once after it has got another label', () => {
  const samples = [...results('a', healthy, { rack: '1' }), ...results('a', { seen: 9, cpu: 1 })]
  expect(machinesOf(samples, [])).toMatchObject([{ state: 'up', usage: { cpu: { ratio: 0.1 } } }])
})

it.each([
  ['web1:8080', ['web1:9100']],
  ['WEB1', ['web1:9100']],
  ['https://web1:8443/health', ['web1:9100']],
  ['[::1]:8080', ['[::1]:9100']],
  ['db:5432', ['10.0.0.1:9100']],
  ['web10:8080', []],
  ['proxy:8080', []],
  ['proxy:9101', ['proxy:9101']],
  [undefined, []],
])('an alert of %s is shown beside %j', (instance, expected) => {
  const samples = ['web1:9100', '[::1]:9100', '10.0.0.1:9100', 'proxy:9101', 'proxy:9102'].flatMap((one) =>
    results(one, healthy),
  )
  const machines = machinesOf(
    [...samples, ...results('10.0.0.1:9100', { name: 1 }, { nodename: 'db' })],
    [alert({ instance, job: 'app' })],
  )
  expect(machines.filter(({ alerts }) => alerts.length > 0).map((one) => one.instance)).toEqual(expected)
})

// Rule groups move between nodes while their alerts begin, fire and end. ALERTS must be that of a server that never
// stopped.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelValue } from '../../src/core/model/labels.ts'
import { groupPhaseMs, slotBefore } from '../../src/alerting/rules/slots.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const intervalMs = 10_000
/** The alerts of a group in successive slots. Each group is one slot ahead of the previous one. */
const cycle = ['Down pending', 'Down pending', 'Down firing,Over firing', 'Down firing,Over firing', '', '']
const groups = cycle.map((_, i) => ({
  name: `g${i}`,
  labels: { group: `g${i}` },
  rules: [
    { alert: 'Down', expr: `(floor(vector(time() / 10)) + ${i}) % 6 < 4`, for: '20s' },
    { alert: 'Over', expr: `count(ALERTS{alertname="Down", alertstate="firing", group="g${i}"})` },
  ],
}))

it('ALERTS is exact through a join, a crash, a restart and a drain', { timeout: 120_000 }, async () => {
  const configuration = configurationOf({
    '/prometheus.yml': 'global: {evaluation_interval: 10s}\nrule_files: [/rules.yml]',
    '/rules.yml': JSON.stringify({ groups }),
  })
  const rng = seededRng(Number(process.env['SEED'] ?? 1))
  const world = new HiveWorld(rng.fork(), { shards: 2, chunkRangeMs: 7_200_000, configuration: () => configuration })
  const { clock } = world
  calm(world)
  for (const name of ['a', 'b']) {
    world.startNode(name)
    await clock.advance(2_000)
  }
  await clock.advance(80_000)
  const startMs = clock.nowMs()
  for (const event of [
    () => world.startNode('c'),
    () => world.crash('a'),
    () => world.startNode('a'),
    () => world.restartNode('b', () => {}),
    () => world.node('a').membership.drain(world.node('c').membership.number),
  ]) {
    await world.run(Promise.resolve(event()))
    await clock.advance(40_000 + rng.below(intervalMs))
  }
  const endMs = clock.nowMs() - intervalMs
  const wrong = []
  for (const [i, { name }] of groups.entries())
    for (
      let ms = slotBefore(startMs, intervalMs, groupPhaseMs('rules.yml', name, intervalMs));
      ms < endMs;
      ms += intervalMs
    ) {
      const { labels } = await world.run(
        world.node('a').roles.queries.ruleQuery(`ALERTS{group="${name}"}`, ms, new Cancel()),
      )
      const found = labels.map((one) => `${labelValue(one, 'alertname')} ${labelValue(one, 'alertstate')}`).sort()
      const wanted = cycle[(Math.floor(ms / intervalMs) + i) % cycle.length]
      if (found.join() !== wanted) wrong.push(`${name} after ${ms - startMs} ms: [${found}], not [${wanted}]`)
    }
  world.end()
  expect(wrong).toEqual([])
})

it.each([
  { downMs: 80_000, isEmbedded: true },
  { downMs: 40_000, isEmbedded: false },
])(
  'slots from a downtime of the whole hive neither page nor resolve: %j',
  { timeout: 120_000 },
  async ({ downMs, isEmbedded }) => {
    const rules = [
      { record: 'recorded', expr: 'up' },
      { alert: 'Lasting', expr: 'rate(requests[40s]) > 0', for: '2m' },
      { alert: 'Brief', expr: 'failing == 1', for: '3m' },
    ]
    const names = ['g0', 'g1', 'g2', 'g3', 'g4']
    const { settings, loaded } = configurationOf({
      '/prometheus.yml': JSON.stringify({
        global: { scrape_interval: '15s', evaluation_interval: '30s' },
        rule_files: ['/rules.yml'],
        scrape_configs: [{ job_name: 'j', static_configs: [{ targets: ['h:80'] }] }],
        alerting: { alertmanagers: isEmbedded ? [] : [{ static_configs: [{ targets: ['10.0.1.1:9093'] }] }] },
      }),
      '/rules.yml': JSON.stringify({ groups: names.map((name) => ({ name, labels: { instance: name }, rules })) }),
    })
    // The default. With the simulator's, a separate Alertmanager lets the alerts expire during the downtime
    const configuration = {
      loaded,
      settings: { ...settings, flags: { ...settings.flags, 'rules.alert.resend-delay': 60_000 } },
    }
    const world = new HiveWorld(seededRng(1), {
      shards: 2,
      chunkRangeMs: 7_200_000,
      isEmbedded,
      configuration: () => configuration,
    })
    const { clock, network } = world
    calm(world)
    network.serve('h', () => {
      const ms = clock.monotonicMs()
      const body = Buffer.from(`requests ${ms}\nfailing ${Number(ms > 135_000 && ms < 280_000)}\n`)
      return { status: 200, headers: { 'content-type': 'text/plain; version=0.0.4' }, body }
    })
    const pages: string[] = []
    network.serve('pager', ({ body }) => {
      for (const { labels, status } of JSON.parse(Buffer.from(body)).alerts)
        pages.push(`${labels.alertname} ${labels.instance} ${status}`)
      return { status: 200 }
    })
    if (!isEmbedded) world.startAlertmanager('10.0.1.1')
    async function run() {
      for (const name of 'abc') {
        world.startNode(name)
        await clock.advance(2_000)
      }
      await clock.advance(264_000)
    }
    await run()
    for (const name of 'abc') world.crash(name)
    await clock.advance(downMs)
    await run()
    world.end()
    expect(pages.sort()).toEqual(names.map((name) => `Lasting ${name} firing`))
  },
)

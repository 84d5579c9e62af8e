// Rule groups move between nodes while their alerts begin, fire and end. ALERTS must be that of a server that never stopped.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/base/cancel.ts'
import { seededRng } from '../../src/base/rng.ts'
import { labelValue } from '../../src/model/labels.ts'
import { groupPhaseMs, slotBefore } from '../../src/rules/slots.ts'
import { configurationOf } from '../../src/server/simulation/configuration.ts'
import { calm } from '../../src/server/simulation/faults.ts'
import { HiveWorld } from '../../src/server/simulation/hive-world.ts'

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
    for (let ms = slotBefore(startMs, intervalMs, groupPhaseMs('rules.yml', name, intervalMs)); ms < endMs; ms += intervalMs) {
      const { labels } = await world.run(world.node('a').roles.queries.ruleQuery(`ALERTS{group="${name}"}`, ms, new Cancel()))
      const found = labels.map((one) => `${labelValue(one, 'alertname')} ${labelValue(one, 'alertstate')}`).sort()
      const wanted = cycle[(Math.floor(ms / intervalMs) + i) % cycle.length]
      if (found.join() !== wanted) wrong.push(`${name} after ${ms - startMs} ms: [${found}], not [${wanted}]`)
    }
  world.end()
  expect(wrong).toEqual([])
})

// "Who was told" survives a restart of an Alertmanager.
import { expect, it } from 'vitest'
import { AlertIdentity } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { Decisions } from '../../../../src/alerting/alertmanager/notifying/decisions.ts'
import {
  DecisionsFile,
  decodeDecisions,
  encodeDecisions,
} from '../../../../src/alerting/alertmanager/notifying/decisions-file.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'

const down = (instance) => new AlertIdentity(['alertname', 'Down', 'instance', instance])

it('keeps what was decided, goes on with it, and passes over a file that makes no sense', async () => {
  const warnings = []
  const logger = { warn: (fields) => warnings.push(fields) }
  const clock = simulatedClock()
  const options = { disk: simulatedDisk(seededRng(1)), path: '/decisions.json', clock, logger, everyMs: 60_000 }
  const open = () => {
    const decisions = new Decisions()
    return { decisions, file: new DecisionsFile(options, decisions) }
  }
  const first = open()
  first.decisions.note('g', 'sent', 1, [down('a'), down('b')], 'first', 'team/webhook[0]')
  first.decisions.note('h', 'failed', 2, [down('a')], 'refused', 'team/webhook[0]')
  await first.file.close()

  const second = open()
  second.decisions.note('g', 'sent', 5, [down('a'), down('b')], 'first', 'team/webhook[0]')
  expect(second.decisions.ofGroup('g')).toMatchObject([
    { kind: 'sent', atMs: 1, lastAtMs: 5, times: 2, receiver: 'team/webhook[0]' },
  ])
  expect(second.decisions.ofGroup('g')[0].alerts.map(({ fingerprint }) => fingerprint)).toEqual([
    down('a').fingerprint,
    down('b').fingerprint,
  ])
  expect(second.decisions.ofGroup('h')).toHaveLength(1)
  await second.file.close()

  options.disk.write(options.path, new TextEncoder().encode('{"alerts":'))
  expect([...open().decisions.groups()]).toEqual([])
  expect(warnings).toHaveLength(1)
})

it.each([
  [199_999, ['older', 'storm']],
  [200_001, ['older']],
])('a group that names %i alerts does not keep older groups from being saved', (count, saved) => {
  const decisions = new Decisions()
  decisions.note('older', 'sent', 1, [down('a')])
  decisions.note('storm', 'sent', 2, Array.from({ length: count }).fill(down('b')))
  expect(decodeDecisions(encodeDecisions(decisions)).map(([group]) => group)).toEqual(saved)
})

it.each(['silenced', 'inhibited'])(
  'alerts that stay %s for different reasons do not displace older decisions',
  (kind) => {
    const decisions = new Decisions()
    decisions.note('g', 'sent', 0, [down('a'), down('b')])
    for (let flush = 1; flush <= 40; flush++)
      for (const name of ['a', 'b']) decisions.note('g', kind, flush, [down(name)], name)
    expect(decisions.ofGroup('g')).toMatchObject([{ kind: 'sent' }, { why: 'a', times: 40 }, { why: 'b', times: 40 }])
  },
)

it('an inhibition that returns after another one is a new decision', () => {
  const decisions = new Decisions()
  for (const [flush, source] of ['x', 'y', 'x'].entries()) decisions.note('g', 'inhibited', flush, [down('a')], source)
  expect(decisions.ofGroup('g').map(({ why }) => why)).toEqual(['x', 'y', 'x'])
})

it('saves each alert once at every interval, also after a failure, until it is closed', async () => {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock()
  const decisions = new Decisions()
  const warnings = []
  const file = new DecisionsFile(
    { disk, path: '/f', clock, logger: { warn: (fields) => warnings.push(fields) }, everyMs: 10 },
    decisions,
  )
  for (const group of ['g', 'h']) decisions.note(group, 'sent', 1, [down('a')])
  for (disk.failing of [() => 'broken', null]) await clock.advance(10)
  expect([JSON.parse(Buffer.from(disk.read('/f')).toString()).alerts, warnings.length]).toEqual([[down('a').labels], 1])
  await file.close()
  disk.remove('/f')
  await clock.advance(10)
  expect(disk.exists('/f')).toBe(false)
})

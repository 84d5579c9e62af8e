import { expect, it } from 'vitest'
import { NodeMembership } from '../../../actors/membership/node-membership.ts'
import { groupItem, targetItem } from '../../../cluster/placement/work-item.ts'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { every } from '../../../src/core/ports/clock.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'

const targets = Array.from({ length: 20 }, (_, i) =>
  targetItem('hosts', { url: `http://h${i}/`, labels: [], key: `${i}` }),
)
const groups = Array.from({ length: 20 }, (_, i) => groupItem({ file: 'rules.yml', name: `g${i}` }))

/** Two nodes, of which b has a backlog. */
async function backloggedHive() {
  const clock = simulatedClock(1.7e12)
  const nats = simulatedNats(clock, seededRng(1))
  const join = async (name) => {
    const { table, bus } = nats.connect(name)
    const opening = NodeMembership.open(
      {
        directory: 'data',
        hive: 'h',
        name,
        zone: '',
        address: `http://${name}`,
        shards: 1,
        copies: 2,
        setDataAside: null,
      },
      { table, bus, clock, random: simulatedRandom(3), disk: simulatedDisk(seededRng(2)), logger: silentLogger },
    )
    await clock.advance(3_000)

    const membership = await opening
    const node = { name, membership, failingJobs: [], hasBacklog: name === 'b' }
    membership.offerWork({ targets: () => targets, groups: () => groups, failingJobs: () => node.failingJobs })
    membership.configure('same')
    every(clock, 1_000, () => node.hasBacklog && membership.backloggedNodes.confirmOwn())
    return node
  }

  const a = await join('a')
  const b = await join('b')
  await clock.advance(30_000)
  return { clock, nats, a, b }
}

/** The distinct owners of some items: 'ab' if both nodes do an item, and '' if none does. */
function ownersOf(items, nodes) {
  const owners = items.map((item) => nodes.filter(({ membership }) => membership.work.isOwn(item)))
  return [...new Set<string>(owners.map((some) => some.map(({ name }) => name).join('')))].sort()
}

it.each([
  { name: 'leaves all work to the other', change: () => {}, scraping: ['a'], evaluating: ['a'] },
  {
    name: 'takes its share again when no check confirms the backlog',
    change: ({ b }) => (b.hasBacklog = false),
    scraping: ['a', 'b'],
    evaluating: ['a', 'b'],
  },
  {
    name: 'keeps its share if the other has a backlog too',
    change: ({ a }) => (a.hasBacklog = true),
    scraping: ['a', 'b'],
    evaluating: ['a', 'b'],
  },
  {
    name: 'scrapes a job that the other cannot reach',
    change: ({ a }) => (a.failingJobs = ['hosts']),
    scraping: ['b'],
    evaluating: ['a'],
  },
  {
    name: 'does its share in a second partition',
    change: ({ nats }) => nats.setCutOff('b', true),
    scraping: ['a', 'ab'],
    evaluating: ['a', 'ab'],
  },
])('a backlogged node $name', async ({ change, scraping, evaluating }) => {
  const hive = await backloggedHive()
  change(hive)
  await hive.clock.advance(25_000)

  expect(ownersOf(targets, [hive.a, hive.b])).toEqual(scraping)
  expect(ownersOf(groups, [hive.a, hive.b])).toEqual(evaluating)
})

it('a backlogged node takes all work when the other dies', async () => {
  const { clock, a, b } = await backloggedHive()
  a.membership.stop()
  await clock.advance(7_000)

  expect(ownersOf([...targets, ...groups], [b])).toEqual(['b'])
})

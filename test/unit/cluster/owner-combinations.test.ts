// `ownerOf` over all combinations of facts. Node 1 has the slot, and is the machine of the local target.
import { expect, it } from 'vitest'
import { localInstancesMax, recordsAfter, withRecords } from '../../../cluster/placement/local-targets.ts'
import { targetItem } from '../../../cluster/placement/work-item.ts'
import { ownerOf } from '../../../cluster/placement/work-owner.ts'

const itemAt = (host, rest = {}) => targetItem('j', { url: `http://${host}/`, labels: [], key: '', ...rest })
const localAt = (instance) => itemAt('localhost', { labels: ['instance', instance] })
const remote = itemAt('app')
const local = itemAt('localhost')
const missingTargets = new Set([remote.keyHash, local.keyHash])
const localInstances = withRecords([], 1, [local.labelsHash])

const conditions = [
  [{}, { absence: 'down' }, { absence: 'wrong-clock', isLongAbsent: true }, { isFull: true, isLongAbsent: true }],
  [{}, { failingJobs: ['j'] }],
  [{}, { missingTargets }],
  [{}, { isSlow: true }],
  [{}, { isOlder: true }],
]
const states = conditions.reduce((all, some) => all.flatMap((one) => some.map((other) => ({ ...one, ...other }))))
const nodeWith = (state, i) => ({
  number: i + 1,
  name: `n${i}`,
  host: `h${i}`,
  inventory: null,
  failingJobs: [],
  ...state,
})

/** All pairs of states, with a third node that is healthy, older or down. */
const hives = states.flatMap((a) =>
  states.flatMap((b) => [{}, { isOlder: true }, { absence: 'down' }].map((c) => [a, b, c].map(nodeWith))),
)
const decide = (nodes, item, pinsLocalTargets = true) =>
  ownerOf({ slots: [1], nodes, localInstances, pinsLocalTargets, prefersFirstNode: true }, item)

const isPresent = ({ absence }) => absence === undefined
const works = (node, nodes) =>
  isPresent(node) && (!node.isFull || nodes.filter(isPresent).every(({ isFull }) => isFull))
const couldScrape = (node, nodes) => works(node, nodes) && !node.missingTargets && !node.isOlder

/** The nodes that know the item and take it. An older one decides with the facts that its release has. */
function takersOf(nodes, item) {
  const olderView = nodes.map((node) => ({ ...node, isSlow: false, missingTargets: undefined }))
  return nodes.filter(({ number, isOlder, missingTargets: lacks }) => {
    const { node } = isOlder ? decide(olderView, item, false) : decide(nodes, item)
    return node === number && !lacks
  })
}

it.each([
  {
    name: 'exactly one node scrapes a target that a working node knows',
    applies: (nodes) => nodes.some((node) => couldScrape(node, nodes)),
    holds: (nodes) =>
      takersOf(nodes, remote)
        .map((node) => works(node, nodes))
        .join() === 'true',
  },
  {
    name: 'a stand-in is healthy if any node is',
    applies: (nodes) =>
      isPresent(nodes[2]) && !nodes.some(({ isOlder }) => isOlder) && decide(nodes, remote).node !== 1,
    holds: (nodes) =>
      takersOf(nodes, remote).every((node) => !node.isSlow && !node.isFull && node.failingJobs.length === 0),
  },
  {
    name: 'the reason for a stand-in is true of the replaced node',
    applies: (nodes) => decide(nodes, remote).node > 1,
    holds(nodes) {
      const [{ absence, isFull, failingJobs, missingTargets: lacks }] = nodes
      const truths = [absence, isFull && 'full', failingJobs.length > 0 && 'job-failing', lacks && 'not-discovered']
      return truths.filter(Boolean).includes(decide(nodes, remote).obstacle)
    },
  },
  {
    name: 'the node of a local target keeps it while it works',
    applies: (nodes) => couldScrape(nodes[0], nodes),
    holds: (nodes) => decide(nodes, local).node === 1 && decide(nodes, local).reason === 'own-machine',
  },
  {
    name: 'no other machine scrapes a local target',
    applies: (nodes) => !works(nodes[0], nodes) || nodes[0].missingTargets,
    holds: (nodes) => decide(nodes, local).reason === 'unscraped',
  },
  {
    name: 'a local target has an owner, except during a restart',
    applies: (nodes) => nodes[0].absence !== 'down' && nodes.some((node) => couldScrape(node, nodes)),
    holds: (nodes) => takersOf(nodes, local).length > 0,
  },
  {
    name: 'a local target has no owner during a restart',
    applies: ([first]) => first.absence === 'down' && !first.missingTargets,
    holds: (nodes) => decide(nodes, local).node === 0,
  },
])('$name', ({ applies, holds }) => {
  const cases = hives.filter(applies)
  expect(cases.length).toBeGreaterThan(100)
  expect(cases.find((nodes) => !holds(nodes))).toBeUndefined()
})

it.each([
  { name: 'another machine', second: {}, item: local, reason: 'unscraped' },
  {
    name: 'another machine, for a Unix socket',
    second: {},
    item: itemAt('app', { unixSocket: '/s' }),
    reason: 'unscraped',
  },
  { name: 'a replacement of its name', second: { name: 'n0' }, item: local, reason: 'own-machine' },
  { name: 'a replacement that joined earlier', second: { name: 'n0-2' }, item: local, reason: 'own-machine' },
  { name: 'a node on its machine', second: { host: 'h0' }, item: local, reason: 'own-machine' },
  {
    name: 'the node in `instance`',
    second: {},
    item: itemAt('localhost', { labels: ['instance', 'n1:80'] }),
    reason: 'own-machine',
  },
  {
    name: 'the node in `instance`, whose name has a port',
    second: { name: 'n1:9090' },
    item: localAt('n1:80'),
    reason: 'own-machine',
  },
  { name: 'the node of a new target', second: {}, item: localAt('localhost:80'), reason: 'own-machine' },
  { name: 'another prober', second: {}, item: itemAt('localhost/?target=a'), reason: 'stand-in' },
])('after the first node was drained, $name gets the reason $reason', ({ second, item, reason }) => {
  const nodes = [{ absence: 'left', isLongAbsent: true }, second].map(nodeWith)
  expect(decide(nodes, item)).toMatchObject({ node: 2, reason })
})

it('a namesake does not stand in for a node that is only down', () => {
  const nodes = [{ absence: 'down', isLongAbsent: true }, { name: 'n0-2' }].map(nodeWith)
  expect(decide(nodes, local).reason).toBe('unscraped')
})

const [own, common] = ['own', 'common'].map((job) => itemAt('localhost', { labels: ['instance', 'i', 'job', job] }))
it.each([
  { name: 'is older', first: { isOlder: true }, owner: 1 },
  { name: 'lacks that job', first: { missingTargets: new Set([own.keyHash]) }, owner: 1 },
  { name: 'has that job too', first: {}, owner: 2 },
])('if node 2 scrapes an instance while node 1 $name, another job of it goes to node $owner', ({ first, owner }) => {
  const records = recordsAfter({ nodes: [first, {}].map(nodeWith) }, 2, [own, common], [own])
  const nodes = [{}, {}].map(nodeWith)
  expect(ownerOf({ slots: [1], nodes, localInstances: records, pinsLocalTargets: true }, common).node).toBe(owner)
})

it('a renamed job returns from another machine to the replacement of its node', () => {
  const before = recordsAfter({ nodes: [{}, {}].map(nodeWith) }, 1, [common], [common])
  const nodes = [{ absence: 'left' }, {}, { name: 'n0' }].map(nodeWith)
  const records = recordsAfter({ nodes, localInstances: withRecords(before, 2, [own.labelsHash]) }, 3, [own], [])
  expect(records).toContainEqual({ hash: own.labelsHash, node: 3 })
})

it('a node never replaces the record of another, and drops its former ones only for room', () => {
  const many = Array.from({ length: localInstancesMax }, (_, port) => port)
  expect(withRecords(localInstances, 2, [local.labelsHash])).toBeNull()
  expect(withRecords(localInstances, 1, [many[0]])).toHaveLength(2)

  const full = withRecords(localInstances, 2, many)
  expect(full).toHaveLength(localInstancesMax)
  expect(withRecords(full, 2, many)).toBeNull()
  expect(withRecords(full, 2, many.slice(-1)).map(({ node }) => node)).toEqual([1, 2])
})

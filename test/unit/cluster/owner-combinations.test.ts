// `ownerOf` over all combinations of facts. Node 1 has the slot, and is the machine of the local target.
import { expect, it } from 'vitest'
import { planAssignment } from '../../../cluster/placement/local-assignment.ts'
import { localInstancesMax, withScraped } from '../../../cluster/placement/local-records.ts'
import { instanceHashOf } from '../../../cluster/placement/local-targets.ts'
import { targetItem } from '../../../cluster/placement/work-item.ts'
import { ownerOf } from '../../../cluster/placement/work-owner.ts'

const itemAt = (host, rest = {}) => targetItem('j', { url: `http://${host}/`, labels: [], key: '', ...rest })
const localAt = (instance) => itemAt('localhost', { labels: ['instance', instance] })
const remote = itemAt('app')
const local = itemAt('localhost')
const missingTargets = new Set([remote.keyHash, local.keyHash])
const localInstances = withScraped([], 1, [local])

const conditions = [
  [{}, { absence: 'down' }, { absence: 'wrong-clock', isLongAbsent: true }, { isFull: true, isLongAbsent: true }],
  [{}, { failingJobs: ['j'] }],
  [{}, { missingTargets }],
  [{}, { isSlow: true }],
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

/** All pairs of states, with a third node that is healthy or down. */
const hives = states.flatMap((a) =>
  states.flatMap((b) => [{}, { absence: 'down' }].map((c) => [a, b, c].map(nodeWith))),
)
const decide = (nodes, item) =>
  ownerOf({ slots: [1], nodes, localInstances, pinsLocalTargets: true, prefersFirstNode: true }, item)

const isPresent = ({ absence }) => absence === undefined
const works = (node, nodes) =>
  isPresent(node) && (!node.isFull || nodes.filter(isPresent).every(({ isFull }) => isFull))
const couldScrape = (node, nodes) => works(node, nodes) && !node.missingTargets

/** The nodes that know the item and take it. */
const takersOf = (nodes, item) =>
  nodes.filter((node) => decide(nodes, item).node === node.number && !node.missingTargets)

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
    applies: (nodes) => isPresent(nodes[2]) && decide(nodes, remote).node !== 1,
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
    applies: (nodes) => !works(nodes[0], nodes),
    holds: (nodes) => decide(nodes, local).reason === 'unscraped',
  },
  {
    name: 'no other node takes a local target that its working node lacks',
    applies: (nodes) => works(nodes[0], nodes) && nodes[0].missingTargets,
    holds: (nodes) => decide(nodes, local).node === 1,
  },
  {
    name: 'a local target has an owner once its node has stopped working for long',
    applies: (nodes) =>
      nodes[0].isLongAbsent && !works(nodes[0], nodes) && nodes.some((node) => couldScrape(node, nodes)),
    holds: (nodes) => takersOf(nodes, local).length > 0,
  },
  {
    name: 'a local target has no owner during a restart',
    applies: ([first]) => first.absence === 'down',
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

const ownerIn = (records, item) => {
  const nodes = [{}, {}, {}].map(nodeWith)
  return ownerOf({ slots: [3], nodes, localInstances: records, pinsLocalTargets: true }, item).node
}

it.each([
  ['http%3A%2F%2Flocalhost%3A3000', 1],
  ['localhost%3A3000%2Fhealth', 1],
  ['127.0.0.1', 1],
  ['%3A%3A1', 1],
  ['%5B%3A%3A1%5D%3A22', 1],
  ['unix%3A%2F%2F%2Frun%2Fdb.sock', 1],
  ['http%3A%2F%2Fshop%2Flocalhost', 3],
  ['localhost.example%3A22', 3],
])('a local prober with the target %s is scraped by node %i', (target, owner) => {
  const probe = itemAt(`localhost:9115/probe?target=${target}&module=`)
  expect(ownerIn([], probe)).toBe(owner)
  expect(ownerIn([], itemAt(`prober:9115/probe?target=${target}&module=`)), 'on another host').toBe(3)
})

it('the owners of release 0.8 stay, even if they share an instance, until that is assigned', () => {
  const [own, common] = ['own', 'common'].map((job) => itemAt('localhost', { labels: ['instance', 'i', 'job', job] }))
  const records = [
    { hash: instanceHashOf(common), node: 1 },
    { hash: common.labelsHash, node: 1 },
    { hash: own.labelsHash, node: 2 },
  ]
  expect([common, own].map((item) => ownerIn(records, item))).toEqual([1, 2])

  const hive = { nodes: [{}, {}, {}].map(nodeWith), localInstances: records }
  const everywhere = new Map([1, 2, 3].map((node) => [node, [own, common]]))
  const assigned = planAssignment(hive, 3, ['i'], everywhere).localInstances
  expect([common, own].map((item) => ownerIn(assigned, item))).toEqual([3, 3])
})

it('a node never replaces the record of another, and drops its former ones only for room', () => {
  const many = Array.from({ length: localInstancesMax }, (_, port) => localAt(`localhost:${port}`))
  expect(withScraped(localInstances, 2, [local])).toBeNull()
  expect(withScraped(localInstances, 1, [many[0]])).toHaveLength(2)

  const full = withScraped(localInstances, 2, many)
  expect(full).toHaveLength(localInstancesMax)
  expect(withScraped(full, 2, many)).toBeNull()
  expect(withScraped(full, 2, many.slice(-1)).map(({ node }) => node)).toEqual([1, 2])
})

const labelled = (node, host = 'localhost', instance = 'n0:80') =>
  itemAt(host, { labels: ['instance', instance], allLabels: ['__promhive_node__', node] })

it.each([
  { name: 'over `instance`', item: labelled('n1'), owner: 2 },
  { name: 'over a record', item: labelled('n1', 'localhost', ''), owner: 2 },
  { name: 'for a target on another host', item: labelled('n1', 'app'), owner: 2 },
  { name: 'on a single machine', item: labelled('n1'), rules: { pinsLocalTargets: false }, owner: 2 },
  { name: 'without the port of the name', item: labelled('x'), states: [{}, { name: 'x:9090' }], owner: 2 },
  { name: 'by a former name', item: labelled('x'), states: [{}, { formerNames: ['x'] }], owner: 2 },
  { name: 'by a name before a former one', item: labelled('n1'), states: [{ formerNames: ['n1'] }, {}], owner: 2 },
  { name: 'for a replacement', item: labelled('n1'), states: [{}, { absence: 'left' }, { name: 'n1-3' }], owner: 3 },
])('the label __promhive_node__ decides $name', ({ item, states = [{}, {}], rules, owner }) => {
  const hive = { slots: [1], nodes: states.map(nodeWith), localInstances, pinsLocalTargets: true }
  expect(ownerOf({ ...hive, ...rules }, item)).toEqual({ node: owner, reason: 'own-machine' })
})

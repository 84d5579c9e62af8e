// The checks for blind spots that need no samples, and how their entries are shown. test/sim/blind-spots.test.ts has
// the others.
import { describe, expect, it } from 'vitest'
import { EmptyJobs } from '../../../../src/alerting/blind-spots/empty-jobs.ts'
import {
  endAfterDelivery,
  failingReceiver,
  listFaults,
  unscrapedTarget,
} from '../../../../src/alerting/blind-spots/faults.ts'
import { LiveAgents } from '../../../../src/alerting/blind-spots/live-agents.ts'
import { BlindSpotRecords } from '../../../../src/alerting/blind-spots/records.ts'
import { senderSeries } from '../../../../src/alerting/blind-spots/sender-series.ts'
import { replacedPods } from '../../../../src/alerting/blind-spots/successors.ts'
import { TargetSources } from '../../../../src/alerting/blind-spots/target-sources.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject, labelsToObject } from '../../../../src/core/model/labels.ts'
import { Scope } from '../../../../src/core/model/scope.ts'
import { RuleRecords } from '../../../../src/alerting/rules/records.ts'
import { rulesReading } from '../../../../src/server/blind-spots/reporting-rules.ts'
import { BlindSpots } from '../../../../src/server/blind-spots/list.ts'
import { scrapeJobsOf } from '../../../../src/server/blind-spots/scrape-jobs.ts'
import { configurationOf } from '../../../../src/simulation/configuration.ts'
import { clientOf } from '../../../../src/web/api/prometheus/writes/request-source.ts'

/** Nodes that get each other's records at once. Each round takes one lookback. */
function hiveOf(count: number) {
  let nowMs = 0
  const nodes = Array.from({ length: count }, (_, node) => {
    const publish = (record) => nodes.forEach(({ records }) => records.merge(record))
    const records = new BlindSpotRecords({ nowMs: () => nowMs, node, publish, isExempt: () => false })
    const round = () => ({
      nowMs,
      lookbackMs: 1,
      expectAfterMs: 2,
      expectTargetAfterMs: 2,
      isSteady: true,
      mayForget: (one) => one.node === node,
    })
    return { records, round, jobs: new EmptyJobs(records) }
  })
  return {
    nodes,
    /** Returns the labels of all entries that were listed at any time. */
    pass(rounds: number, check: (node: (typeof nodes)[number], index: number) => void) {
      const listed = new Map()
      for (const endMs = nowMs + rounds; nowMs < endMs; nowMs++)
        for (const [index, node] of nodes.entries()) {
          check(node, index)
          for (const { id, labels } of node.records.listed()) listed.set(id, labelsToObject(labels))
        }
      return [...listed.values()]
    },
  }
}
const configOf = (main: object) => configurationOf({ '/prometheus.yml': JSON.stringify(main) }, []).loaded.config

it('a later delivery ends the entry of a failing receiver, also while the node that opened it is down', () => {
  const [first, second] = hiveOf(2).nodes
  const fault = failingReceiver({ owner: null, receiver: 'team', integration: 'webhook[0]' }, '')
  listFaults(first.records, 'failing-receiver', [fault], first.round())

  endAfterDelivery(second.records, fault, -1)
  expect(second.records.listed()).toHaveLength(1)
  endAfterDelivery(second.records, fault, 1)
  expect(second.records.listed()).toEqual([])
})

describe('a file of promhive add', () => {
  const { scrapeJobs } = configOf({
    scrape_configs: [{ job_name: 'machines', file_sd_configs: [{ files: ['targets/machines/*.yml'] }] }],
  })
  const pathOf = (name: string) => `/targets/machines/${name}.yml`
  /** @param files the job of each file; null for an empty file. */
  const check = (files: Record<string, string | null>, textWithoutTargets = '') => {
    const groups = Object.entries(files).flatMap(([name, job]) =>
      job === null ? [] : [{ labels: ['__meta_filepath', pathOf(name), 'job', job] }],
    )
    const exists = (path) => Object.keys(files).some((name) => pathOf(name) === path)
    const disk = { exists, read: () => Buffer.from(textWithoutTargets) }
    return ({ jobs, round }) => jobs.check(scrapeJobsOf(scrapeJobs, { targetGroups: () => groups }, disk), round())
  }

  it.each([
    { name: 'is emptied', after: { a: null, b: 'node', c: 'node' }, listed: [{ file: pathOf('a'), job: 'db' }] },
    { name: 'is emptied, while its job has another', after: { a: 'db', b: null, c: 'node' }, listed: [] },
    { name: 'is removed, like all others', after: {}, listed: [] },
    { name: 'gets another job', after: { a: 'mysql', b: 'node', c: 'node' }, listed: [] },
  ])('$name', ({ after, listed }) => {
    const hive = hiveOf(1)
    hive.pass(3, check({ a: 'db', b: 'node', c: 'node' }))
    expect(hive.pass(3, check(after))).toEqual(listed)
  })

  it('is listed if it has a syntax error, although its job has other targets', () => {
    const hive = hiveOf(1)
    hive.pass(3, check({ a: 'sites', b: 'sites' }))
    hive.pass(3, check({ a: null, b: 'sites' }, '- targets: [a]\n labels: {}'))
    expect(hive.nodes[0].records.listed().map(({ report }) => report.subject)).toEqual([`file ${pathOf('a')}`])
  })

  it('is listed if its directory cannot be read, although its job has other targets', () => {
    const hive = hiveOf(1)
    hive.pass(3, check({ a: 'node', b: 'node' }))
    const scrapes = { targetGroups: () => [{ labels: ['__meta_filepath', pathOf('b'), 'job', 'node'] }] }
    const exists = () => {
      throw new Error('EACCES')
    }
    hive.pass(3, ({ jobs, round }) => jobs.check(scrapeJobsOf(scrapeJobs, scrapes, { exists }), round()))
    const messages = hive.nodes[0].records.listed().map(({ report }) => report.message)
    expect(messages).toEqual([expect.stringContaining(`The directory of its file ${pathOf('a')} cannot be read`)])
  })
})

describe('a job', () => {
  const found = {
    withTargets: [['job', 'j']],
    isConfigured: () => true,
    isUnreadable: () => false,
    isInvalid: () => false,
  }
  const empty = { ...found, withTargets: [] }
  const seeing =
    (...views) =>
    ({ jobs, round }, index) =>
      jobs.check(views[index], round())

  it('is empty only if it was expected, and no node of a hive has a target', () => {
    const hive = hiveOf(2)
    hive.pass(1, seeing(found, found))
    expect(hive.pass(3, seeing(empty, empty))).toEqual([])
    hive.pass(3, seeing(found, found))
    expect(hive.pass(5, seeing(empty, found))).toEqual([])
    expect(hive.pass(3, seeing(empty, empty))).toEqual([{ job: 'j' }])
  })

  it('stays dismissed if it returns only briefly', () => {
    const hive = hiveOf(1)
    const { records } = hive.nodes[0]
    hive.pass(3, seeing(found))
    hive.pass(3, seeing(empty))
    records.dismiss(records.listed()[0])
    hive.pass(1, seeing(found))
    expect(hive.pass(3, seeing(empty))).toEqual([])
    hive.pass(3, seeing(found))
    expect(hive.pass(3, seeing(empty))).toEqual([{ job: 'j' }])
  })

  it('is watched although another node does not have it', () => {
    const hive = hiveOf(2)
    const unknown = { ...empty, isConfigured: () => false }
    hive.pass(3, seeing(unknown, found))
    expect(hive.pass(3, seeing(unknown, empty))).toEqual([{ job: 'j' }])
  })

  it('is not missed once its static targets are removed', () => {
    const { scrapeJobs } = configOf({ scrape_configs: [{ job_name: 'j', static_configs: [{ targets: [] }] }] })
    expect(scrapeJobsOf(scrapeJobs, { hasTargets: () => false }, {}).isConfigured(['job', 'j'])).toBe(false)
  })
})

describe('a target that has ended without a marker', () => {
  const machine = { job: 'node', instance: 'm', site: 'a' }
  const pod = { job: 'pods', instance: 'old', pod: 'old', namespace: 'shop', site: 'a', commit: '1' }
  const newPod = { ...pod, instance: 'new', pod: 'new', commit: '2' }

  it.each([
    { by: 'another machine of its job', ended: machine, next: { ...machine, instance: 'n' }, isReplaced: false },
    { by: 'the same address at a new site', ended: machine, next: { ...machine, site: 'c' }, isReplaced: false },
    { by: 'a pod of a new site', ended: pod, next: { ...newPod, site: 'c' }, isReplaced: false },
    {
      by: 'a machine of a new site',
      ended: machine,
      next: { ...machine, instance: 'n', site: 'c' },
      isReplaced: false,
    },
    { by: 'a pod with a new value of any label', ended: pod, next: newPod, isReplaced: true },
    { by: 'a pod of an older site', ended: pod, next: { ...newPod, site: 'b' }, isReplaced: false },
    { by: 'a pod of another namespace', ended: pod, next: { ...newPod, namespace: 'blog' }, isReplaced: false },
  ])('is replaced by $by: $isReplaced', ({ ended, next, isReplaced }) => {
    const alive = [
      { labels: labelsFromObject({ job: 'db', instance: 'db', site: 'b' }), firstSeenMs: 0 },
      { labels: labelsFromObject(next), firstSeenMs: 20 },
    ]
    const replaced = replacedPods([{ labels: labelsFromObject(ended), replacedFromMs: 10 }], alive, ['', 'site'])
    expect(replaced.size > 0).toBe(isReplaced)
  })
})

describe('an unscraped target', () => {
  const fault = unscrapedTarget({ job: 'j', instance: 'localhost:1', reason: 'why', advice: 'Act' })
  const knownTo =
    (knowing: number | null) =>
    ({ records, round }, index) =>
      listFaults(records, 'unscraped-target', index === knowing ? [fault] : [], round())

  it('is listed on all nodes, and stays dismissed until it has been repaired', () => {
    const hive = hiveOf(2)
    const { records } = hive.nodes[0]
    hive.pass(2, knownTo(1))
    records.dismiss(records.listed()[0])
    expect(hive.pass(2, knownTo(1))).toEqual([])
    hive.pass(1, knownTo(null))
    expect(hive.pass(1, knownTo(1))).toEqual([{ instance: 'localhost:1', job: 'j' }])
  })

  it('gets a new cause only from the node that has listed it', () => {
    const hive = hiveOf(2)
    hive.pass(1, knownTo(0))
    const lacking = (index: number) =>
      unscrapedTarget({ job: 'j', instance: 'localhost:1', reason: 'new', advice: `${index}` })
    hive.pass(2, ({ records, round }, index) => listFaults(records, 'unscraped-target', [lacking(index)], round()))
    const listed = hive.nodes[1].records.listed().map(({ sinceMs, report }) => ({ sinceMs, report }))
    expect(listed).toEqual([{ sinceMs: 0, report: lacking(0).report }])
  })

  it('is hidden from a scope that only excludes some labels', () => {
    const { settings, loaded } = configurationOf({ '/prometheus.yml': '' }, [])
    const ports = { disk: { exists: () => false }, hive: null, clock: { nowMs: () => 0 }, metrics: { collect() {} } }
    const blindSpots = new BlindSpots({ settings, ports, loaded: () => loaded })
    const hive = hiveOf(1)
    hive.pass(1, knownTo(0))
    blindSpots.store.records.merge(hive.nodes[0].records.listed()[0])
    expect(blindSpots.list(null).data).toHaveLength(1)
    expect(blindSpots.list(new Scope([{ name: 'env', kind: '!=', value: 'secret' }])).data).toEqual([])
  })
})

it.each([
  { kind: 'alert', expr: 'promhive_blind_spot > 0', hasAlert: true },
  { kind: 'alert', expr: 'promhive_blind_spots_omitted > 0', hasAlert: false },
  { kind: 'record', expr: 'count(promhive_blind_spot)', hasAlert: false },
  { kind: 'alert', expr: 'promhive_blind_spot', owner: ['team', 'a'], hasAlert: false },
])('the $kind $expr notifies the operator of blind spots: $hasAlert', ({ kind, expr, owner, hasAlert }) => {
  const groups = [{ owner, labels: [], rules: [{ kind, name: 'Own', expr, labels: [] }] }]
  expect(rulesReading(['promhive_blind_spot'], groups, new RuleRecords())).toHaveLength(Number(hasAlert))
})

it.each([
  { labels: ['__name__', 'up', 'job', 'j'], isOfSender: true },
  { labels: ['Region', 'eu', '__name__', 'target_info'], isOfSender: true },
  { labels: ['__name__', 'uptime'], isOfSender: false },
  { labels: ['__name__', 'load', 'state', 'up'], isOfSender: false },
])('the series $labels shows a sender: $isOfSender', ({ labels, isOfSender }) => {
  expect(senderSeries(labelBytes(labels))).toEqual(isOfSender ? labels : null)
})

it.each([
  { exempt: [{ job: 'a' }], problem: 'put the selector in quotes' },
  { exempt: ['{job=a}'], problem: 'not a valid selector' },
  { exempt: ['up{job="a"}'], problem: 'without a metric name' },
  { exempt: ['{}'], problem: 'select labels of the entries' },
])('the exemption $exempt is refused', ({ exempt, problem }) => {
  expect(() => configOf({ blind_spots: { exempt } })).toThrow(problem)
})

it.each([
  { selector: '{kind="silent_sender"}', warnings: 1 },
  { selector: '{kind=~"sender|job"}', warnings: 1 },
  { selector: '{kind="silent-sender"}', warnings: 0 },
  { selector: '{kind!="dead-rule"}', warnings: 0 },
  { selector: '{job="a"}', warnings: 0 },
])('the exemption $selector has $warnings warnings', ({ selector, warnings }) => {
  expect(configOf({ blind_spots: { exempt: [selector] } }).warnings).toHaveLength(warnings)
})

it('a note expires after a day', () => {
  let nowMs = 0
  const records = new BlindSpotRecords({ nowMs: () => nowMs, node: null, publish() {}, isExempt: () => false })
  records.note({ id: 'a', kind: 'silent-sender', labels: [] }, 'Stopped', nowMs)
  nowMs = 86_399_000
  expect(records.notes()).toHaveLength(1)
  nowMs = 86_400_000
  expect(records.notes()).toEqual([])
})

const clientAt = (sourceId: string) => ({ sourceId, channel: {} })

it('two sources that take turns with a target change its record only once one of them stops', () => {
  let nowMs = 0
  const sources = []
  const publish = ({ source }) => source && sources.push(source.id)
  const records = new BlindSpotRecords({ nowMs: () => nowMs, node: null, publish, isExempt: () => false })
  records.set({ id: 't', kind: 'silent-sender', labels: ['instance', 't'] }, { state: 'expected' })
  const targets = new TargetSources(records, 300_000)
  for (; nowMs < 3_600_000; nowMs += 60_000)
    for (const source of ['a', 'b']) targets.note(clientAt(source), ['t'], nowMs, true)
  expect(sources).toEqual(['a'])
  for (let i = 0; i < 4; i++, nowMs += 60_000) targets.note(clientAt('b'), ['t'], nowMs, true)
  expect(sources).toEqual(['a', 'b'])
})

/** Connections from one address. `send` gives each its targets once a minute, and then counts the groups of a and b. */
function sharedAddress() {
  let nowMs = 0
  let writes = 0
  const records = new BlindSpotRecords({
    nowMs: () => nowMs,
    node: null,
    publish: () => writes++,
    isExempt: () => false,
  })
  for (const id of ['a', 'b', 'c'])
    records.set({ id, kind: 'silent-sender', labels: ['instance', id] }, { state: 'expected' })
  const targets = new TargetSources(records, 300_000)
  const clients = Array.from({ length: 4 }, () => clientAt('nat'))
  const send = (hours: number, ...targetIds: string[][]) => {
    for (const endMs = nowMs + hours * 3_600_000; nowMs < endMs; nowMs += 60_000)
      for (const [i, client] of clients.entries()) targets.note(client, targetIds[i] ?? [], nowMs, true)
    return new Set(['a', 'b'].map((id) => records.get({ kind: 'silent-sender', id }).source.group.id)).size
  }
  return { send, writes: () => writes }
}

it('a target that has moved to another agent at its address joins their groups for at most a day', () => {
  const { send, writes } = sharedAddress()
  expect(send(1, ['a', 'c'], ['b'])).toBe(2)
  expect(send(24, ['a'], ['b', 'c'])).toBe(2)
  expect(writes()).toBeLessThan(20)
})

it('a target that two agents send does not join their groups, although each uses two connections', () => {
  const { send, writes } = sharedAddress()
  const turns = () => {
    send(1 / 60, ['a', 'c'], [], ['b', 'c'], [])
    return send(1 / 60, [], ['a'], [], ['b', 'c'])
  }
  for (let i = 0; i < 5; i++) turns()
  for (let i = 0; i < 1_000; i++) expect(turns()).toBe(2)
  expect(writes()).toBeLessThan(30)
})

it('a target that two agents send does not join their groups on later days', () => {
  const { send, writes } = sharedAddress()
  for (let hour = 0; hour < 50; hour++) expect(send(1, ['a', 'c'], ['b', 'c'])).toBe(2)
  expect(writes()).toBeLessThan(40)
})

it('an agent that spreads its targets over two connections has one group', () => {
  const { send } = sharedAddress()
  send(0.01, ['a', 'b', 'c'], [])
  send(0.01, [], ['a', 'b', 'c'])
  for (let i = 0; i < 10; i++) {
    expect(send(0.2, ['a', 'c'], ['b'])).toBe(1)
    expect(send(0.2, ['b', 'c'], ['a'])).toBe(1)
  }
})

it('a target that only release 0.11 has recorded has a live agent while its source sends the same job', () => {
  const target = (instance: string, lastMs: number, group?: object) => ({
    record: { labels: ['instance', instance, 'job', 'node'], firstSeenMs: 0, source: { id: 's', sinceMs: 0, group } },
    lastMs,
  })
  const agents = new LiveAgents([target('stays', 900, { id: 'g', sinceMs: 200, formerIds: [], isComplete: true })], [])
  expect(agents.newestSampleMs(target('removed', 100), 50)).toBe(900)
})

it('an entry of release 0.10 gets a source from the next accepted request, and stays listed', () => {
  const records = new BlindSpotRecords({ nowMs: () => 0, node: null, publish() {}, isExempt: () => false })
  records.open({ id: 't', kind: 'silent-sender', labels: ['instance', 't'] }, { subject: 'slow', message: 'No sample' })
  const targets = new TargetSources(records, 300_000)
  targets.note(clientAt('refused'), ['t'], 0, false)
  targets.note(clientAt('a'), ['t'], 0, true)
  targets.note(clientAt('b'), ['t'], 600_000, true)
  expect(records.listed()).toMatchObject([{ id: 't', source: { id: 'a' } }])
})

describe('two requests', () => {
  const client = ({ address = '10.0.0.1', user = '', tenant = '', socket = {}, session = null, ...headers }) =>
    clientOf({
      raw: { socket, stream: session && { session } },
      caller: null,
      webUser: () => user,
      scope: tenant === '' ? null : { text: tenant },
      remoteAddress: address,
      header: (name) => headers[name] ?? '',
    })
  const forwarded = (chain: string, address = '10.0.0.1') => ({ 'x-forwarded-for': chain, address })

  it.each([
    { a: { 'user-agent': 'Prometheus/2.42.0+ds' }, b: { 'user-agent': 'Prometheus/3.14.0' }, isSame: true },
    { a: { 'user-agent': 'Prometheus/3.14.0' }, b: { 'user-agent': 'vmagent' }, isSame: false },
    { a: {}, b: { address: '10.0.0.2' }, isSame: false },
    { a: { user: 'a' }, b: { user: 'b' }, isSame: false },
    { a: { tenant: 'a' }, b: { tenant: 'b' }, isSame: false },
    { a: { 'x-real-ip': '10.1.0.1' }, b: { 'x-real-ip': '10.1.0.2' }, isSame: false },
    { a: forwarded('10.1.0.1, 10.0.0.9'), b: forwarded('10.1.0.2, 10.0.0.9'), isSame: false },
    { a: forwarded('10.1.0.1:4001'), b: forwarded('10.1.0.1:4002', '10.0.0.2'), isSame: true },
    { a: forwarded('fd00::1'), b: forwarded('fd00::2'), isSame: false },
  ])('$a and $b have the same source: $isSame', ({ a, b, isSame }) => {
    expect(client(a).sourceId === client(b).sourceId).toBe(isSame)
  })

  const socket = {}
  const ofAgent = (id: string, more = {}) => ({ 'x-promhive-agent': id, ...more })
  const proxied = (id: string, chain = '10.1.0.1') => ({ 'x-promhive-connection': id, ...forwarded(chain) })
  const chain = '10.1.0.1, 10.0.0.9'
  it.each([
    { name: 'on one connection to a proxy', a: proxied('1'), b: proxied('1'), isSame: true },
    { name: 'on two connections to a proxy', a: proxied('1'), b: proxied('2'), isSame: false },
    { name: 'on one connection between proxies', a: proxied('1', chain), b: proxied('1', chain), isSame: false },
    { name: 'on one connection', a: { socket }, b: { socket }, isSame: true },
    { name: 'on two connections', a: {}, b: {}, isSame: false },
    { name: 'in one session of HTTP/2', a: { session: socket }, b: { session: socket }, isSame: true },
    { name: 'on one connection of a proxy', a: { socket, via: 'p' }, b: { socket, via: 'p' }, isSame: false },
    { name: 'of one process', a: ofAgent('1'), b: ofAgent('1'), isSame: true },
    { name: 'of two processes', a: ofAgent('1', { socket }), b: ofAgent('2', { socket }), isSame: false },
  ])('$name have the same channel: $isSame', ({ a, b, isSame }) => {
    expect(client(a).channel === client(b).channel).toBe(isSame)
  })
})

// Blind spots on whole servers in virtual time. Each event and fault of the month happens once, with short timers;
// blind-spots.long.test.ts has the whole month.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { EmptyJobs } from '../../src/alerting/blind-spots/empty-jobs.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { Scope } from '../../src/core/model/scope.ts'
import type { Agent, SentLabels } from '../support/blind-spots/agent.ts'
import { Estate } from '../support/blind-spots/estate.ts'
import { Month } from '../support/blind-spots/month.ts'

function estateOf(options = {}): Estate {
  const estate = new Estate({ isHive: false, lookbackMs: 60_000, expectAfter: 2, ...options })
  onTestFinished(() => estate.world.end())
  return estate
}
const up = (instance: string, more = {}) => ({ __name__: 'up', job: 'node', instance, ...more })
const labelsOf = (estate: Estate, scope: Scope | null = null) => estate.lists(scope)[0].map(({ labels }) => labels)

it('a server is quiet through ordinary events, and notifies once of each fault', { timeout: 240_000 }, async () => {
  const estate = estateOf()
  const month = new Month(estate)
  estate.start()
  await month.expectQuiet('the start', 4)
  for (const [name, event] of Object.entries(month.events(45))) await month.liveEvent(name, event)
  for (const [name, fault] of Object.entries(month.faults())) await month.liveFault(name, fault, 3)
})

it('a hive is quiet through failovers, and all its nodes have the same list', { timeout: 240_000 }, async () => {
  const estate = estateOf({ isHive: true, lookbackMs: 30_000 })
  const month = new Month(estate)
  estate.start()
  await month.expectQuiet('the start', 4)
  const events = month.events(0)
  const faults = month.faults()
  for (const name of [
    'each node fails over',
    'NATS is unreachable',
    'an agent moves to another machine, and its targets go on',
  ])
    await month.liveEvent(name, events[name])
  for (const name of ['a job loses its targets', 'an OTLP service is shut down', 'an agent dies behind a relay'])
    await month.liveFault(name, faults[name], 2)
})

describe('a sender', { timeout: 120_000 }, () => {
  it('that died during a downtime stays listed after its samples have expired', async () => {
    const estate = estateOf({ lookbackMs: 300_000, retentionMs: 3_600_000 })
    const agent = estate.addAgent([up('gone')])
    estate.addAgent([up('alive')])
    estate.start()
    await estate.pass(4)
    agent.isAlive = false
    await estate.restart(6)
    expect(await estate.pass(1.8)).toEqual([])
    await estate.pass(80)
    await estate.restart()
    await estate.pass(3)
    expect(labelsOf(estate)).toEqual([{ instance: 'gone', job: 'node' }])
    expect(estate.notifications).toHaveLength(1)
  })

  it('stays dismissed over a restart, and is expected again once it has returned for long enough', async () => {
    const estate = estateOf()
    const agent = estate.addAgent([up('m')])
    estate.start()
    await estate.pass(4)
    agent.isAlive = false
    await estate.pass(3)
    await estate.dismissAll()
    await estate.restart()
    expect(await estate.pass(5)).toEqual([])

    agent.isAlive = true
    await estate.pass(3.2)
    agent.isAlive = false
    expect(await estate.pass(3)).toHaveLength(1)
  })

  it('that dies in its first hour is listed, unless it is a pod, an OTLP job, or was dismissed', async () => {
    const estate = estateOf({ lookbackMs: 300_000, expectAfter: 12 })
    const agent = estate.addAgent([up('m'), up('p', { pod: 'p' }), { __name__: 'target_info', job: 'batch' }])
    const runFor = async (lookbacks: number): Promise<string[]> => {
      agent.isAlive = true
      await estate.pass(lookbacks)
      agent.isAlive = false
      return estate.pass(4)
    }
    estate.start()
    expect(await runFor(0.8)).toEqual([])
    await runFor(2.4)
    expect(labelsOf(estate)).toEqual([{ instance: 'm', job: 'node' }])

    await estate.dismissAll()
    expect(await runFor(3)).toEqual([])
    expect(await runFor(3)).toEqual([])
  })

  it('is not hidden by a larger site that died earlier, and is shown only to its tenant', async () => {
    const estate = estateOf()
    const site = estate.addAgent(Array.from({ length: 200 }, (_, i) => up(`m${i}`, { team: 'a' })))
    const other = estate.addAgent([up('x', { team: 'b' }), up('y', { team: 'b' })])
    estate.start()
    await estate.pass(4)
    site.isAlive = false
    await estate.pass(5)
    expect(estate.notifications).toHaveLength(1)
    other.isAlive = false
    await estate.pass(5)
    expect(estate.notifications.map(({ length }) => length)).toEqual([1, 2])

    const { blindSpots } = estate.servers[0].roles
    expect(blindSpots.list(null)).toMatchObject({ data: { length: 100 }, omitted: 102 })
    const tenant = new Scope([equals('team', 'b')])
    expect(blindSpots.list(tenant)).toMatchObject({ data: { length: 2 }, omitted: 0 })
    const foreign = estate.lists()[0].find(({ labels }) => labels['team'] === 'a')
    await expect(blindSpots.dismiss(foreign.id, tenant)).rejects.toMatchObject({ code: 'NOT_FOUND' })
  })

  it('is not replaced by the successor of another target, but by itself with a new external label', async () => {
    const estate = estateOf()
    const dying = estate.addAgent([up('dead')])
    const rolling = estate.addAgent([up('old')])
    const relabelled = estate.addAgent([up('same', { site: 'oslo' })])
    estate.start()
    await estate.pass(4)
    dying.isAlive = false
    rolling.remove(() => true)
    rolling.series = [up('new')]
    relabelled.series = [up('same', { site: 'bergen' })]
    await estate.pass(4)
    expect(labelsOf(estate)).toEqual([{ instance: 'dead', job: 'node' }])
  })

  it.each([
    { agentLabels: undefined, listed: [] },
    { agentLabels: ['instance'], listed: [{ instance: 'dead', job: 'node', team: 'a' }] },
  ])('behind a relay, with the agent labels $agentLabels', async ({ agentLabels, listed }) => {
    const estate = estateOf()
    estate.agentLabels = agentLabels
    const relay = { source: 'relay', connection: {} }
    const [dying] = ['dead', 'alive'].map((name) => Object.assign(estate.addAgent([up(name, { team: 'a' })]), relay))
    estate.start()
    await estate.pass(4)
    dying.isAlive = false
    await estate.pass(4)
    await estate.restart()
    await estate.pass(3)
    expect(labelsOf(estate)).toEqual(listed)
    expect(estate.notifications).toHaveLength(listed.length)

    const notes = listed.length > 0 ? [] : [expect.stringMatching(/dead of job "node" \{team="a"\}.*agent_labels/)]
    expect(estate.notes()).toEqual(notes)
    expect(estate.notes(new Scope([equals('team', 'a')]))).toEqual(notes)
    expect(estate.notes(new Scope([equals('team', 'b')]))).toEqual([])
  })

  it('is not hidden by the other server of its pair, which a restart has made look new', async () => {
    const estate = estateOf()
    const server = estate.addAgent([up('shared', { replica: 'a' }), up('only-a')])
    const standby = estate.addAgent([])
    estate.start()
    await estate.pass(1)
    standby.series = [up('shared', { replica: 'b' })]
    await estate.pass(4)
    await estate.restart()
    await estate.pass(0.3)
    server.isAlive = false
    await estate.pass(8)
    expect(labelsOf(estate)).toEqual([{ instance: 'only-a', job: 'node' }])
  })

  it('is not hidden by a new machine that also scrapes itself on localhost', async () => {
    const estate = estateOf()
    const dying = estate.addAgent([up('localhost:8429'), up('db')])
    estate.start()
    await estate.pass(4)
    dying.isAlive = false
    estate.addAgent([up('localhost:8429'), up('laptop')])
    await estate.pass(4)
    expect(labelsOf(estate)).toEqual([{ instance: 'db', job: 'node' }])
  })

  it('is not hidden by the other server of an HA pair, or by the agent that has sent it before', async () => {
    const estate = estateOf()
    const server = estate.addAgent([up('shared', { replica: 'a' }), up('only-a')])
    estate.addAgent([up('shared', { replica: 'b' })])
    const former = estate.addAgent([up('stays'), up('moves')])
    const later = estate.addAgent([])
    estate.start()
    await estate.pass(4)
    later.series = former.series.splice(1)
    await estate.pass(1)
    server.isAlive = later.isAlive = false
    await estate.pass(4)
    expect(
      labelsOf(estate)
        .map(({ instance }) => instance)
        .sort(),
    ).toEqual(['moves', 'only-a'])
  })

  it('is not hidden by a target that the server has taken over from its agent', async () => {
    const estate = estateOf()
    const agent = estate.addAgent([up('stays'), up('moves:80')])
    estate.setPage('moves', 'm 1')
    estate.start()
    await estate.pass(4)
    agent.series.pop()
    estate.jobs['node'] = ['moves']
    estate.reload()
    await estate.pass(2)
    agent.isAlive = false
    await estate.pass(4)
    expect(labelsOf(estate)).toEqual([{ instance: 'stays', job: 'node' }])
  })

  it('is listed with all targets of its dead agent, although one of them was scraped long before the end', async () => {
    const estate = estateOf()
    const agent = estate.addAgent([up('fast'), up('slow', { job: 'slow' })])
    agent.slowJobs.set('slow', 4)
    estate.start()
    await estate.pass(3.9)
    agent.isAlive = false
    await estate.pass(4)
    expect(labelsOf(estate)).toHaveLength(2)
    expect(estate.notes()).toEqual([])
  })

  it('is none if its live agent has lost it while the server was down', async () => {
    const estate = estateOf()
    const agent = estate.addAgent([up('stays'), up('removed', { job: 'old' })])
    estate.start()
    await estate.pass(4)
    const restarted = estate.restart(2)
    agent.series.pop()
    await restarted
    expect(await estate.pass(5)).toEqual([])
    expect(estate.notes()).toHaveLength(1)
  })

  it('that is an OTLP job is listed although its collector lives', async () => {
    const estate = estateOf()
    const collector = estate.addAgent([up('collector'), { __name__: 'target_info', job: 'shop', instance: 'i' }])
    estate.start()
    await estate.pass(4)
    collector.series.pop()
    await estate.pass(4)
    expect(labelsOf(estate)).toEqual([{ job: 'shop' }])
  })

  it('ends when its workload returns with new pods, but not when a machine or a node is added', async () => {
    const estate = estateOf()
    const targets = (id: string) => [
      up(`machine-${id}`),
      up(id, { job: 'daemon', pod: id, node: id }),
      up(id, { job: 'app', pod: id }),
    ]
    const agent = estate.addAgent(targets('old'))
    estate.start()
    await estate.pass(4)
    agent.isAlive = false
    await estate.pass(4)
    expect(labelsOf(estate)).toHaveLength(3)
    estate.addAgent(targets('new'))
    await estate.pass(2)
    expect(
      labelsOf(estate)
        .map(({ job }) => job)
        .sort(),
    ).toEqual(['daemon', 'node'])
  })

  it('is none if its up is federated, or if it is exempt', async () => {
    const estate = estateOf()
    estate.jobs['federate'] = ['upstream']
    const agent = estate.addAgent([up('spot', { pool: 'spot' }), up('fixed')])
    estate.exempt = ['{kind="silent-sender", pool="spot"}']
    estate.start()
    for (let step = 0; step < 20; step++) {
      estate.setPage('upstream', `up{target="remote"} 1 ${Math.floor(estate.world.clock.nowMs())}`)
      await estate.pass(0.2)
    }
    estate.setPage('upstream', '')
    agent.isAlive = false
    await estate.pass(4)
    expect(labelsOf(estate)).toEqual([{ instance: 'fixed', job: 'node' }])

    estate.exempt = ['{job="node"}']
    estate.reload()
    await estate.pass(0.2)
    expect(labelsOf(estate)).toEqual([])
  })
})

describe.each([
  { route: 'a NAT', isProxied: false, isHive: false },
  { route: 'a NAT, in a hive', isProxied: false, isHive: true },
  { route: 'a NAT and a proxy', isProxied: true, isHive: false },
  { route: 'a NAT, with ids', hasIds: true, isHive: false },
  { route: 'a NAT, with ids, in a hive', hasIds: true, isHive: true },
])('of several agents behind $route', { timeout: 120_000 }, ({ isProxied = false, hasIds = false, isHive }) => {
  async function running(...targetsOfAgents: SentLabels[][]) {
    const estate = estateOf({ isHive, lookbackMs: 30_000 })
    const agents = targetsOfAgents.map((targets) => Object.assign(estate.addAgent(targets), { source: 'nat' }))
    let processCount = 0
    const newChannel = () => (hasIds ? `process-${++processCount}` : {})
    const reconnect = (agent: Agent) => (agent.connection = isProxied ? null : newChannel())
    for (const agent of agents) {
      agent.sendsTargetsApart = true
      reconnect(agent)
    }
    estate.start()
    await estate.pass(4)
    return { estate, agents, reconnect }
  }
  const instancesOf = (estate: Estate) => labelsOf(estate).map(({ instance }) => instance)

  it('a dead one is listed, although the other has the same self-scrape and reconnects', async () => {
    const self = up('localhost:9090', { job: 'agent' })
    const { estate, agents, reconnect } = await running([self, up('till')], [self, up('office')])
    agents[0].isAlive = false
    reconnect(agents[1])
    await estate.pass(5)
    expect(instancesOf(estate)).toEqual(['till'])
    expect(estate.notifications).toHaveLength(1)
  })

  it('one is listed that does not return from a power cut, after which the others have a new address', async () => {
    const { estate, agents, reconnect } = await running([up('till')], [up('office'), up('office', { job: 'old' })])
    agents[0].isAlive = false
    agents[1].source = 'new address'
    agents[1].series.pop()
    reconnect(agents[1])
    await estate.pass(5)
    expect(labelsOf(estate)).toEqual([{ instance: 'till', job: 'node' }])
  })

  it('none is listed for a job that it loses or renames, also if it restarts twice', async () => {
    const local = (job: string, port: number) => up(`localhost:${port}`, { job })
    const { estate, agents, reconnect } = await running(
      [up('till'), up('db', { job: 'removed' })],
      [up('office', { job: 'old-name' })],
      [local('agent', 9090), up('printer', { job: 'printers' }), local('cache', 9121)],
    )
    agents[0].series.pop()
    agents[1].series = [up('office', { job: 'new-name' })]
    agents[2].series.splice(1)
    agents.forEach(reconnect)
    expect(await estate.pass(0.8)).toEqual([])
    agents.forEach(reconnect)
    expect(await estate.pass(5)).toEqual([])
    expect(estate.notes()).toHaveLength(4)
  })

  if (isProxied) return
  it('a dead one with a job of its own is listed, and a removed target of a live one is not', async () => {
    const { estate, agents, reconnect } = await running([up('till', { job: 'till' })], [up('office'), up('removed')])
    const restarted = estate.restart(1)
    agents[0].isAlive = false
    agents[1].series.pop()
    reconnect(agents[1])
    await restarted
    await estate.pass(6)
    expect(instancesOf(estate)).toEqual(['till'])
  })

  // A node sees only its own connections
  if (isHive && !hasIds) return
  it.each([0, 1, 2])('number %i is listed if it dies, although all scrape the router', async (dying) => {
    const names = ['till', 'office', 'store']
    const { estate, agents, reconnect } = await running(
      ...names.map((name) => [up('router'), up(name), up(name, { job: 'old' })]),
    )
    for (const agent of agents) agent.series.pop()
    agents.forEach(reconnect)
    expect(await estate.pass(5)).toEqual([])

    const restarted = estate.restart(1)
    agents[dying].isAlive = false
    await restarted
    await estate.pass(6)
    expect(instancesOf(estate)).toEqual([names[dying]])
  })
})

describe.each([{ isHive: false }, { isHive: true }])('a client without up, in a hive: $isHive', ({ isHive }) => {
  it('is listed if it stops after writing steadily, but not if it only moves', { timeout: 120_000 }, async () => {
    const estate = estateOf({ isHive, lookbackMs: 30_000, expectAfter: 3 })
    const [dying, moving, brief] = ['dying', 'moving', 'brief'].map((host) =>
      Object.assign(estate.addAgent([{ __name__: 'cpu', host }]), { source: host }),
    )
    estate.start()
    await estate.pass(2)
    brief.isAlive = false
    expect(await estate.pass(4)).toEqual([])
    moving.source = 'moved'
    expect(await estate.pass(5)).toEqual([])

    await estate.restart(3)
    dying.isAlive = false
    await estate.pass(6)
    expect(labelsOf(estate)).toEqual([{ address: 'dying', client: 'Agent' }])
    expect(estate.notifications).toEqual([[expect.stringContaining('from the client "Agent" at dying')]])

    dying.isAlive = true
    await estate.pass(1)
    expect(labelsOf(estate)).toEqual([])
  })
})

it('a check that keeps failing gets a note, and does not end the others', { timeout: 120_000 }, async () => {
  const estate = estateOf()
  const agent = estate.addAgent([up('m')])
  estate.start()
  await estate.pass(4)
  const check = vi.spyOn(EmptyJobs.prototype, 'check').mockImplementation(() => {
    throw new Error('broken')
  })
  onTestFinished(() => check.mockRestore())
  agent.isAlive = false
  await estate.pass(4)
  expect(estate.notifications).toHaveLength(1)
  expect(estate.notes()).toEqual([expect.stringContaining('The check for empty-job keeps failing')])

  check.mockRestore()
  await estate.pass(0.2)
  expect(estate.notes()).toEqual([])
})

describe('a failing receiver', { timeout: 120_000 }, () => {
  async function refusing() {
    const estate = estateOf()
    estate.jobs['j'] = ['h']
    estate.rules = { Short: 'm > 0' }
    estate.chatStatus = 400
    estate.setPage('h', 'm 1')
    estate.start()
    await estate.pass(2)
    estate.setPage('h', 'm 0')
    await estate.pass(3)
    expect(labelsOf(estate)).toEqual([{ integration: 'webhook[0]', receiver: 'chat' }])
    return estate
  }

  it('no longer stops the heartbeat after a dismissal, and is listed again with its next failure', async () => {
    const estate = await refusing()
    expect(estate.failingReceivers()).toEqual(['chat'])
    await estate.dismissAll()
    expect(await estate.pass(1)).toEqual([])
    expect(estate.failingReceivers()).toEqual([])

    estate.setPage('h', 'm 1')
    await estate.pass(2)
    expect(labelsOf(estate)).toHaveLength(1)
  })

  it('that is exempt has a note about the heartbeat', async () => {
    const estate = await refusing()
    estate.exempt = ['{receiver="chat"}']
    estate.reload()
    await estate.pass(0.2)
    expect(labelsOf(estate)).toEqual([])
    expect(estate.notes()).toEqual([expect.stringMatching(/exempt receiver "chat".*heartbeat/)])
  })
})

describe('an empty job with a rule absent(up)', { timeout: 120_000 }, () => {
  it.each([
    { name: 'notifies although that rule fires', sent: [] },
    { name: 'notifies if an agent keeps that rule from firing', sent: [up('m')] },
  ])('$name', async ({ sent }) => {
    const estate = estateOf()
    estate.jobs['node'] = ['h']
    estate.rules = { Gone: 'absent(up{job="node"})' }
    estate.setPage('h', 'm 1')
    estate.addAgent(sent)
    estate.start()
    await estate.pass(4)
    estate.jobs['node'] = []
    await estate.pass(4)
    await estate.restart(3)
    await estate.pass(4)
    expect(labelsOf(estate)).toEqual([{ job: 'node' }])
    expect(estate.notifications).toHaveLength(1)
  })
})

describe('a rule', { timeout: 120_000 }, () => {
  it.each([
    {
      name: 'whose value never existed, and whose label is renamed',
      expr: 'm{code="500"}',
      before: 'm{code="200"} 1',
      after: 'm{status="200"} 1',
      says: 'The metric m no longer has the label code. Did you mean status?',
    },
    {
      name: 'whose join has values in a new format',
      expr: '(a > 5) * on (disk) group_left b',
      before: 'a{disk="sda"} 1\nb{disk="sda"} 1',
      after: 'a{disk="/dev/sda"} 1\nb{disk="sda"} 1',
      says: 'Both sides of a * on (disk) group_left () b have series, but no longer a pair: the values of their labels differ.',
    },
    {
      name: 'whose join has lost the label of on',
      expr: 'a > 5 and on (pod) b',
      before: 'a{pod="x"} 1\nb{pod="x"} 1\nb{pod="y"} 1',
      after: 'a{pod_name="x"} 1\nb{pod="x"} 1\nb{pod="y"} 1',
      says: 'the left has the labels (), and the right (pod)',
    },
    {
      name: 'that records a join',
      record: true,
      expr: 'a / b',
      before: 'a{x="1"} 1\nb{x="1"} 1',
      after: 'a{y="1"} 1\nb{x="1"} 1',
      says: 'the left has the labels (instance, job, y), and the right (instance, job, x)',
    },
    { name: 'with a fallback', expr: 'a / b or c', before: 'a{x="1"} 1\nb{x="1"} 1', after: 'a{y="1"} 1\nb{x="1"} 1' },
    { name: 'whose join never had a pair', expr: 'a / b', before: 'a{x="1"} 1\nb 1', after: 'a{y="1"} 1\nb 1' },
    {
      name: 'on the last CronJob',
      expr: 'kube_cronjob_spec_suspend',
      before: 'kube_cronjob_spec_suspend 0',
      after: 'o 1',
    },
    { name: 'on the last Kubernetes job', expr: 'kube_job_active', before: 'kube_job_active 0', after: 'other 1' },
  ])('$name', async ({ expr, record, before, after, says }) => {
    const estate = estateOf()
    estate.jobs['j'] = ['h']
    estate.rules = { [record ? 'a:ratio' : 'Rule']: expr }
    estate.setPage('h', before)
    estate.start()
    await estate.pass(4)
    // The upgrade comes with a reboot, so that only the samples know what was before
    estate.setPage('h', after)
    await estate.restart(1)
    expect(await estate.pass(10)).toEqual(says === undefined ? [] : [expect.stringContaining(says)])

    estate.rules = { Rule: `(${expr}) or vector(0) > 1` }
    estate.reload()
    await estate.pass(1)
    expect(labelsOf(estate)).toEqual([])
  })

  it.each([
    { lookbacks: 1, listed: 0 },
    { lookbacks: 3, listed: 1 },
  ])('whose metric ends after $lookbacks lookbacks has $listed entries', async ({ lookbacks, listed }) => {
    const estate = estateOf()
    estate.jobs['j'] = ['h']
    estate.rules = { Rule: 'alarm_active > 1' }
    estate.setPage('h', 'ok 1\nalarm_active 1')
    estate.start()
    await estate.pass(lookbacks)
    estate.setPage('h', 'ok 1')
    expect(await estate.pass(10)).toHaveLength(listed)
  })

  it.each([
    { after: 'http_backlog_requests', listed: [{ metric: 'http_backlog', rule: 'Rule', rule_group: 'own' }] },
    { after: 'http_backlog_errors', listed: [] },
    { after: 'http_blocked', listed: [] },
  ])('whose OTLP metric is followed by $after', async ({ after, listed }) => {
    const estate = estateOf()
    const sent = (name: string, instance: string) =>
      [name, 'target_info'].map((__name__) => ({ __name__, job: 'shop', instance }))
    const agent = estate.addAgent(sent('http_backlog', 'old'))
    estate.rules = { Rule: 'http_backlog > 5' }
    estate.start()
    await estate.pass(4)
    agent.series = sent(after, 'new')
    await estate.pass(10)
    expect(labelsOf(estate)).toEqual(listed)
  })
})

describe.each([{ isHive: false }, { isHive: true }])(
  'the alert, with isHive $isHive',
  { timeout: 240_000 },
  (options) => {
    async function loseJob(more: object) {
      const estate = estateOf({ ...options, ...more })
      estate.jobs['j'] = ['h']
      estate.setPage('h', 'm 1')
      estate.start()
      await estate.pass(4)
      estate.jobs['j'] = []
      await estate.pass(5)
      return estate
    }

    it('comes only from the rule, if there is one', async () => {
      const estate = await loseJob({ hasRule: true })
      await estate.restart()
      await estate.pass(4)
      estate.jobs['j'] = ['h']
      await estate.pass(5)
      expect(estate.notifications).toEqual([['the rule reports job "j"']])
      expect(estate.firing).toEqual([])
    })

    it('comes from the server if the rule gets no samples', async () => {
      const estate = estateOf({ ...options, hasRule: true })
      estate.world.network.serve('self', () => ({ status: 500 }))
      estate.jobs['j'] = ['h']
      estate.setPage('h', 'm 1')
      estate.start()
      await estate.pass(4)
      estate.jobs['j'] = []
      await estate.pass(5)
      expect(estate.notifications).toEqual([['The job "j" has lost all its targets']])
    })

    it('is not sent with --no-blind-spots.notify', async () => {
      const estate = await loseJob({ flags: ['--no-blind-spots.notify'] })
      expect(labelsOf(estate)).toEqual([{ job: 'j' }])
      expect(estate.notifications).toEqual([])
    })

    it('names a failing rule once, also over a restart, and ends with its repair', async () => {
      const estate = estateOf(options)
      estate.jobs['j'] = ['h']
      estate.setPage('h', 'a 1\nb 1')
      estate.rules = { Duplicate: 'abs({__name__=~"a|b"})' }
      estate.start()
      await estate.pass(6)
      await estate.restart()
      await estate.pass(5)
      expect(estate.notifications).toEqual([[expect.stringMatching(/^A rule of the group "own" fails on /)]])
      estate.setPage('h', 'c 1')
      await estate.pass(8)
      expect(estate.firing).toEqual([])
    })
  },
)

it('the heartbeat stops while the receiver of the top route fails, but other constant alerts go on', async () => {
  const estate = estateOf()
  estate.rules = { Watchdog: 'vector(1)', Reminder: 'vector(1)' }
  const firingRules = () =>
    [...estate.servers[0].alertmanager.alertmanager.store.all()]
      .filter(({ endsAt }) => endsAt.ms > estate.world.clock.nowMs())
      .map(({ identity }) => identity.labels[1])
      .filter((name) => name !== 'BlindSpot')
      .sort()
  estate.chatStatus = 400
  estate.start()
  await estate.pass(2)
  expect(firingRules()).toEqual(['Reminder', 'Watchdog'])
  await estate.pass(3)
  expect(firingRules()).toEqual(['Reminder'])
  estate.chatStatus = 200
  await estate.pass(3)
  expect(firingRules()).toEqual(['Reminder', 'Watchdog'])
})

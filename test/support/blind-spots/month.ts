// A month in the life of an installation. Its ordinary events must give no blind spot, and each of its faults one
// notification that lasts until somebody acts. Times are in lookbacks.
import { expect } from 'vitest'
import { channels } from '../../../protocols/bus/control.ts'
import type { Agent } from './agent.ts'
import type { Estate } from './estate.ts'

/** `wait` lets time pass, and expects an empty list throughout. */
type Event = (wait: (lookbacks: number) => Promise<void>) => Promise<void>
/** Without `repair`, the fault is dismissed. `undo` then prepares for the next time. */
type Fault = Readonly<{ summary: RegExp; cause: () => void; repair?: () => void; undo?: () => unknown }>

/** Long enough for the slowest check, which is that of rules, for the alert's `for`, and for `group_interval`. */
const noticeTime = 11

const up = (job: string, instance: string, more = {}) => ({ __name__: 'up', job, instance, ...more })
const brokerPage = (queue = 'queue', pool = 'pool', lag = 'replica_lag') =>
  `queue_depth{${queue}="orders"} 3\npool_used{${pool}="main"} 1\npool_size{pool="main"} 9\n${lag} 1`

export class Month {
  readonly #estate: Estate
  readonly #agents: Record<'cluster' | 'site' | 'pairA' | 'pairB' | 'collector' | 'office' | 'berlin' | 'db', Agent>
  /** Makes new names for pods and instances. */
  #generation = 0

  constructor(estate: Estate) {
    this.#estate = estate
    Object.assign(estate.jobs, { app: [], billing: ['billing'], broker: ['broker'], retired: ['billing'] })
    estate.setPage('billing', 'invoices_total 1')
    estate.setPage('broker', brokerPage())
    this.#replaceApp()
    estate.rules = {
      Selects: 'queue_depth{queue="orders"} > 1000',
      Joins: 'pool_used / pool_size > 0.9',
      Lags: 'replica_lag > 100',
      Codes: 'requests_total{code="500"} > 100',
      Reasons: 'requests_total{reason="timeout"} > 100',
      Errors: 'app_errors_total / on (instance) group_left app_info > 100',
      Idle: 'jobs_running / on (instance, queue) jobs_limit > 1',
      NeverWorked: 'pool_used / on (pool) group_left app_info > 1 or queue_depth{topic="x"}',
      Chatty: 'invoices_total > 1',
    }

    const pair = (replica: string) => estate.addAgent([up('node', 'paired', { replica })])
    const relay = { source: 'relay', connection: {} }
    const behindRelay = (site: string) =>
      Object.assign(estate.addAgent([up('shops', 'localhost:9100', { site })]), relay)
    behindRelay('paris')
    this.#agents = {
      office: estate.addAgent([up('printers', 'p1'), up('agent', 'office-0')]),
      berlin: behindRelay('berlin'),
      db: estate.addAgent([up('machines', 'db1')]),
      cluster: estate.addAgent([up('agent', 'agent-0', { pod: 'agent-0' }), up('pods', 'pod-0', { pod: 'pod-0' })]),
      site: estate.addAgent(
        Array.from({ length: 12 }, (_, i) => up(i < 10 ? 'node' : 'ipmi', `m${i}`, { site: 'oslo' })),
      ),
      pairA: pair('a'),
      pairB: pair('b'),
      collector: estate.addAgent([{ __name__: 'target_info', job: 'shop', instance: 'i-0' }]),
    }
  }

  #replaceApp(extra = ''): void {
    const pod = `app-${++this.#generation % 8}`
    const page = 'app_info 1\nrequests_total{code="200"} 1\njobs_limit{queue="a"} 5\njobs_limit{queue="b"} 5'
    this.#estate.setPage(pod, `${page}\n${extra}`)
    this.#estate.jobs['app'] = [pod]
  }

  /** @param downtime of the longest outage of the servers. */
  events(downtime: number): Record<string, Event> {
    const estate = this.#estate
    const { world, options } = estate
    const { cluster, pairA, collector, office } = this.#agents
    const steady = options.expectAfter + 1
    return {
      'pods are rolled out': async (wait) => {
        estate.jobs['app'] = []
        await wait(0.4)
        this.#replaceApp()
        cluster.remove(({ job }) => job === 'pods')
        cluster.series.push(up('pods', `pod-${this.#generation}`, { pod: `pod-${this.#generation}` }))
        collector.series = [{ ...collector.series[0]!, instance: `i-${this.#generation}` }]
      },
      'an agent is replaced, and a pod meanwhile': async (wait) => {
        cluster.isAlive = false
        await wait(0.4)
        const id = ++this.#generation
        cluster.series = ['agent', 'pods'].map((job) => up(job, `${job}-${id}`, { pod: `${job}-${id}` }))
        cluster.source = `cluster-${id}`
        cluster.connection = {}
        cluster.isAlive = true
      },
      // No event of a live agent writes a staleness marker, as with Prometheus, or with any agent that restarts for it
      'a live agent loses and renames jobs, scrapes less often, and federates a target that goes away': async (
        wait,
      ) => {
        const before = office.series
        const exporter = (job: string) => [up(job, 'app'), { ...up(job, 'app'), __name__: 'target_info' }]
        const lasting = [...before, up('slow', 's'), up('federated', 'stays')]
        office.series = [...lasting, up('retired', 'r'), up('federated', 'goes'), ...exporter('old-name')]
        // Targets that return, as when this event repeats, are noticed only by the next read of all senders
        await wait(steady + 1)
        office.series = [...lasting, ...exporter('new-name')]
        office.slowJobs.set('slow', 6 * (options.intervalsPerLookback ?? 5))
        await wait(10)
        for (const name of ['r of job "retired"', 'goes of job "federated"', 'app of job "old-name"'])
          expect(estate.notes()).toContainEqual(expect.stringContaining(`Samples of ${name} have stopped`))
        office.series = before
        office.slowJobs.clear()
      },
      'an agent moves to another machine, and its targets go on': async (wait) => {
        office.isAlive = false
        await wait(0.4)
        office.source = `office-${++this.#generation}`
        office.series = [up('printers', 'p1'), up('agent', office.source)]
        office.connection = {}
        office.isAlive = true
      },
      'targets are removed, and a short-lived one dies': async (wait) => {
        cluster.series.push(up('batch', 'removed'))
        const brief = up('runner', `runner-${++this.#generation}`)
        await wait(steady - 1)
        cluster.series.push(brief)
        await wait(1)
        cluster.series = cluster.series.filter((labels) => labels !== brief)
        cluster.remove(({ job }) => job === 'batch')
      },
      'errors, label values and work appear, and a restart forgets them': async (wait) => {
        const errors = 'app_errors_total 3\nrequests_total{code="500"} 1\nrequests_total{code="504",reason="timeout"} 1'
        this.#replaceApp(`${errors}\njobs_running{queue="a"} 1`)
        await wait(steady + 6)
        this.#generation--
        this.#replaceApp('jobs_running{queue="unlimited"} 1')
        await wait(8)
      },
      'a job is paused, and another is removed by a reload': async (wait) => {
        const orderedMs = Math.round(world.clock.nowMs())
        const pause = {
          kind: 'target',
          of: 'broker',
          one: '',
          orderedMs,
          untilMs: orderedMs + 4 * options.lookbackMs,
        } as const
        await world.run(
          Promise.all(estate.servers.map(({ roles }) => roles.control.request(channels.pauseTargets, pause))),
        )
        delete estate.jobs['retired']
        estate.reload()
        await wait(4)
        estate.jobs['retired'] = ['billing']
        estate.reload()
      },
      'one server of an HA pair is down': async (wait) => {
        pairA.isAlive = false
        await wait(4)
        pairA.isAlive = true
      },
      'the servers restart, and a pod is replaced meanwhile': async () => {
        this.#replaceApp()
        await estate.restart(0.2)
      },
      'the servers are down for long': async (wait) => {
        await estate.restart(downtime)
        await wait(downtime / 15)
      },
      ...(options.isHive && {
        'each node fails over': async (wait) => {
          for (const name of estate.names) {
            world.crash(name)
            await wait(4)
            world.startNode(name)
            await wait(1)
          }
        },
        'NATS is unreachable': async (wait) => {
          for (const name of estate.names) world.nats.setCutOff(name, true)
          await wait(3)
          for (const name of estate.names) world.nats.setCutOff(name, false)
        },
      }),
    }
  }

  faults(): Record<string, Fault> {
    const estate = this.#estate
    const { site, pairA, pairB, collector, berlin, db } = this.#agents
    const dying = (...agents: Agent[]) => ({
      cause: () => agents.forEach((agent) => (agent.isAlive = false)),
      repair: () => agents.forEach((agent) => (agent.isAlive = true)),
    })
    const upgrade = (page: string) => ({
      cause: () => estate.setPage('broker', page),
      repair: () => estate.setPage('broker', brokerPage()),
    })
    return {
      'a site dies': { summary: /^No samples arrive from several targets of job "(node|ipmi)"/, ...dying(site) },
      'an agent dies behind a relay': {
        summary: /^No samples arrive from localhost:9100 of job "shops" \{site="berlin"\}/,
        ...dying(berlin),
      },
      'an agent dies while another machine joins its job, and returns briefly after its dismissal': {
        summary: /^No samples arrive from db1 of job "machines"/,
        cause: () => {
          db.isAlive = false
          estate.addAgent([up('machines', `new-${++this.#generation}`)])
        },
        undo: async () => {
          db.isAlive = true
          await this.expectQuiet('the return', 1)
          db.isAlive = false
          await this.expectQuiet('after the return', 4)
          db.isAlive = true
        },
      },
      'a job loses its targets': {
        summary: /^The job "billing" has lost all its targets/,
        cause: () => (estate.jobs['billing'] = []),
        repair: () => (estate.jobs['billing'] = ['billing']),
      },
      'a label is renamed': { summary: /^The rule Selects /, ...upgrade(brokerPage('queue_name')) },
      'both servers of an HA pair die': {
        summary: /^No samples arrive from paired of job "node"/,
        ...dying(pairA, pairB),
      },
      'a join loses its pairs': { summary: /^The rule Joins /, ...upgrade(brokerPage('queue', 'pool_name')) },
      'an OTLP service is shut down': {
        summary: /^No samples arrive from job "shop"/,
        cause: dying(collector).cause,
        undo: dying(collector).repair,
      },
      'a metric is renamed': {
        summary: /^The rule Lags /,
        ...upgrade(brokerPage('queue', 'pool', 'replica_lag_seconds')),
      },
      "a receiver's token expires": {
        summary: /^Notifications to webhook\[0\] of receiver "chat" are not delivered/,
        cause: () => ((estate.chatStatus = 401), estate.setPage('billing', 'invoices_total 2')),
        repair: () => (estate.chatStatus = 200),
        undo: () => estate.setPage('billing', 'invoices_total 1'),
      },
    }
  }

  async expectQuiet(what: string, lookbacks: number): Promise<void> {
    expect(await this.#estate.pass(lookbacks), what).toEqual([])
    expect(this.#estate.notifications, what).toEqual([])
  }

  async liveEvent(name: string, event: Event): Promise<void> {
    await event((lookbacks) => this.expectQuiet(name, lookbacks))
    await this.expectQuiet(`after: ${name}`, this.#estate.options.expectAfter + 2)
  }

  /** @param lasts for how long nobody acts. The servers restart in that time. */
  async liveFault(name: string, { summary, cause, repair, undo }: Fault, lasts: number): Promise<void> {
    const estate = this.#estate
    cause()
    for (let waited = 0; estate.notifications.length === 0 && waited < noticeTime; waited++) await estate.pass(1)
    expect(estate.notifications, name).toHaveLength(1)
    for (const text of estate.firing) expect(text, name).toMatch(summary)

    const [listed] = estate.lists()
    await estate.restart()
    await estate.pass(lasts)
    expect(estate.lists(), name).toEqual(estate.names.map(() => listed))
    expect([estate.firing], name).toEqual(estate.notifications)

    if (repair === undefined) await estate.dismissAll()
    else repair()
    for (let waited = 0; estate.firing.length > 0 && waited < noticeTime; waited++) await estate.pass(1)
    expect(estate.firing, name).toEqual([])
    expect(estate.notifications.splice(0), name).toHaveLength(1)

    await undo?.()
    await this.expectQuiet(`after: ${name}`, estate.options.expectAfter + 1)
  }
}

// The records of rules and the uptime, on a simulated disk and between the nodes of a hive.
import { describe, expect, it } from 'vitest'
import { StateRegistry } from '../../../cluster/shared-state/registry.ts'
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { decodeEntry } from '../../../protocols/bus/rule-records.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { parseCheck } from '../../../src/ingest/checks/definition.ts'
import { CronStore } from '../../../src/server/cron-store.ts'
import { DurableRuleStore } from '../../../src/server/rule-store.ts'
import { holdWrites } from '../../support/failures/held-writes.ts'

const startMs = 1_000_000
const path = '/data/rule-state/records'
const rule = { identity: 'Down', place: 'g;0', exprHash: 1 }
const newClock = () => simulatedClock(startMs, promisesOnly())
const write = ({ records }, slotMs, id = 7) => records.write(rule, id, { slotMs, alerts: [] })
const versionsOf = ({ records }) => records.published().map(({ version }) => version)
/** In seconds since the start. */
const periodsOf = ({ uptime }) =>
  uptime.entry(true).periods.map((period) => period.map((timeMs) => (timeMs - startMs) / 1_000))

/** A server with one rule, which has not started yet. */
function serverOf(more = {}) {
  const defaults = {
    logger: silentLogger,
    dataDirectory: '/data',
    hive: null,
    hasReceivers: false,
    hasTargets: () => true,
  }
  const deps = { ...defaults, clock: newClock(), disk: simulatedDisk(seededRng(1)), ...more }
  const registry = new StateRegistry(deps.hive?.gossip ?? null, deps.clock)
  const store = new DurableRuleStore({ ...deps, registry })
  registry.register(store)
  store.records.configure([rule])
  /** What a start would find if the machine crashed now. */
  function afterCrash() {
    const disk = deps.disk.copy(seededRng(1))
    disk.crash()
    return new DurableRuleStore({ ...deps, disk, hive: null, registry: new StateRegistry(null, deps.clock) })
  }
  return { ...deps, registry, store, afterCrash }
}

function startedServer(more) {
  const server = serverOf(more)
  server.store.start()
  return server
}

describe('alerts', () => {
  it('are sent at once while nothing is being written', async () => {
    const { store, clock } = serverOf()
    const sent = []
    store.whenDurable(() => sent.push('first'))
    expect(sent).toEqual(['first'])
    write(store, 1)
    store.whenDurable(() => {})
    await clock.settle()
    store.whenDurable(() => sent.push('second'))
    expect([sent, clock.pending]).toEqual([['first', 'second'], 0])
  })

  it('are sent in order, each when the records before it would survive a crash', async () => {
    const { store, clock, disk, afterCrash } = serverOf()
    const writes = holdWrites(disk)
    const sent = []
    const send = () => store.whenDurable(() => sent.push(versionsOf(afterCrash())))
    write(store, 1)
    send()
    await clock.settle()
    write(store, 2)
    await writes.finishOne(clock)
    send()
    await clock.settle()
    expect(sent).toEqual([[1]])
    await writes.finishOne(clock)
    expect(sent).toEqual([[1], [2]])
  })

  it('do not overtake those that still wait', async () => {
    const { store, clock } = serverOf()
    const sent = []
    const send = (number) => store.whenDurable(() => (sent.push(number), number < 3 && send(number + 3)))
    write(store, 1)
    for (const number of [0, 1, 2]) send(number)
    await clock.settle()
    expect(sent).toEqual([0, 1, 2, 3, 4, 5])
  })

  it('wait one second for a disk that hangs, also after a task has failed', async () => {
    const { store, clock, disk } = serverOf()
    holdWrites(disk)
    write(store, 1)
    const sentAfterMs = []
    store.whenDurable(() => JSON.parse('{'))
    store.whenDurable(() => sentAfterMs.push(clock.monotonicMs()))
    await clock.advance(2_000)
    expect(sentAfterMs).toEqual([1_000])
  })
})

describe('the file', () => {
  it('does not exist without rules', async () => {
    const { store, clock, disk } = serverOf()
    store.records.configure([])
    store.start()
    await clock.advance(5_000)
    await store.close()
    expect(disk.exists(path)).toBe(false)
  })

  it('has the uptime of at most five seconds ago', async () => {
    const { clock, afterCrash } = startedServer()
    await clock.advance(9_999)
    expect(periodsOf(afterCrash())).toEqual([[0, 5]])
    await clock.advance(1)
    expect(periodsOf(afterCrash())).toEqual([[0, 10]])
  })

  it('has only the latest entries after a stop, and the time until which the server scraped', async () => {
    const { store, clock, disk, afterCrash } = startedServer()
    for (const slotMs of [1, 2]) write(store, slotMs)
    await clock.advance(1_500)
    store.noteReceived()
    store.endWork()
    await clock.advance(2_000)
    store.endWork()
    await store.close()
    const entries = []
    splitDelimited(disk.read(path), ({ message }) => entries.push(decodeEntry(message)))
    expect(entries).toMatchObject([{ isWorking: false, receivedMs: startMs + 1_500 }, { version: 2 }])
    expect(periodsOf(afterCrash())).toEqual([[0, 1.5]])
    clock.jumpWall(60_000)
    expect([store.whenCurrent(), clock.pending]).toEqual([undefined, 0])
  })

  it('is closed last, even if a record comes while it is rewritten', async () => {
    const { store, clock, disk, afterCrash } = serverOf()
    const writes = holdWrites(disk)
    let found = null
    void store.close().then(() => (found = versionsOf(afterCrash())))
    await writes.finishOne(clock)
    write(store, 1)
    await writes.finishOne(clock)
    expect(found).toBe(null)
    await writes.finishOne(clock)
    expect(found).toEqual([1])
  })

  it('a stop does not fail on a full disk, and leaves no timer', async () => {
    const { store, clock, disk } = startedServer()
    disk.setFree(0)
    await store.close()
    expect(clock.pending).toBe(0)
  })

  it('records of removed rules are dropped every hour, if they are an hour old', async () => {
    const clock = newClock()
    const time = { skippedMs: 5_000 }
    const { store } = startedServer({ clock: { ...clock, monotonicMs: () => clock.monotonicMs() + time.skippedMs } })
    store.records.configure([])
    write(store, startMs - 1, 1)
    write(store, startMs + 1_000, 2)
    clock.jumpWall(3_598_000)
    time.skippedMs += 3_598_000
    const counts = []
    for (let i = 0; i < 4; i++) counts.push((await clock.advance(1_000), versionsOf(store).length))
    expect(counts).toEqual([2, 1, 1, 1])
  })
})

describe('uptime', () => {
  it('begins when the targets are known, without waiting for the next poll', async () => {
    let hasTargets = false
    const { store, clock } = startedServer({ hasTargets: () => hasTargets })
    await clock.advance(2_500)
    hasTargets = true
    void store.whenCurrent()
    await clock.advance(1_500)
    void store.whenCurrent()
    expect([periodsOf(store), clock.pending]).toEqual([[[2.5, 4]], 1])
  })

  it('begins after 30 s if a discovery does not report', async () => {
    const { store, clock } = serverOf({ hasTargets: () => false })
    await clock.advance(1_000)
    store.start()
    await clock.advance(32_000)
    expect(periodsOf(store)).toEqual([[31, 33]])
  })

  it.each([
    ['until a scrape is stored', true, 11],
    ['for five minutes without a scrape', false, 302],
  ])('ends at a scrape that cannot be stored, %s', async (_, isStoredAgain, seconds) => {
    const { store, clock } = startedServer()
    store.records.configure([])
    await clock.advance(1_000)
    store.noteScrape('lost')
    await clock.advance(9_000)
    if (isStoredAgain) store.noteScrape('stored')
    await clock.advance(seconds * 1_000 - 10_000)
    expect(periodsOf(store)).toEqual([
      [0, 1],
      [seconds, seconds],
    ])
  })

  it.each([
    { name: 'has not resumed after a small step', wallMs: 7_000, frozenMs: 0, resumedMs: 0 },
    { name: 'has resumed after a step ahead', wallMs: 7_001, frozenMs: 0, resumedMs: 7_001 },
    { name: 'has resumed after a step back', wallMs: -7_001, frozenMs: 0, resumedMs: -7_001 },
    { name: 'has resumed after a freeze', wallMs: 1, frozenMs: 7_001, resumedMs: 1 },
  ])('the process $name', ({ wallMs, frozenMs, resumedMs }) => {
    const clock = newClock()
    let monotonicMs = 50
    const { store } = startedServer({ clock: { ...clock, monotonicMs: () => monotonicMs } })
    clock.jumpWall(wallMs)
    monotonicMs += frozenMs
    void store.whenCurrent()
    expect(store.resumedMs).toBe(startMs + resumedMs)
  })
})

describe('the time without records', () => {
  /** A server that has run for no time, and starts again 100 s later. */
  async function restarted(more) {
    const { store, clock, disk } = startedServer()
    await store.close()
    await clock.advance(100_000)
    return serverOf({ clock, disk, ...more })
  }

  it('does not exist at the first start', () => {
    const { store } = startedServer()
    expect(store.unrecorded()).toBe(null)
  })

  it('is the last downtime without its first ten seconds, even when the work of another program has shortened it', async () => {
    const { store, clock } = await restarted()
    store.noteEarlierWork(startMs + 50_000)
    store.noteEarlierWork(startMs + 60_000)
    expect(store.unrecorded()).toEqual([startMs + 10_000, Infinity])
    store.start()
    expect([store.unrecorded(), periodsOf(store)]).toEqual([
      [startMs + 10_000, startMs + 100_000],
      [
        [0, 60],
        [100, 100],
      ],
    ])
    clock.jumpWall(50_000)
    void store.whenCurrent()
    expect(store.unrecorded()).toEqual([startMs + 110_000, startMs + 150_000])
  })

  it.each([
    [true, startMs + 50_000],
    [false, -Infinity],
  ])(
    'another program may have received samples in it if the server has receivers: %s',
    async (hasReceivers, receivedMs) => {
      const { store } = await restarted({ hasReceivers })
      for (const untilMs of [startMs, startMs + 50_000]) store.noteEarlierWork(untilMs)
      expect(store.uptime.receivedMs).toBe(receivedMs)
    },
  )
})

describe('in a hive', () => {
  /** Two nodes, whose requests take `delayMs`. */
  function hiveOf() {
    const clock = newClock()
    const table = {
      revision: 1,
      nodes: [0, 1].map((number) => ({ number, state: 'member' })),
    }
    const hive = { clock, table, delayMs: 0, isCut: false, requested: new Set() }
    const handlers = []
    async function request(node, message) {
      hive.requested.add(node)
      await clock.sleep(hive.delayMs)
      if (hive.isCut) throw new Error('unreachable')
      return handlers[node](message)
    }
    hive.nodes = [0, 1].map((number) => {
      const membership = {
        number,
        table,
        wasDrained: false,
        isIsolated: false,
        clocks: { problem: null },
        fence: null,
        sinceHeartbeatMs: () => (hive.isCut ? Infinity : 0),
      }
      const gossip = { membership, request, serve: (handler) => (handlers[number] = handler) }
      return { ...serverOf({ clock, hive: { membership, gossip } }), membership }
    })
    hive.start = async () => {
      for (const { store } of hive.nodes) store.start()
      await clock.advance(100)
      return hive.nodes
    }
    return hive
  }

  it('a record reaches the disk of the other node, once', async () => {
    const hive = hiveOf()
    const [here, there] = await hive.start()
    write(here.store, 1)
    await hive.clock.advance(0)
    expect(versionsOf(there.afterCrash())).toEqual([1])
    const { operations } = there.disk
    there.store.merge(here.store.encode())
    await hive.clock.settle()
    expect(there.disk.operations).toBe(operations)
  })

  it.each([
    { cutSeconds: 0, state: 'down' },
    { cutSeconds: 120, state: 'up' },
    { cutSeconds: 600, state: 'down' },
  ])('a survivor finds a cron job $state after $cutSeconds s without the other node', async ({ cutSeconds, state }) => {
    const hive = hiveOf()
    const [here] = await hive.start()
    const job = parseCheck('cron://sync', { every: '30s', grace: '30s', tokenHash: 'a'.repeat(64) }).value
    const cron = new CronStore({ ...here, ruleStore: () => here.store, jobsNamed: () => [job] })
    cron.jobs.report(job, 0)

    hive.isCut = cutSeconds > 0
    await hive.clock.advance(1_000 * (cutSeconds || 120))
    expect([here.store.isWorking, (await cron.judge(job)).state]).toEqual([true, state])
  })

  it('an exchange of recent changes leaves out older records', () => {
    const [here, there] = hiveOf().nodes
    for (const slotMs of [1, 2, 3]) write(here.store, slotMs, slotMs)
    there.store.merge(here.store.encode(2))
    expect(versionsOf(there.store)).toEqual([2, 3])
  })

  it('a node that joins gets the records at the next poll, which delays no rule', async () => {
    const hive = hiveOf()
    const joining = hive.table.nodes.pop()
    const [here, there] = await hive.start()
    write(here.store, 1)
    hive.table.nodes.push(joining)
    await hive.clock.advance(900)
    expect([versionsOf(there.store), there.store.whenCurrent(), there.store.resumedMs]).toEqual([
      [1],
      undefined,
      startMs,
    ])
  })

  it('a rule gets no record of a namesake that only another node has', () => {
    const found = [hiveOf().nodes[0], serverOf()].map(({ store }) => {
      store.records.merge({ ...write(serverOf().store, 1), place: 'h;0', exprHash: 2 })
      return store.records.find(rule, null)?.version
    })
    expect(found).toEqual([undefined, 1])
  })

  it.each([
    { name: 'for a node that responds', delayMs: 50, waitMs: 60, versions: [1] },
    { name: 'for at most three seconds', delayMs: 10_000, waitMs: 3_000, versions: [] },
  ])('rules wait $name', async ({ delayMs, waitMs, versions }) => {
    const hive = hiveOf()
    const [here, there] = await hive.start()
    expect(here.store.whenCurrent()).toBe(undefined)
    there.store.broadcast = () => {}
    write(there.store, 1)
    hive.delayMs = delayMs
    hive.clock.jumpWall(60_000)
    const current = here.store.whenCurrent().then(() => [hive.clock.monotonicMs() - 100, versionsOf(here.store)])
    await hive.clock.advance(3_100)
    expect([await current, here.store.whenCurrent()]).toEqual([[waitMs, versions], undefined])
  })

  it.each([
    ['is fenced', { fence: {} }],
    ['has a wrong clock', { clocks: { problem: 'ahead' } }],
    ['is isolated', { isIsolated: true }],
  ])('a node that %s does not count as scraping', async (_, change) => {
    const hive = hiveOf()
    const [here, there] = await hive.start()
    there.store.endWork()
    Object.assign(here.membership, change)
    await hive.clock.advance(6_000)
    expect(periodsOf(here.store).map(([, end]) => end)).toEqual([0.1])
  })

  it('a node with a wrong clock trusts no result, until the clock is corrected', async () => {
    const hive = hiveOf()
    const [{ store, membership }] = await hive.start()
    const problems = ['ahead', null].map(
      (problem) => ((membership.clocks = { problem }), store.clockProblem(hive.clock.nowMs())),
    )
    expect(problems).toEqual(['ahead', null])
  })

  it('a node that starts has no downtime if the other one is scraping', async () => {
    const hive = hiveOf()
    const [here, there] = hive.nodes
    there.store.start()
    await hive.clock.advance(2_500)
    here.store.merge(there.store.encode())
    expect([periodsOf(here.store), here.store.uptime.downtimes().length]).toEqual([[[0, 2.5]], 1])
  })

  it('a stop sends the last records and uptime to the other node', async () => {
    const hive = hiveOf()
    const [here, there] = await hive.start()
    hive.delayMs = 50
    here.store.noteReceived()
    const closed = here.store.close().then(() => there.store.uptime.receivedMs)
    await hive.clock.advance(50)
    expect(await closed).toBe(startMs + 100)
  })
})

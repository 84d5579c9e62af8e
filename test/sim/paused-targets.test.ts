// The alerts of a paused target, on whole servers in virtual time.
import { describe, expect, it, onTestFinished } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { labelsToObject } from '../../src/core/model/labels.ts'
import { Estate } from '../support/blind-spots/estate.ts'

const lookbackMs = 60_000
const hosts = ['a1', 'a2', 'a3', 'a4']

/** All hosts of the jobs `node` and `db` have a problem, for which each rule fires. */
async function firingEstate(isHive: boolean, rules: Record<string, string>) {
  const estate = new Estate({ isHive, lookbackMs, expectAfter: 100 })
  onTestFinished(() => estate.world.end())
  const { world } = estate
  const setBroken = (host: string, isBroken: boolean) => estate.setPage(host, `broken ${Number(isBroken)}`)
  for (const host of hosts) setBroken(host, true)
  Object.assign(estate.jobs, { node: hosts, db: ['a1'] })
  estate.rules = rules

  const messages: string[] = []
  world.network.serve('chat', ({ body }) => {
    const { alerts } = JSON.parse(Buffer.from(body!).toString())
    for (const { status, labels, annotations } of alerts)
      if (status === 'resolved') messages.push(`${nameOf(labels)}${annotations.target_paused ? ' paused' : ''}`)
    return { status: 200 }
  })
  estate.start()
  await estate.pass(3)

  const pause = (job: string, host: string | null, lookbacks: number) => {
    const orderedMs = Math.round(world.clock.nowMs())
    const one = host === null ? '' : `http://${host}:80/metrics`
    const order = { kind: 'target', of: job, one, orderedMs, untilMs: orderedMs + lookbacks * lookbackMs } as const
    return world.run(
      Promise.all(estate.servers.map(({ roles }) => roles.control.request(channels.pauseTargets, order))),
    )
  }
  /** The alerts that the Alertmanager shows as held. */
  const held = (): string[] =>
    estate.servers[0].alertmanager.alertmanager
      .retained()
      .filter(({ annotations }) => annotations.includes('target_paused'))
      .map(({ identity }) => nameOf(labelsToObject(identity.labels)))
      .sort()
  return { estate, setBroken, pause, held, resolved: () => messages.toSorted() }
}

const nameOf = ({ alertname, job, instance }: Record<string, string>): string =>
  [alertname, job, instance].filter(Boolean).join(' ')

describe.each([
  ['a server', false],
  ['a hive', true],
])('%s', { timeout: 120_000 }, (_, isHive) => {
  it('keeps the alerts of paused targets over a restart, and then resolves only the repaired ones', async () => {
    const rules = { 'job:age': 'count_over_time(broken[30s]) * broken > 1', Broken: 'job:age{job="node"}' }
    const { estate, setBroken, pause, held, resolved } = await firingEstate(isHive, rules)
    await pause('node', null, 14)
    await estate.pass(4)
    await estate.restart()
    setBroken('a2', false)
    await estate.pass(9)
    expect([held(), resolved()]).toEqual([hosts.map((host) => `Broken node ${host}:80`), []])

    await estate.pass(4)
    expect([held(), resolved()]).toEqual([[], ['Broken node a2:80']])
  })

  it('keeps an alert until its range has filled again', async () => {
    const { estate, pause, resolved } = await firingEstate(isHive, { Full: 'count_over_time(broken[2m]) > 8' })
    await pause('node', 'a2', 4)
    await estate.pass(9)
    expect(resolved()).toEqual([])
  })

  it('holds no alert that is also about a target that is scraped', async () => {
    const { estate, setBroken, pause, held, resolved } = await firingEstate(isHive, {
      Broken: 'broken == 1',
      Machine: 'max by (instance) (broken) == 1',
      Job: 'max by (job) (broken) == 1',
    })
    await pause('db', null, 100)
    await pause('node', 'a2', 100)
    for (const host of hosts) setBroken(host, false)
    await estate.pass(3)
    const expected = ['Broken db a1:80', 'Broken node a2:80', 'Job db', 'Machine a2:80']
    expect(held()).toEqual(expected)
    expect(resolved()).toHaveLength(7)

    await pause('db', null, 0)
    await pause('node', null, 0)
    await estate.pass(3)
    expect(held()).toEqual([])
    expect(resolved()).toEqual(expect.arrayContaining(expected))
  })
})

// The life of a hive that runs NATS itself, on whole machines and under writes. An outage begins during each step, and
// must page about as soon as it does from a real Prometheus on a machine that never fails.
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { clusterStatus } from '../../src/simulation/chaos/node-api.ts'
import { seconds } from '../support/machines/comparison.ts'
import { ports, startJoined, untilReady, withManagedNats } from '../support/machines/deployment.ts'
import type { Machine } from '../support/machines/machine.ts'
import { checkPager, checkSamples, checkSettled, remaining } from '../support/machines/recovery.ts'
import { Site } from '../support/machines/site.ts'
import { sitesMissing } from '../support/machines/table.ts'
import { until } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'

const missing = sitesMissing()
const laterMsMax = 30_000
const waitMs = 300_000

it.skipIf(missing !== '')(`a server grows, loses machines and shrinks ${missing}`, { timeout: 3_600_000 }, async () => {
  const startMs = Date.now()
  const site = await Site.open({
    machines: 1,
    hasSender: true,
    deployment: { ...withManagedNats, install: async () => {} },
  })
  onTestFinished(({ task }) => site.close({ keepsLogs: task.result?.state === 'fail' }))
  console.log(`Logs are in ${site.lan.directory}`)
  const { hive, pair } = site.pagers

  for (let i = 0; i < 6; i++) await site.lan.addMachine()
  const [witness, first, second, third, fourth, fifth, replacement] = site.machines
  const nodes = new Set([first])

  const statusOn = async (machine: Machine) => clusterStatus(await machine.url(ports.node))
  const sendTo = (machine: Machine): void => void (site.sender!.reaches = [machine, witness])
  const check = async (problems: () => Promise<string[]> | string[]) =>
    expect(await remaining(problems, waitMs)).toEqual([])

  async function add(machine: Machine, member: Machine): Promise<void> {
    await startJoined(machine, site.serve(machine), member)
    nodes.add(machine)
  }

  async function kill(machine: Machine): Promise<void> {
    nodes.delete(machine)
    await machine.die()
  }

  async function order(machine: Machine, ...words: string[]): Promise<void> {
    const tool = machine.run([...site.serve(machine).slice(0, 2), 'cluster', ...words])
    expect(await tool.exited, tool.log).toBe(0)
  }

  /** Lets an outage begin, runs `during`, and then checks the pages, the samples and the NATS servers. */
  async function step(name: string, natsServers: number, during?: () => Promise<void>): Promise<void> {
    const sinceMs = Date.now()
    site.note(name)
    site.targets.outages.add('new')
    await during?.()
    await check(() => [...checkPager(site, hive), ...checkPager(site, pair)])

    const delayOf = (pager: typeof hive) =>
      Math.max(...site.alertsOf('new').map((alert) => pager.delayMs(alert, 'firing', sinceMs)))
    console.log(
      `${name}: the last page after ${seconds(delayOf(hive))}, from Prometheus after ${seconds(delayOf(pair))}`,
    )
    expect.soft(delayOf(hive), name).toBeLessThan(delayOf(pair) + laterMsMax)

    site.targets.outages.delete('new')
    await check(() => checkSettled([...nodes]))
    await check(() => [...checkPager(site, hive), ...checkPager(site, pair)])
    await check(() => checkSamples({ machines: [...nodes], sender: site.sender }, startMs))
    for (const machine of nodes) expect((await statusOn(machine)).managedNats!.nodes, name).toHaveLength(natsServers)
  }

  const released = launcherOf(releases.at(-1)!, join(site.lan.directory, 'releases'))
  const single = first.start('node', [...site.serve(first).with(1, released), '--storage.shards=2'])
  sendTo(first)
  await check(() => checkPager(site, hive))
  await single.end()
  await startJoined(first, site.serve(first), null)
  await step('two nodes', 1, () => add(second, first))

  await add(third, second)
  await step('three nodes', 3)

  await Promise.all([add(fourth, first), add(fifth, third)])
  await step('five nodes and more shards', 3, () => order(second, 'reshard', '4'))

  sendTo(third)
  await kill(first)
  await step('the first is replaced', 3, async () => {
    await order(second, 'drain', first.name)
    await add(replacement, fourth)
  })

  await Promise.all([...nodes].map((machine) => machine.die()))
  for (const machine of [...nodes].reverse()) {
    await machine.boot()
    await untilReady(machine, ports.node, '/-/healthy')
  }
  await step('after a power cut', 3)

  const leaving = [fourth, fifth, replacement]
  await step('two nodes again', 1, async () => {
    await order(second, 'drain', ...leaving.map(({ name }) => name))
    await Promise.all(leaving.map(kill))
  })

  expect((await statusOn(third)).managedNats!.nodes).toEqual([second.name])
  await kill(second)
  await step('the machine with NATS dies for good', 1, () => order(third, 'drain', '--dead', second.name))

  await first.boot()
  nodes.add(first)
  await until('the first is a member again', async () => (await statusOn(third)).copies === 2, waitMs, 1_000)
  await step('the first machine returns', 1)

  const lasting = site.alertsOf('lasting')
  expect(hive.pages.filter(({ alert, status }) => lasting.includes(alert) && status === 'resolved')).toEqual([])
  console.log(`${site.sender!.acknowledged.length} writes were acknowledged`)
})

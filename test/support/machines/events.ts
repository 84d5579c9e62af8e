// What happens to the machines of a site. Each event is a row of the table. Machines are numbered from 1.
import { setTimeout as sleep } from 'node:timers/promises'
import { values } from '../../../src/simulation/chaos/node-api.ts'
import { until } from '../processes.ts'
import { ports, untilReady } from './deployment.ts'
import { repairAll, type Machine, type Repair } from './machine.ts'
import type { Pager } from './pager.ts'
import { remaining } from './recovery.ts'
import type { Site } from './site.ts'
import { localEvent, recordedSeries } from './workload.ts'

export type MachineEvent = Readonly<{
  name: string
  begin: (site: Site) => Promise<Repair>
  /** Further faults. Each begins as soon as the previous one is repaired, and has an outage of its own. */
  next?: readonly MachineEvent['begin'][]
  /** The least duration of each fault. */
  lastsMs?: number
  /** Returns further problems, before each repair. */
  check?: (site: Site) => Promise<string[]>
  /** Returns further problems, after the recovery. */
  checkAfter?: (site: Site, times: Readonly<{ startMs: number; repairMs: number }>) => string[]
  /** How much later than the pair the hive may notify; by default 30 s. */
  laterMsMax?: number
  /** The time until the fault has its full effect. Outages are repeated until one begins after it. */
  buildUpMs?: number
  /** A server cannot see some samples, so that a pair, too, can send false pages and resolutions. */
  blindsAServer?: boolean
  /** The kind of blind spot that the fault really is. Only the hive can page for it. */
  blindSpot?: string
  /**
   * The pair then forgets its earlier alerts. The hive ends them after its warm-up, which only the recovery waits for.
   */
  restartsAll?: boolean
}>

export const dies = (number: number): MachineEvent => ({
  name: `m${number} dies`,
  begin: ({ machines }) => machines[number - 1].die(),
})

export const isCutOff = (number: number): MachineEvent => ({
  name: `m${number} is cut off`,
  begin: ({ lan, machines }) => lan.cutOff(machines[number - 1]),
})

export const fills = (number: number): MachineEvent => ({
  name: `m${number} fills`,
  // Appends succeed until the last page of their file is full
  buildUpMs: 30_000,
  blindSpot: 'failing-disk',
  async begin({ machines, deployment }) {
    const machine = machines[number - 1]
    const free = machine.fillDisk()
    return async () => {
      await free()
      await deployment.afterFullDisk?.(machine)
    }
  },
})

export const slows = (number: number): MachineEvent => ({
  name: `m${number} slows`,
  laterMsMax: 60_000,
  buildUpMs: 60_000,
  begin: async ({ machines }) => machines[number - 1].slowDisk(4_000),
})

/** The worst machine to be slow: every new consumer of NATS waits for its disk. */
export const metadataLeaderSlows: MachineEvent = {
  ...slows(1),
  name: 'the metadata leader slows',
  async begin(site) {
    const { meta_cluster } = await (await fetch(`${await site.machines[0].url(ports.natsMonitor)}/jsz`)).json()
    site.note(`the metadata leader is ${meta_cluster.leader}`)
    return slows(site.machines.findIndex(({ name }) => meta_cluster.leader === `nats-${name}`) + 1).begin(site)
  },
}

export function eachMachineInTurn(machines: number): MachineEvent[] {
  return [dies, isCutOff, fills, slows].flatMap((event) => Array.from({ length: machines }, (_, i) => event(i + 1)))
}

export const losesTargets = (number: number): MachineEvent => ({
  name: `m${number} cannot reach the targets`,
  blindsAServer: true,
  begin: ({ machines, targetsAddress }) => machines[number - 1].block([targetsAddress]),
})

export const isUnplugged = (number: number): MachineEvent => ({
  name: `the cable of m${number} is pulled`,
  blindsAServer: true,
  async begin(site) {
    const restoreSender = limitSender(site, site.machines.toSpliced(number - 1, 1))
    return repairAll([restoreSender, await site.machines[number - 1].unplug()])
  },
})

/**
 * For sites with `hasLocalTarget`. The first machine brings back false alerts for all targets, and real alerts of each
 * kind of rule that only it can see. The hive must page each real one, and resolve none that the pair leaves firing.
 */
export const cableReturns: MachineEvent = {
  name: 'the cable of m1 returns',
  blindsAServer: true,
  lastsMs: 45_000,
  async begin({ machines, targets, pagers }) {
    const plugIn = await machines[0].unplug()
    targets.outages.add('continuing')
    return async () => {
      await plugIn()
      // The pause between two attempts to notify grows to a minute and a half
      await remaining(() => (pagers.hive.firing().has(localEvent) ? [] : ['no page']), 100_000)
    }
  },
  checkAfter(site, { startMs }) {
    const { hive, pair } = site.pagers
    const continuing = site.alertsOf('continuing')
    const isResolvedAt = ({ pages }: Pager, alert: string): boolean =>
      pages.some((page) => page.alert === alert && page.status === 'resolved' && page.atMs >= startMs)

    const unpaged = [...continuing, localEvent].filter((alert) => hive.delayMs(alert, 'firing', startMs) === Infinity)
    const resolved = [...site.realAlerts()].filter((alert) => isResolvedAt(hive, alert) && !isResolvedAt(pair, alert))
    return [
      ...unpaged.map((alert) => `${alert} has not paged`),
      ...resolved.map((alert) => `${alert} was falsely resolved`),
    ]
  },
}

export const returnsAlone = (number: number): MachineEvent => ({
  name: `only m${number} returns after a power cut`,
  restartsAll: true,
  blindsAServer: true,
  async begin(site) {
    const survivor = site.machines[number - 1]
    const boots = await Promise.all(site.machines.map((machine) => machine.die()))
    const restoreSender = limitSender(site, [survivor])

    await survivor.boot()
    // The time for loading a program depends on the other tests, so it is not compared
    await untilReady(survivor, ports.node, '/-/healthy')
    return repairAll([restoreSender, ...boots])
  },
})

export const natsReturnsEmpty: MachineEvent = {
  name: 'NATS returns with empty storage',
  async begin({ deployment, machines }) {
    await deployment.wipeNats(machines)
    return async () => {}
  },
}

export const senderReachesOneSide = (number: number): MachineEvent => ({
  name: `m2 is cut off, and the sender reaches only m${number}`,
  blindsAServer: true,
  async begin(site) {
    const restoreSender = limitSender(site, [site.machines[number - 1]])
    const reconnect = await site.lan.cutOff(site.machines[1])

    // The other side needs this time to take over the rules, and to miss the sender
    await sleep(15_000)
    return repairAll([restoreSender, reconnect])
  },
})

/** For hives in which each node has all shards. */
export const bothSidesRecord: MachineEvent = {
  name: 'both sides record one series',
  blindsAServer: true,
  async begin({ lan, machines: [first, second] }) {
    const reconnect = await lan.cutOff(first)
    const sinceSeconds = Date.now() / 1000

    const haveDiverged = async (): Promise<boolean> => {
      const query = `${recordedSeries} and timestamp(${recordedSeries}) > ${sinceSeconds + 10}`
      const sides = await Promise.all(
        [first, second].map(async (machine) => values(await machine.url(ports.node), query)),
      )
      return new Set(sides.flat()).size === 2
    }
    await until('the sides have recorded different values', haveDiverged, 90_000, 2_000)
    return reconnect
  },
}

function limitSender({ sender, machines }: Site, reached: readonly Machine[]): Repair {
  if (sender === null) return async () => {}
  sender.reaches = reached
  return async () => void (sender.reaches = machines)
}

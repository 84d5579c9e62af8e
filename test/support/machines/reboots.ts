// Patch day for a joined hive with history: an operator reboots each machine in turn, and waits only for `/-/ready`.
import { execFile } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { ports, untilReady, withManagedNats, type Deployment } from './deployment.ts'
import type { MachineEvent } from './events.ts'
import type { Machine, Repair } from './machine.ts'
import type { Site } from './site.ts'

const history = { series: 40, minutes: 360 }

/** A joined hive whose first machine has hours of blocks. */
export function withHistory(shards: number): Deployment {
  return {
    ...withManagedNats,
    async install(machines, serve) {
      await writeHistory(machines[0])
      const flags = (machine: Machine): string[] => (machine === machines[0] ? [`--cluster.shards=${shards}`] : [])
      await withManagedNats.install(machines, (machine) => [...serve(machine), ...flags(machine)])
    },
  }
}

/** The first machine comes last, because of two machines it is the one that runs NATS. */
export function rebootsInTurn(machines: number): MachineEvent {
  const [begin, ...next] = Array.from(
    { length: machines },
    (_, i) => (site: Site) => reboot(site, site.machines.at(-1 - i)!),
  )
  return { name: 'each reboots in turn', begin, next, lastsMs: 90_000, check: checkHistory }
}

async function reboot(site: Site, machine: Machine): Promise<Repair> {
  site.note(`${machine.name} reboots`)
  site.sender!.reaches = site.machines.filter((other) => other !== machine)
  const boot = await machine.shutDown()
  return async () => {
    await boot()
    site.sender!.reaches = [...site.sender!.reaches, machine]
    await untilReady(machine)
  }
}

async function writeHistory(machine: Machine): Promise<void> {
  const endSeconds = Math.floor(Date.now() / 1000) - 4 * 3600
  const lines: string[] = []
  for (let series = 0; series < history.series; series++)
    for (let ago = history.minutes; ago > 0; ago--) lines.push(`old{series="${series}"} 1 ${endSeconds - 60 * ago}`)

  const file = join(machine.directory, 'history.txt')
  writeFileSync(file, `${lines.join('\n')}\n# EOF\n`)
  // promtool reserves more space than the machine's disk has
  const blocks = join(machine.directory, 'history')
  await promisify(execFile)('promtool', ['tsdb', 'create-blocks-from', 'openmetrics', file, blocks])
  cpSync(blocks, machine.fileOnDisk('node'), { recursive: true })
}

export async function checkHistory({ machines }: Site): Promise<string[]> {
  const problems: string[] = []
  for (const machine of machines.filter((one) => one.service('node')!.running)) {
    // The newest samples may wait in the spool of a machine that is off, but the old ones must all be there
    const parameters = 'query=sum(count_over_time(old[1d]))&partial_response=true'
    const response = await fetch(`${await machine.url(ports.node)}/api/v1/query?${parameters}`)
    const found = Number((await response.json()).data?.result[0]?.value[1] ?? 0)
    if (found !== history.series * history.minutes) problems.push(`${machine.name} has only ${found} old samples`)
  }
  return problems
}

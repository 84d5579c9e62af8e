// How a hive, and the pair that it is compared with, are installed on machines.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterStatus } from '../../../src/simulation/chaos/node-api.ts'
import { until } from '../processes.ts'
import type { Machine } from './machine.ts'

export const ports = { node: 9090, natsMonitor: 8222, prometheus: 9190, alertmanager: 9193, gossip: 9194 }

export type Deployment = Readonly<{
  /**
   * Starts the service `node` on each machine, and whatever it needs. `serve` gives a node's command without flags of a
   * hive.
   */
  install(machines: readonly Machine[], serve: (machine: Machine) => readonly string[]): Promise<void>
  /** Restarts all NATS servers with empty storage. */
  wipeNats(machines: readonly Machine[]): Promise<void>
  /** What the operator has to do once a full disk has room again. */
  afterFullDisk?(machine: Machine): Promise<void>
}>

export async function untilReady(machine: Machine, port = ports.node, path = '/-/ready'): Promise<void> {
  const url = `${await machine.url(port)}${path}`
  const isReady = async (): Promise<boolean> => (await fetch(url, { signal: AbortSignal.timeout(10_000) })).ok
  await until(`port ${port} of ${machine.name} is ready`, isReady, 180_000, 500)
}

/** As in docs/nats.md: the operator runs NATS, on the first of two machines or on all three. */
export function withSeparateNats(flags: readonly string[]): Deployment {
  return {
    async install(machines, serve) {
      const servers = machines.length < 3 ? machines.slice(0, 1) : machines
      for (const machine of servers) startNats(machine, servers)
      for (const machine of servers) await untilReady(machine, ports.natsMonitor, '/healthz')

      const urls = servers.map(({ address }) => `nats://${address}:4222`)
      for (const machine of machines) {
        machine.start('node', [...serve(machine), `--cluster.nats=${urls.join()}`, ...flags])
        await untilReady(machine)
      }
    },

    async wipeNats(machines) {
      const servers = machines.filter(hasNats)
      await Promise.all(servers.map((machine) => machine.kill('nats')))
      for (const machine of servers) rmSync(machine.fileOnDisk('nats'), { recursive: true })
      for (const machine of servers) machine.start('nats')
    },

    // A full disk switches JetStream off until its server restarts
    async afterFullDisk(machine) {
      if (!hasNats(machine)) return
      await machine.kill('nats')
      machine.start('nats')
      await untilReady(machine, ports.natsMonitor, '/healthz')
    },
  }
}

/** Starts a node of a hive that manages NATS. @param member null for the first node. */
export async function startJoined(machine: Machine, command: readonly string[], member: Machine | null): Promise<void> {
  const role = member === null ? '--cluster.init' : `--cluster.join=${member.address}`
  machine.start('node', [...command, `--cluster.secret-file=${join(machine.directory, '../secret')}`, role])
  await untilReady(machine)
}

/** As in docs/hive.md: the hive runs NATS itself. */
export const withManagedNats: Deployment = {
  async install([first, ...others], serve) {
    await startJoined(first, serve(first), null)
    await Promise.all(others.map((machine) => startJoined(machine, serve(machine), first)))
  },

  async wipeNats(machines) {
    await Promise.all(machines.map((machine) => machine.die()))
    for (const machine of machines) rmSync(machine.fileOnDisk('node/cluster/nats'), { recursive: true, force: true })
    await Promise.all(machines.map((machine) => machine.boot()))
  },

  // The operator does nothing. NATS' leaders report a missing server only after some time, so one good status proves
  // little
  async afterFullDisk(machine) {
    let goodPolls = 0
    const isRedundant = async (): Promise<boolean> => {
      const { settled, warnings = [] } = await clusterStatus(await machine.url(ports.node))
      goodPolls = settled && !warnings.some((warning) => warning.includes('NATS')) ? goodPolls + 1 : 0
      return goodPolls >= 15
    }
    await until('the redundancy has returned by itself', isRedundant, 180_000, 2_000)
  },
}

const hasNats = (machine: Machine): boolean => machine.service('nats') !== undefined

function startNats(machine: Machine, servers: readonly Machine[]): void {
  const routes = servers.map(({ address }) => `nats://${address}:6222`)
  const configuration = {
    server_name: `nats-${machine.name}`,
    http_port: ports.natsMonitor,
    jetstream: { store_dir: join(machine.disk, 'nats'), sync_interval: 'always' },
    ...(servers.length > 1 && { cluster: { name: 'promhive', listen: '0.0.0.0:6222', routes } }),
  }

  const file = join(machine.directory, 'nats.conf')
  writeFileSync(file, JSON.stringify(configuration, null, 2))
  machine.start('nats', ['nats-server', '-c', file])
}

/** A real Prometheus and Alertmanager on each machine. */
export function installPair(
  machines: readonly Machine[],
  files: Readonly<{ prometheus: string; alertmanager: string }>,
): void {
  for (const machine of machines) {
    machine.start('prometheus', [
      process.env['PROMETHEUS'] ?? 'prometheus',
      `--config.file=${files.prometheus}`,
      `--storage.tsdb.path=${join(machine.disk, 'prometheus')}`,
      `--web.listen-address=:${ports.prometheus}`,
      '--web.enable-remote-write-receiver',
    ])
    machine.start('alertmanager', [
      process.env['ALERTMANAGER'] ?? 'prometheus-alertmanager',
      `--config.file=${files.alertmanager}`,
      `--storage.path=${join(machine.disk, 'alertmanager')}`,
      `--web.listen-address=:${ports.alertmanager}`,
      `--cluster.listen-address=${machine.address}:${ports.gossip}`,
      ...machines.map(({ address }) => `--cluster.peer=${address}:${ports.gossip}`),
    ])
  }
}

// A hive of real processes on loopback that manages NATS, and ends with the test.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { isFree } from '../../../src/core/ports/node/net/free-port.ts'
import { freePort, Process, temporaryDirectory, until } from '../processes.ts'
import { node, ServerHome, type Server, type ServerOptions } from '../server.ts'
import { launcher, waitMs, write } from './real-hive.ts'

export class ManagedHive {
  readonly homes: Record<string, ServerHome> = {}
  readonly servers: Record<string, Server> = {}
  readonly peerPorts: Record<string, number> = {}
  readonly secretFile: string
  readonly #options: Partial<ServerOptions>
  readonly #acknowledged: number[] = []

  constructor(options: Partial<ServerOptions> = {}) {
    const directory = temporaryDirectory()
    this.secretFile = join(directory.path, 'secret')
    this.#options = options

    onTestFinished(async ({ task }) => {
      await Promise.all(Object.values(this.servers).map((server) => server.stop('SIGKILL')))
      if (task.result?.state === 'fail')
        for (const [name, { log }] of Object.entries(this.servers)) console.log(`${name}:\n${log}`)
      await until('all NATS servers have ended', () =>
        Object.keys(this.homes).every((name) => this.natsPid(name) === null),
      )
      for (const home of [directory, ...Object.values(this.homes)]) home.remove()
    })
  }

  home(name: string): ServerHome {
    const flags = [
      '--web.enable-admin-api',
      '--web.enable-remote-write-receiver',
      '--storage.workers=1',
      ...(this.#options.flags ?? []),
    ]
    return (this.homes[name] ??= new ServerHome({ config: '', launcher, ...this.#options, flags }))
  }

  async listenFlag(name: string): Promise<string> {
    this.peerPorts[name] ??= await freePeerPort(Object.values(this.peerPorts))
    return `--cluster.listen-address=127.0.0.1:${this.peerPorts[name]}`
  }

  joinFlag(member: string): string {
    return `--cluster.join=127.0.0.1:${this.peerPorts[member]}`
  }

  async start(name: string, ...flags: string[]): Promise<Server> {
    const own = [`--cluster.name=${name}`, `--cluster.secret-file=${this.secretFile}`, await this.listenFlag(name)]
    return (this.servers[name] = await this.home(name).start(...own, ...flags))
  }

  async kill(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => this.servers[name].stop('SIGKILL')))
  }

  status(name: string): Promise<ClusterStatus> {
    return this.servers[name].api('cluster')
  }

  /** Waits until these nodes have settled. Returns the nodes that run NATS. */
  async settled(...names: string[]): Promise<string[]> {
    const check = async (): Promise<string[]> => {
      const all = await Promise.all(names.map((name) => this.status(name)))
      const unsettled = all.filter(({ settled, cutOff }) => !settled || cutOff)
      if (unsettled.length > 0)
        throw new Error(unsettled.map((one) => `${one.node}: ${one.underWay.join(', ')}`).join('; '))
      return all[0].managedNats!.nodes.toSorted()
    }
    return until('the hive has settled', check, waitMs, 500)
  }

  async tool(name: string, ...words: string[]): Promise<{ code: number | string; log: string }> {
    const child = new Process(node, [launcher, 'cluster', `--url=${this.servers[name].url}`, ...words])
    return { code: await child.exited, log: child.log }
  }

  /** Returns whether the sample was acknowledged. */
  async write(name: string): Promise<boolean> {
    const timeMs = Date.now()
    const status = await write(this.servers[name], [
      { labels: [['__name__', 'written']], samples: [[1, timeMs]] },
    ]).catch(() => 0)
    if (status === 204) this.#acknowledged.push(timeMs)
    return status === 204
  }

  async expectAllWrites(...names: string[]): Promise<void> {
    expect(this.#acknowledged).not.toEqual([])
    for (const name of names) {
      const expected = [...this.#acknowledged]
      const [{ values }] = await this.servers[name].samples('written[1h]')
      const stored = new Map(values)
      expect(
        expected.filter((timeMs) => !stored.has(timeMs)),
        `lost on ${name}`,
      ).toEqual([])
    }
  }

  natsPid(name: string): number | null {
    return natsPidIn(this.homes[name].dataDirectory)
  }
}

/** The first of three free ports in a row, which do not overlap with the three of any port in `taken`. */
export async function freePeerPort(taken: readonly number[]): Promise<number> {
  for (;;) {
    const port = await freePort()
    const areFree = (await isFree(port + 1)) && (await isFree(port + 2))
    if (areFree && taken.every((other) => Math.abs(other - port) > 2)) return port
  }
}

/** The process of a node's NATS server, which runs in its data directory. */
export function natsPidIn(dataDirectory: string): number | null {
  const isServer = (pid: string): boolean => {
    try {
      const isInHome = readlinkSync(`/proc/${pid}/cwd`).startsWith(dataDirectory)
      return isInHome && readFileSync(`/proc/${pid}/comm`, 'utf8') === 'nats-server\n'
    } catch {
      return false
    }
  }
  return Number(readdirSync('/proc').find(isServer)) || null
}

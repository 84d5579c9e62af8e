// A hive of real processes with two storage workers each, which ends with the test. LAUNCHER selects the program of
// another checkout.
import { rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { seededRng } from '../../../src/core/base/rng.ts'
import { startNats } from '../nats/server.ts'
import { freePort, Process, until } from '../processes.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import { node, program, ServerHome, type Server, type ServerOptions } from '../server.ts'

export const hourMs = 3_600_000
export const waitMs = 180_000
export const launcher = process.env['LAUNCHER'] ?? program

/** Runs a server with its data on a file system of this size, in a mount namespace of its own. */
export const onDiskOf = (size: string) => (data: string) => [
  'unshare',
  '-rm',
  'sh',
  '-c',
  `mkdir -p "$0" && mount -t tmpfs -o size=${size} none "$0" && exec "$@"`,
  data,
]

export async function write({ url }: Server, series): Promise<number> {
  const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
  const response = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body: compressed(encodeV1(series)) })
  await response.arrayBuffer()
  return response.status
}

export async function realHive(
  hiveFlags: readonly string[],
  common: Partial<ServerOptions> = {},
  { hasDefaultStorage = false } = {},
) {
  const nats = await startNats()
  const homes: Record<string, ServerHome> = {}
  const servers: Record<string, Server> = {}
  onTestFinished(async () => {
    await Promise.all(Object.values(servers).map((server) => server.stop('SIGKILL')))
    await nats.close()
    for (const home of Object.values(homes)) home.remove()
  })
  const endMs = Date.now()
  const hive = {
    nats,
    homes,
    servers,
    async prepare(name: string, { flags: own = [], ...options }: Partial<ServerOptions> = {}) {
      const flags = ['--web.enable-admin-api', '--web.enable-lifecycle', '--web.enable-remote-write-receiver']
      if (!hasDefaultStorage) flags.push('--storage.workers=2', '--storage.tsdb.block-reload-interval=1s')
      flags.push(`--cluster.nats=${nats.url}`, `--cluster.name=${name}`, ...hiveFlags, ...own)
      return (homes[name] ??= new ServerHome({
        config: '',
        launcher,
        listen: `127.0.0.1:${await freePort()}`,
        ...common,
        ...options,
        flags,
      }))
    },
    start: async (name: string, options?: Partial<ServerOptions>) =>
      (servers[name] = await (await hive.prepare(name, options)).start()),
    status: () => servers.a.api('cluster'),
    settled: () => until('the hive has settled', async () => (await hive.status()).settled, waitMs, 250),
    async tool(...words: string[]) {
      const url = words.some((word) => word.startsWith('--url=')) ? [] : [`--url=${servers.a.url}`]
      const child = new Process(node, [launcher, 'cluster', ...url, ...words])
      return { code: await child.exited, log: child.log }
    },
    async configure(config: string, names = Object.keys(servers)) {
      for (const name of names) {
        homes[name].write('prometheus.yml', config)
        expect((await fetch(`${servers[name].url}/-/reload`, { method: 'POST' })).status).toBe(200)
      }
    },
    /** Writes the past hours of `old`, with values that do not compress. Returns the number of samples. */
    async writeHistory(hours: number, count: number, perHour: number) {
      const rng = seededRng(1)
      for (let hour = hours; hour > 0; hour--) {
        const samples = () => Array.from({ length: perHour }, (_, k) => [rng.next(), endMs - hour * hourMs + k * 1000])
        const series = Array.from({ length: count }, (_, i) => ({
          labels: Object.entries({ __name__: 'old', i: String(i) }),
          samples: samples(),
        }))
        await until('a write is accepted', async () => (await write(servers.a, series)) === 204, waitMs)
      }
      return hours * count * perHour
    },
    countHistory: (server = servers.a) => server.value('sum(count_over_time(old[10d]))', endMs),
    /** The size that retention counts on a node. */
    storedBytes: async (server: Server) =>
      (await server.metric('prometheus_tsdb_storage_blocks_bytes')) +
      (await server.metric('prometheus_tsdb_head_chunks_storage_size_bytes')),
    /** Fills the file system of a node that runs `onDiskOf`. Returns a function that frees it. */
    fillDisk(name: string) {
      const data = join(`/proc/${servers[name].process.pid}/root`, homes[name].dataDirectory)
      const { blocks, bsize } = statfsSync(data)
      expect(() => writeFileSync(join(data, 'ballast'), new Uint8Array(blocks * bsize))).toThrow(/ENOSPC/)
      return () => rmSync(join(data, 'ballast'))
    },
  }
  return hive
}

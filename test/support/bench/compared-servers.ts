// Promhive and the programs in BENCH_PEERS, started in the same way, for benchmarks that give them the same load one
// after the other. A peer is VictoriaMetrics if its path says so, and otherwise takes the flags of Prometheus.
import { once } from 'node:events'
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort, Process, temporaryDirectory, until } from '../processes.ts'
import { node, program } from '../server.ts'

const peers = (process.env['BENCH_PEERS'] ?? '').split(',').filter((path) => path !== '')
export const comparedServers = [
  { name: 'promhive', command: [node, process.env['LAUNCHER'] ?? program, 'serve'] },
  ...peers.map((path) => ({ name: basename(path), command: [path], isVictoria: basename(path).includes('victoria') })),
]

/** Further builds of Promhive, such as an earlier release, from OTHERS: NAME=LAUNCHER, comma-separated. */
export const otherBuilds = (process.env['OTHERS'] ?? '')
  .split(',')
  .filter(Boolean)
  .map((other) => other.split('='))
  .map(([name, launcher]) => ({ name, command: [...(launcher.endsWith('.js') ? [node] : []), launcher, 'serve'] }))

function usedBytes(path: string): number {
  try {
    return readFileSync(path).findLastIndex((byte) => byte !== 0) + 1
  } catch (error) {
    // The server keeps running, and may have removed the file
    if (error.code === 'ENOENT') return 0
    throw error
  }
}

/** `from` is a data directory, on a copy of which the server starts. */
export async function startCompared(
  { name, isVictoria, command: [file, ...args] }: (typeof comparedServers)[number],
  config: object,
  { flags: more = [], env = {}, from = '' } = {},
) {
  const { path, remove } = temporaryDirectory()
  const configFile = join(path, 'prometheus.yml')
  const data = join(path, 'data')
  const address = `127.0.0.1:${await freePort()}`
  writeFileSync(configFile, JSON.stringify(config))
  if (from !== '') cpSync(from, data, { recursive: true })
  const flags = isVictoria
    ? [`-promscrape.config=${configFile}`, `-storageDataPath=${data}`, `-httpListenAddr=${address}`, '-search.latencyOffset=0s']
    : [`--config.file=${configFile}`, `--storage.tsdb.path=${data}`, `--web.listen-address=${address}`, '--web.enable-remote-write-receiver'] // prettier-ignore
  const child = new Process(file, [...args, ...flags, ...more], env)
  // Not `fetch`, which would take more CPU time from the server
  const agent = new Agent({ keepAlive: true })
  const send = async (route: string, body?: Uint8Array, headers = {}) => {
    const options = { agent, method: body === undefined ? 'GET' : 'POST', headers }
    const [response] = await once(request(`http://${address}${route}`, options).end(body), 'response')
    return { status: response.statusCode, headers: response.headers, body: Buffer.concat(await response.toArray()) }
  }
  await until(`${name} is ready`, async () => (await send(isVictoria ? '/health' : '/-/ready')).status === 200, 60_000)
  return {
    pid: child.pid,
    data,
    configFile,
    log: () => child.log,
    send,
    async write(body: Uint8Array): Promise<void> {
      for (let retries = 0; ; retries++) {
        const response = await send('/api/v1/write', body, {
          'Content-Type': 'application/x-protobuf',
          'Content-Encoding': 'snappy',
        })
        // As a real sender, it retries after a 503. If the first request was stored after all, the second is out of
        // order
        if (response.status === 204 || (response.status === 400 && retries > 0)) return
        if (response.status !== 503 || retries === 30) throw new Error(`${name}: ${response.status} ${response.body}`)
        console.log(`${name}: retrying after ${response.body}`)
        await sleep(1_000)
      }
    },
    /** VictoriaMetrics acknowledges samples before queries see them. */
    flush: async () => void (isVictoria && (await send('/internal/force_flush', new Uint8Array()))),
    async value(query: string): Promise<number> {
      const { body } = await send(`/api/v1/query?${new URLSearchParams({ query, nocache: '1' })}`)
      return Number(JSON.parse(String(body)).data.result[0]?.value[1])
    },
    /** The size of the data directory, without the zeros at the end of preallocated files. */
    storedBytes(): number {
      const files = readdirSync(data, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
      return files.reduce((sum, file) => sum + usedBytes(join(file.parentPath, file.name)), 0)
    },
    /** Shuts down cleanly, and replaces `target` by the data directory. */
    async stopAndSave(target: string): Promise<void> {
      agent.destroy()
      await child.stop('SIGTERM', 120_000)
      rmSync(target, { recursive: true, force: true })
      cpSync(data, target, { recursive: true })
    },
    async stop(): Promise<void> {
      agent.destroy()
      await child.stop('SIGKILL')
      remove()
    },
  }
}

/** Makes VictoriaMetrics write and merge all samples. Its imports and merges go on after their responses. */
export async function mergeVictoria(server): Promise<void> {
  const isIdle = async () => !/^vm_active_\w*merges\S* [1-9]/m.test(String((await server.send('/metrics')).body))
  for (const route of ['force_flush', 'force_merge', 'force_flush']) {
    await sleep(2_000)
    await until('merges have ended', isIdle, 600_000, 500)
    const { status, body } = await server.send(`/internal/${route}`, new Uint8Array())
    if (status >= 300) throw new Error(`${route}: ${status} ${body}`)
  }
}

// Thanos over a bucket in a directory: its own store gateway and querier answer queries.
// THANOS=… names another program than the one on PATH.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { freePort, missingPrograms, Process, until } from '../processes.ts'

const program = process.env['THANOS'] ?? 'thanos'

/** For `describe.skipIf(thanosMissing)`: says so in the summary where it is not installed. */
export const thanosMissing = missingPrograms(program)

export interface Thanos {
  /** Of the querier. */
  readonly url: string
  /** Store gateway and querier. */
  readonly processes: readonly Process[]
  close(): Promise<void>
}

/** @param config path of the file that names the bucket. @param directory for data of the store gateway. */
export async function startThanos(
  config: string,
  directory: string,
  ...queryFlags: readonly string[]
): Promise<Thanos> {
  const ports = await Promise.all(Array.from({ length: 4 }, () => freePort()))
  const [storeHttp, storeGrpc, queryHttp, queryGrpc] = ports.map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
    string,
    string,
  ]
  const start = (name: string, http: string, grpc: string, ...flags: readonly string[]): Process =>
    new Process(program, [name, `--http-address=${http}`, `--grpc-address=${grpc}`, ...flags])
  const store = start('store', storeHttp, storeGrpc, `--objstore.config-file=${config}`, `--data-dir=${directory}`)
  const query = start(
    'query',
    queryHttp,
    queryGrpc,
    `--endpoint=${storeGrpc}`,
    '--query.auto-downsampling',
    ...queryFlags,
  )
  const url = `http://${queryHttp}`
  await until(
    'thanos knows its store',
    async () => {
      for (const one of [store, query]) if (one.ended) throw new Error(one.log)
      const answer = await fetch(`${url}/api/v1/stores`).catch(() => null)
      return answer?.ok === true && (await answer.text()).includes(storeGrpc)
    },
    60_000,
  )
  return {
    url,
    processes: [store, query],
    async close() {
      await Promise.all([store.stop('SIGKILL'), query.stop('SIGKILL')])
    },
  }
}

/** Runs a command of Thanos that ends by itself. Rejects with its log if it fails. */
export async function runThanos(...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(program, [...args], { maxBuffer: 64 << 20, timeout: 120_000 })
  return stdout + stderr
}

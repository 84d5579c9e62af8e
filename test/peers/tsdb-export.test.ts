// A real Prometheus opens what `tsdb export` has written, and accepts new samples. PROMETHEUS names the program.
import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { exportForPrometheus } from '../../src/cli/tool/tsdb/export.ts'
import { isUlid } from '../../src/tsdb/block/ulid.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1, type WireSample } from '../support/remote-write.ts'
import { Server, ServerHome } from '../support/server.ts'

const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const minuteMs = 60_000

async function write(server: Server, names: readonly string[], timesMs: readonly number[]): Promise<void> {
  const samples = timesMs.map((timeMs): WireSample => [timeMs % 997, timeMs])
  const body = compressed(
    encodeV1(
      names.map((name) => ({
        labels: [
          ['__name__', 'm'],
          ['name', name],
        ],
        samples,
      })),
    ),
  )
  const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
  const response = await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body: Buffer.from(body) })
  expect(response.status, await response.text()).toBe(204)
}

const samplesOf = async (server: Server): Promise<Set<unknown>> => new Set(await server.samples('m[1d]'))

async function startPrometheus(directory: string): Promise<Server> {
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=/dev/null', `--storage.tsdb.path=${directory}`, `--web.listen-address=${address}`]
  const server = new Server(new Process(prometheus, [...flags, '--web.enable-remote-write-receiver']), `http://${address}`)
  onTestFinished(async () => void (await server.process.stop('SIGKILL')))
  await until('Prometheus is ready', async () => (await fetch(`${server.url}/-/ready`)).ok)
  return server
}

it.skipIf(missingPrograms(prometheus))('gives Prometheus the blocks, head, late samples and deletions of a crashed server', async () => {
  const config = 'storage: { tsdb: { out_of_order_time_window: 1d } }'
  const home = new ServerHome({ config, flags: ['--web.enable-remote-write-receiver', '--web.enable-admin-api'] })
  onTestFinished(() => home.remove())
  const source = home.dataDirectory
  const warnings: string[] = []
  const io = { print: () => {}, printError: (line: string) => void warnings.push(line) }
  await expect(exportForPrometheus(home.path, home.path, io)).rejects.toThrow('not a data directory of Promhive')

  const server = await home.start()
  onTestFinished(async () => void (await server.process.stop('SIGKILL')))
  const nowMs = Date.now()
  for (let minutes = 360; minutes >= 0; minutes -= 20) await write(server, ['a', 'b', 'c', 'deleted'], [nowMs - minutes * minuteMs])
  await until('a block is cut', () => readdirSync(source).some(isUlid), 90_000)
  await write(server, ['a'], [nowMs - 333 * minuteMs, nowMs - minuteMs, nowMs + 9 * minuteMs])
  await fetch(`${server.url}/api/v1/admin/tsdb/delete_series?match[]=m{name="deleted"}`, { method: 'POST' })
  let expected = await samplesOf(server)
  expect(expected.size).toBe(3)
  await expect(exportForPrometheus(source, source, io)).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  await server.stop('SIGKILL')

  const exported = expected
  for (const target of [`${home.path}/new`, source]) {
    // As after an interruption
    await exportForPrometheus(source, target, io)
    await exportForPrometheus(source, target, io)
    const theirs = await startPrometheus(target)
    expect(await samplesOf(theirs)).toEqual(exported)

    await write(theirs, ['b'], [Date.now() - 1])
    expected = await samplesOf(theirs)
    await theirs.process.stop()
  }
  expect(new Set(warnings)).toEqual(new Set(['WARNING: samples with a time in the future are left out: 1']))

  const returned = await home.start()
  onTestFinished(async () => void (await returned.process.stop('SIGKILL')))
  expect(await samplesOf(returned)).toEqual(expected)
})

it.skipIf(missingPrograms(prometheus, 'promtool'))('leaves no block that ends in the future, which would stop all scrapes', async () => {
  const second = Math.floor(Date.now() / 1000)
  const text = [second - 2, second + 120, second + 86_400].map((time) => `m{name="a"} 1 ${time}\n`).join('')
  const home = new ServerHome({ config: '', files: { 'samples.txt': `${text}# EOF\n`, 'data/promhive/workers.json': '' } })
  onTestFinished(() => home.remove())
  execFileSync('promtool', ['tsdb', 'create-blocks-from', 'openmetrics', `${home.path}/samples.txt`, home.dataDirectory])

  const warnings: string[] = []
  await exportForPrometheus(home.dataDirectory, home.dataDirectory, { print: () => {}, printError: (line) => void warnings.push(line) })
  expect(warnings.join()).toContain('begins in the future')

  const theirs = await startPrometheus(home.dataDirectory)
  await write(theirs, ['b'], [Date.now() - 1])
  expect(await theirs.value('count(m)')).toBe(2)
})

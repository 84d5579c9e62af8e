// A real Prometheus opens what `tsdb export` has written, and accepts new samples. PROMETHEUS names the program.
import { execFileSync } from 'node:child_process'
import { readdirSync, renameSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { exportForPrometheus } from '../../src/cli/tool/tsdb/export.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { readMeta, writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import { blockUlid, compactedUlid, isUlid } from '../../src/storage/tsdb/block/ulid.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1, type WireSample, type WireSeries } from '../support/remote-write.ts'
import { Server, ServerHome } from '../support/server.ts'

const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const minuteMs = 60_000

async function write(server: Server, names: readonly string[], timesMs: readonly number[]): Promise<void> {
  const samples = timesMs.map((timeMs): WireSample => [timeMs % 997, timeMs])
  const series = names.map((name) => ({ labels: Object.entries({ __name__: 'm', name }), samples }))
  await send(server, series)
}

async function send(server: Server, series: readonly WireSeries[]): Promise<void> {
  const body = compressed(encodeV1(series))
  const headers = { 'Content-Type': 'application/x-protobuf', 'Content-Encoding': 'snappy' }
  const response = await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body: Buffer.from(body) })
  expect(response.status, await response.text()).toBe(204)
}

const samplesOf = async (server: Server): Promise<Set<unknown>> => new Set(await server.samples('m[1d]'))

async function startPrometheus(directory: string): Promise<Server> {
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config.file=/dev/null', `--storage.tsdb.path=${directory}`, `--web.listen-address=${address}`]
  const server = new Server(
    new Process(prometheus, [...flags, '--web.enable-remote-write-receiver']),
    `http://${address}`,
  )
  onTestFinished(async () => void (await server.process.stop('SIGKILL')))
  await until('Prometheus is ready', async () => (await fetch(`${server.url}/-/ready`)).ok)
  return server
}

it.skipIf(missingPrograms(prometheus))(
  'gives Prometheus the blocks, head, late samples and deletions of a crashed server',
  async () => {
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
    for (let minutes = 360; minutes >= 0; minutes -= 20)
      await write(server, ['a', 'b', 'c', 'deleted'], [nowMs - minutes * minuteMs])
    await until('a block is cut', () => readdirSync(source).some(isUlid), 90_000)
    await write(server, ['a'], [nowMs - 333 * minuteMs, nowMs - minuteMs, nowMs + 9 * minuteMs])
    await fetch(`${server.url}/api/v1/admin/tsdb/delete_series?match[]=m{name="deleted"}`, { method: 'POST' })
    await send(server, [{ labels: [['__name__', 'h']], histograms: [{ timeMs: nowMs, countInt: 7, zeroCountInt: 7 }] }])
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
      expect(await theirs.value('histogram_count(h)', nowMs)).toBe(7)

      await write(theirs, ['b'], [Date.now() - 1])
      expected = await samplesOf(theirs)
      await theirs.process.stop()
    }
    expect([...new Set(warnings)]).toEqual([
      'WARNING: samples with a time in the future are left out: 1',
      expect.stringContaining('Prometheus 2 may damage'),
    ])

    const returned = await home.start()
    onTestFinished(async () => void (await returned.process.stop('SIGKILL')))
    expect(await samplesOf(returned)).toEqual(expected)
  },
)

it.skipIf(missingPrograms(prometheus, 'promtool'))(
  'leaves no block that ends in the future, which would stop all scrapes',
  async () => {
    const second = Math.floor(Date.now() / 1000)
    const text = [second - 2, second + 120, second + 86_400].map((time) => `m{name="a"} 1 ${time}\n`).join('')
    const home = new ServerHome({
      config: '',
      files: { 'samples.txt': `${text}# EOF\n`, 'data/promhive/workers.json': '' },
    })
    onTestFinished(() => home.remove())
    execFileSync('promtool', [
      'tsdb',
      'create-blocks-from',
      'openmetrics',
      `${home.path}/samples.txt`,
      home.dataDirectory,
    ])

    const warnings: string[] = []
    await exportForPrometheus(home.dataDirectory, home.dataDirectory, {
      print: () => {},
      printError: (line) => void warnings.push(line),
    })
    expect(warnings.join()).toContain('begins in the future')

    const theirs = await startPrometheus(home.dataDirectory)
    await write(theirs, ['b'], [Date.now() - 1])
    expect(await theirs.value('count(m)')).toBe(2)
  },
)

it.skipIf(missingPrograms(prometheus, 'promtool'))(
  'keeps the blocks of several servers, which give them the same names',
  async () => {
    const home = new ServerHome({ config: '' })
    onTestFinished(() => home.remove())
    const disk = nodeDisk()
    const second = Math.floor(Date.now() / 1000) - 60
    const window = { minTime: second * 1000, maxTime: second * 1000 + 1 }
    const cut = blockUlid(0, window.minTime, window.maxTime, 'in order', 0)
    const servers = [
      { name: 'a', ulid: cut, parents: [] },
      { name: 'b', ulid: cut, parents: [] },
      { name: 'c', ulid: compactedUlid(window.maxTime, [cut]), parents: [{ ulid: cut, ...window }] },
    ]

    for (const { name, ulid, parents } of servers) {
      const source = `${home.path}/${name}`
      home.write(`${name}/promhive/workers.json`, '')
      home.write('samples.txt', `m{name="${name}"} 1 ${second}\n# EOF\n`)
      execFileSync('promtool', ['tsdb', 'create-blocks-from', 'openmetrics', `${home.path}/samples.txt`, source])
      const block = `${source}/${readdirSync(source).find(isUlid)}`
      const meta = readMeta(disk, block)
      writeMeta(disk, block, {
        ...meta,
        ulid,
        compaction: { ...meta.compaction, parents },
        shard: { shard: 0, generation: 1 },
      })
      renameSync(block, `${source}/${ulid}`)

      const io = { print: () => {}, printError: () => {} }
      await exportForPrometheus(source, home.dataDirectory, io)
      await exportForPrometheus(source, home.dataDirectory, io)
    }

    const theirs = await startPrometheus(home.dataDirectory)
    expect((await theirs.query('m')).map(({ metric }) => metric['name'])).toEqual(['a', 'b', 'c'])
    expect(readdirSync(home.dataDirectory).filter(isUlid)).toHaveLength(3)
  },
)

// Rounded values of a mock of VictoriaMetrics meet the exact ones of real servers: in an import, and in its repair.
import { cpSync, existsSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { realHive, waitMs, write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { Process } from '../support/processes.ts'
import { node, program, ServerHome, type Server } from '../support/server.ts'
import { MockSource } from '../support/tsdb/mock-source.ts'

const [exact, rounded] = [3994.4707707986627, 3994.4707708]
const hourMs = 3_600_000
const nowMs = Math.floor(Date.now() / 1000) * 1000
const polling = { timeout: 60_000, interval: 250 }
/** Longer than a block of an import. */
const times = Array.from({ length: 25 * 24 }, (_, i) => nowMs - (25 * 24 - i) * hourMs)
const range = [`--start=${times[0] / 1000}`, `--end=${times.at(-1) / 1000}`]
const config = 'global: { external_labels: { site: eu } }\nstorage: { tsdb: { retention: { time: 1y } } }'

const idle = [
  ...Array.from({ length: 60 }, (_, n) => ({ __name__: 'a_sum', n: String(n) })),
  { __name__: 'a_sum', n: '0', site: 'eu' },
  { __name__: 'b.c_total', 'x"y': 'ü\n\ufffd' },
]
/** A selector of the first idle series also matches this one, which has no false reset, but a true one. */
const restarted = { __name__: 'a_sum', n: '0', restarted: 'yes' }
const history = [
  ...idle.map((metric) => ({ metric, samples: times.map((ms) => [ms, rounded] as const) })),
  { metric: restarted, samples: times.map((ms) => [ms, 5000.5] as const) },
]
const correct = { resets: 1, samples: history.length * (times.length + 1) }

async function writeExact(server: Server): Promise<void> {
  const series = history.map(({ metric }) => ({ labels: Object.entries(metric), samples: [[exact, nowMs]] }))
  await expect.poll(() => write(server, series), polling).toBe(204)
}

async function totals(server: Server) {
  const total = async (name: string) => {
    const terms = ['a_sum', 'b.c_total'].map((metric) => `sum(${name}({"${metric}"}[30d]))`)
    return server.value(terms.join(' + '), nowMs)
  }
  return { resets: await total('resets'), samples: await total('count_over_time') }
}

async function tsdb(...words: string[]) {
  const command = new Process(node, [program, 'tool', 'tsdb', ...words])
  return { code: await command.exited, log: command.log }
}

/** Remote read counts as exact, so this leaves the false resets that release 0.10 has left. */
async function importUncorrected(server: Server, dataDirectory: string): Promise<void> {
  const source = await MockSource.start(history)
  source.protocol = 'remote read'
  expect(await tsdb('create-blocks-from', 'url', source.url, dataDirectory, ...range)).toMatchObject({ code: 0 })
  await expect.poll(() => totals(server), polling).toEqual({ ...correct, resets: history.length })
}

async function startServer(...extra: string[]) {
  const flags = ['--web.enable-remote-write-receiver', '--storage.tsdb.block-reload-interval=1s']
  const home = new ServerHome({ config, flags })
  const server = await home.start(...extra)
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  await writeExact(server)
  return { server, data: home.dataDirectory, home }
}

/** `intercept` runs before each request is passed on, and may return a status with which it fails instead. */
async function startProxy(server: Server, intercept: (path: string) => Promise<number | void>): Promise<string> {
  const forward = async (request, response) => {
    const body = request.method === 'POST' ? await buffer(request) : undefined
    const status = await intercept(request.url)
    if (status) return response.writeHead(status).end()
    const original = await fetch(server.url + request.url, { method: request.method, headers: request.headers, body })
    response.writeHead(original.status, { 'content-type': original.headers.get('content-type') ?? '' })
    return response.end(Buffer.from(await original.arrayBuffer()))
  }
  const proxy = createServer((request, response) => void forward(request, response))
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => proxy.close().closeAllConnections())
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
}

describe('a single server', { timeout: waitMs }, () => {
  it('gets no false reset from an import', async () => {
    const { server, data } = await startServer()
    const source = await MockSource.start(history)
    const { code, log } = await tsdb('create-blocks-from', 'url', source.url, data, ...range)
    expect(code, log).toBe(0)
    expect(log).toContain('Changed 37,200 values of at least 62 series')
    expect(log).not.toContain('WARNING')
    await expect.poll(() => totals(server), polling).toEqual(correct)
  })

  it('refuses an import until it has received the series, although it has others', async () => {
    const { server, data } = await startServer()
    const awaited = [{ metric: { __name__: 'later_total' }, samples: times.map((ms) => [ms, rounded] as const) }]
    const source = await MockSource.start(awaited)
    const words = ['create-blocks-from', 'url', source.url, data, ...range]
    for (const flags of [[], [`--server.url=${server.url}`]])
      expect(await tsdb(...words, ...flags)).toEqual({ code: 1, log: expect.stringContaining('receive them first') })

    expect(await write(server, [{ labels: [['__name__', 'later_total']], samples: [[exact, nowMs]] }])).toBe(204)
    expect(await tsdb(...words)).toMatchObject({ code: 0 })
    await expect.poll(() => server.value('count_over_time(later_total[30d])', nowMs), polling).toBe(times.length + 1)
    expect(await server.value('resets(later_total[30d])', nowMs)).toBe(0)
  })

  it('is repaired without losing a sample, also if the repair is interrupted', async () => {
    const { server, data, home } = await startServer('--web.enable-admin-api')
    await importUncorrected(server, data)
    const dryRun = await tsdb('repair-resets', data, `--url=${server.url}`, '--dry-run')
    expect(dryRun.log).toContain('37,200 values of at least 62 series must change')
    expect(await totals(server)).toEqual({ ...correct, resets: history.length })

    const refusing = await startProxy(server, async (path) => (path.endsWith('/query') ? 400 : undefined))
    expect((await tsdb('repair-resets', data, `--url=${refusing}`)).log).toContain('Nothing has changed')
    expect(await totals(server)).toEqual({ ...correct, resets: history.length })

    let deletions = 0
    const url = await startProxy(server, async (path) => (/delete/.test(path) && ++deletions === 2 ? 503 : undefined))
    const interrupted = await tsdb('repair-resets', data, `--url=${url}`)
    expect(interrupted).toMatchObject({ code: 1, log: expect.stringContaining('the repair is unfinished') })
    expect(await tsdb('repair-resets', data, `--url=${url}`)).toMatchObject({ code: 0 })

    await expect.poll(() => totals(server), polling).toEqual(correct)
    expect(await server.value('min(min_over_time(a_sum{restarted="yes"}[29d] offset 1h))', nowMs)).toBe(5000.5)
    expect((await tsdb('repair-resets', data, `--url=${server.url}`)).log).toContain('Found no false resets')
    expect(existsSync(`${data}/repair-resets`)).toBe(false)

    // A start repeats the deletions in the log, which must not affect the copies
    await server.stop('SIGKILL')
    const restartedServer = await home.start()
    onTestFinished(async () => void (await restartedServer.stop('SIGKILL')))
    expect(await totals(restartedServer)).toEqual(correct)
  })

  it('keeps a sample that arrives during the repair', async () => {
    const { server, data, home } = await startServer('--web.enable-admin-api')
    await importUncorrected(server, data)
    home.write('late.txt', `a_sum{n="1"} ${rounded} ${times[1] / 1000 + 1}\n# EOF\n`)
    const withLateSample = { ...correct, samples: correct.samples + 1 }

    let hasArrived = false
    const url = await startProxy(server, async (path) => {
      if (hasArrived || !path.includes('labels')) return
      hasArrived = true
      await tsdb('create-blocks-from', 'openmetrics', `${home.path}/late.txt`, data)
      await expect.poll(async () => (await totals(server)).samples, polling).toBe(withLateSample.samples)
    })
    const { code, log } = await tsdb('repair-resets', data, `--url=${url}`)
    expect(log).toContain('some series were not replaced')
    expect(code).toBe(1)
    await expect.poll(async () => (await totals(server)).samples, polling).toBe(withLateSample.samples)

    expect(await tsdb('repair-resets', data, `--url=${server.url}`)).toMatchObject({ code: 0 })
    await expect.poll(() => totals(server), polling).toEqual(withLateSample)
  })

  it('is not repaired through a copy of its directory, where it would never find the corrected samples', async () => {
    const { server, data, home } = await startServer('--web.enable-admin-api')
    await importUncorrected(server, data)
    const copy = `${home.path}/copy`
    cpSync(`${data}/promhive/layout.json`, `${copy}/promhive/layout.json`)
    const result = await tsdb('repair-resets', copy, `--url=${server.url}`, ...range)
    expect(result).toMatchObject({ code: 1, log: expect.stringContaining(`its data directory is ${data} on`) })
    expect(await totals(server)).toEqual({ ...correct, resets: history.length })
  })

  it.each(['size: 1GB', 'percentage: 90'])('is not repaired with the retention %s', async (limit) => {
    const home = new ServerHome({ config: `storage: { tsdb: { retention: { ${limit} } } }` })
    const server = await home.start('--web.enable-admin-api')
    onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
    const result = await tsdb('repair-resets', home.dataDirectory, `--url=${server.url}`, ...range)
    expect(result).toMatchObject({ code: 1, log: expect.stringContaining('remove the size limit') })
  })

  it.each([
    [[], '--web.enable-admin-api'],
    [['--web.enable-admin-api', '--query.external-labels'], 'without --query.external-labels'],
    [['--web.enable-admin-api', '--objstore.config={type: FILESYSTEM, config: {directory: BUCKET}}'], 'a bucket'],
  ])('is not repaired with the flags %j', async (flags, message) => {
    const bucket = new ServerHome({ config: '' })
    onTestFinished(() => bucket.remove())
    const { server, data } = await startServer(...flags.map((flag) => flag.replace('BUCKET', bucket.path)))
    const result = await tsdb('repair-resets', data, `--url=${server.url}`, ...range)
    expect(result).toMatchObject({ code: 1, log: expect.stringContaining(message) })
  })
})

describe.skipIf(natsMissing)(`a hive ${natsMissing}`, { timeout: 2 * waitMs }, () => {
  async function startHive() {
    const hive = await realHive(['--cluster.shards=2'], { config })
    for (const name of 'ab') await hive.start(name)
    await hive.settled()
    await writeExact(hive.servers.a)
    return { ...hive.servers, hive, data: hive.homes.a.dataDirectory }
  }

  it('gets no false reset from an import with --server.url, and refuses one without', async () => {
    const { a, b, data } = await startHive()
    const source = await MockSource.start(history)
    const words = ['create-blocks-from', 'url', source.url, data, ...range]
    expect(await tsdb(...words, `--server.url=${a.url}`)).toEqual({ code: 0, log: expect.not.stringContaining('WARN') })
    await expect.poll(() => totals(b), polling).toEqual(correct)

    const withoutUrl = await tsdb(...words, '--match={n="1"}')
    expect(withoutUrl).toEqual({ code: 1, log: expect.stringContaining('Give --server.url') })
  })

  it('is repaired', async () => {
    const { a, b, hive, data } = await startHive()
    await importUncorrected(b, data)
    await expect.poll(async () => (await tsdb('repair-resets', data, `--url=${a.url}`)).code, polling).toBe(0)
    for (const server of [a, b]) await expect.poll(() => totals(server), polling).toEqual(correct)

    await a.stop('SIGKILL')
    const restartedNode = await hive.start('a')
    await hive.settled()
    await expect.poll(() => totals(restartedNode), polling).toEqual(correct)
  })
})

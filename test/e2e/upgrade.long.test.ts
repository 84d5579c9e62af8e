// Large data directories of every release open with equal query results, also after an older release has refused to
// start on them. Runs the real programs of the releases, so the checkout must have their commits.
// test/compatibility/stored-data/ has the quick form of this test.
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { join, relative } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { bucketOf, cluster } from '../support/buckets/processes.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory, until } from '../support/processes.ts'
import { releases, requiredLauncherOf } from '../support/releases.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { program, ServerHome } from '../support/server.ts'

const { path, remove } = temporaryDirectory()
afterAll(remove)
const launchers = Object.fromEntries(releases.map((commit) => [commit, requiredLauncherOf(commit, path)]))

const seriesCount = 3_000
const histogramCount = 100
const stepMs = 60_000
/** Six and a half hours: two windows become blocks, and the head has full chunks as well as open ones. */
const steps = 390
const startMs = Math.floor(Date.now() / 7_200_000) * 7_200_000 - 36 * 3_600_000
const timeOf = (step) => startMs + step * stepMs
const valueOf = (series, step) => (series % 2 === 0 ? series * step : Math.sin(series + step))
/** Every tenth series ends early, and every tenth begins late. */
const isPresent = (series, step) => (series % 10 === 3 ? step < 300 : series % 10 === 7 ? step >= 200 : true)
const range = (start, end) => Array.from({ length: end - start }, (_, i) => start + i)

let directories = 0
const newDirectory = () => join(path, `data-${directories++}`)
function copyOf(directory) {
  const copy = newDirectory()
  cpSync(directory, copy, { recursive: true })
  return copy
}

/** A program on a data directory. Small log segments are trimmed as early as usual ones are after hours. */
function homeOf(launcher, directory, listen = '127.0.0.1:0') {
  const home = new ServerHome({
    config: 'global: { external_labels: { cluster: eu } }\n',
    launcher,
    listen,
    flags: ['--web.enable-remote-write-receiver', '--web.enable-admin-api', '--storage.tsdb.wal-segment-size=10MB'],
  })
  symlinkSync(directory, home.dataDirectory)
  return home
}

async function run(launcher, directory, work, signal = 'SIGTERM', options = null) {
  mkdirSync(directory, { recursive: true })
  const home = homeOf(launcher, directory, options?.listen)
  const server = await home.start(...(options?.flags ?? []))
  try {
    return await work(server)
  } finally {
    await server.process.stop(signal, 60_000)
    home.remove()
  }
}

async function write(server, from, to) {
  for (let first = from; first < to; first += 10) {
    const some = range(first, Math.min(to, first + 10))
    const labels = (name, i) => Object.entries({ __name__: name, app: 'shop', id: `${i}`, zone: `z${i % 7}` })
    const floats = range(0, seriesCount).map((i) => ({
      labels: labels(`metric_${i % 5}`, i),
      samples: some.filter((step) => isPresent(i, step)).map((step) => [valueOf(i, step), timeOf(step)]),
    }))
    const histograms = range(0, histogramCount).map((i) => ({
      labels: labels('latency', i),
      histograms: some.map((step) => ({
        countInt: 2 * step + i,
        sum: step * 1.5,
        positiveSpans: [[0, 2]],
        positiveDeltas: [step, i],
        timeMs: timeOf(step),
      })),
    }))
    const response = await fetch(`${server.url}/api/v1/write`, {
      method: 'POST',
      headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
      body: compressed(encodeV1([...floats.filter(({ samples }) => samples.length > 0), ...histograms])),
    })
    expect([response.status, await response.text()]).toEqual([204, ''])
  }
}

async function fill(server) {
  await write(server, 0, steps)
  await until(
    'two windows of eight shards are cut',
    async () => (await server.metric('prometheus_tsdb_blocks_loaded')) >= 16,
    180_000,
  )
}

/** Digests of all samples and of the label index, and the number of samples, which a failed comparison shows. */
async function resultsOf(server) {
  const time = String(timeOf(steps + 100) / 1000)
  const digest = (list) =>
    createHash('sha256')
      .update(
        list
          .map((item) => JSON.stringify(item))
          .sort()
          .join(),
      )
      .digest('hex')
  const results = { samples: 0 }
  for (const zone of range(0, 7)) {
    const { result } = await server.api('query', { query: `{app="shop",zone="z${zone}"}[1d]`, time })
    results[`zone ${zone}`] = digest(result)
    for (const { values, histograms } of result) results.samples += (values ?? histograms).length
  }
  results.series = digest(await server.api('series', { 'match[]': '{app="shop"}' }))
  results.ids = digest(await server.api('label/id/values'))
  const query = 'count by (__name__, zone) ({app="shop"})'
  results.counts = digest(
    (await server.api('query_range', { query, start: String(startMs / 1000), end: time, step: '600' })).result,
  )
  return results
}

const samplesUntil = (end) =>
  range(0, seriesCount).reduce(
    (sum, i) => sum + range(0, end).filter((step) => isPresent(i, step)).length,
    histogramCount * end,
  )

/** Digests of the files below a directory, by relative path. */
function filesOf(directory) {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  return new Map(
    files
      .map((entry) => join(entry.parentPath, entry.name))
      .map((file) => [relative(directory, file), createHash('sha256').update(readFileSync(file)).digest('hex')]),
  )
}

const chunkFilesOf = (directory) =>
  [...filesOf(directory).keys()].filter((file) => /^promhive\/shards\/\d+\/chunks\//.test(file))

/**
 * Starts an older release until it has renamed snapshots: it does so while it exits, so sometimes it does not get to
 * all of them.
 */
async function refuse(commit, directory) {
  const before = filesOf(directory)
  const home = homeOf(launchers[commit], directory)
  const left = () => [...filesOf(directory).keys()].filter((file) => /\/snapshot-/.test(file))
  for (let attempt = 0; attempt < 5 && left().length > 0; attempt++) {
    const child = home.spawn()
    expect([await child.exited, child.log]).toEqual([1, expect.stringContaining('version 2 is not supported')])
  }
  home.remove()
  const after = filesOf(directory)
  const changed = [...before.keys()].filter((file) => after.get(file) !== before.get(file))
  const renamed = changed.filter(
    (file) => after.get(file.replace('/snapshot-', '/damaged-snapshot-')) === before.get(file),
  )
  expect(renamed.length).toBeGreaterThan(0)
  // Apart from the snapshots, a refused start changes nothing that has samples
  expect(
    changed.filter((file) => !renamed.includes(file) && !/^(lock|queries\.active|promhive\/layout\.json)$/.test(file)),
  ).toEqual([])
}

describe('data directories of releases', { timeout: 280_000 }, () => {
  const written = new Map()
  /** A copy of a directory that a program has filled, and its results before it ended. */
  async function directoryOf(commit, signal = 'SIGTERM') {
    const key = `${commit} ${signal}`
    if (!written.has(key)) {
      const directory = newDirectory()
      const results = await run(
        launchers[commit],
        directory,
        (server) => fill(server).then(() => resultsOf(server)),
        signal,
      )
      expect(results.samples).toBe(samplesUntil(steps))
      written.set(key, { directory, results })
    }
    const { directory, results } = written.get(key)
    return { directory: copyOf(directory), results }
  }

  it.each(releases.flatMap((commit) => ['SIGTERM', 'SIGKILL'].map((signal) => [commit, signal])))(
    'upgrade from %s after %s, and a restart',
    async (commit, signal) => {
      const { directory, results } = await directoryOf(commit, signal)
      expect(await run(program, directory, resultsOf)).toEqual(results)
      expect(await run(program, directory, resultsOf)).toEqual(results)
    },
  )

  const last = releases.at(-1)

  it('a backup by the last release is restored whole', async () => {
    const { directory, results } = await directoryOf(last)
    const [backup, restored] = [newDirectory(), newDirectory()]
    await run(launchers[last], directory, ({ url }) =>
      promisify(execFile)(process.execPath, [launchers[last], 'cluster', 'backup', backup, `--url=${url}`]),
    )

    await cluster('restore-backup', backup, restored)
    expect(await run(program, restored, resultsOf)).toEqual(results)
  })

  it('a bucket of the last release is read whole, without the local blocks', async () => {
    const { directory, results } = await directoryOf(last)
    const options = { flags: [bucketOf(path, last).flag] }
    const isUploaded = async (server) =>
      1000 * (await server.metric('promhive_history_uploaded_until_timestamp_seconds')) >= timeOf(240)
    const upload = (server) => until('both windows are uploaded', () => isUploaded(server), 180_000, 500)
    await run(launchers[last], directory, upload, 'SIGTERM', options)

    const blocks = readdirSync(directory).filter((name) => /^\w{26}$/.test(name))
    expect(blocks).not.toEqual([])
    for (const name of blocks) rmSync(join(directory, name), { recursive: true })
    expect(await run(program, directory, resultsOf, 'SIGTERM', options)).toEqual(results)
  })

  // The other cases are about the builds of 0.1.0
  it.each(['cd85ae3', '494b5ae'])('upgrade from %s, and more samples', async (commit) => {
    const { directory } = await directoryOf(commit)
    const results = await run(program, directory, (server) =>
      write(server, steps, steps + 20).then(() => resultsOf(server)),
    )
    expect(results.samples).toBe(samplesUntil(steps + 20))
    expect(await run(program, directory, resultsOf)).toEqual(results)
  })

  it.each([
    ['cd85ae3', 'SIGTERM'],
    ['494b5ae', 'SIGTERM'],
    ['494b5ae', 'SIGKILL'],
  ])('directory of 80019cb that %s has refused, after %s', async (commit, signal) => {
    const { directory, results } = await directoryOf('80019cb', signal)
    await refuse(commit, directory)
    // With late timers, the recovery waits for one while the process has neither a worker nor a socket
    const lateTimers =
      'const { setTimeout: set } = globalThis; globalThis.setTimeout = (task, ms, ...rest) => set(task, ms || 200, ...rest)'
    vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(lateTimers)}`)
    expect(await run(program, directory, resultsOf).finally(() => vi.unstubAllEnvs())).toEqual(results)
    expect(await run(program, directory, resultsOf)).toEqual(results)
  })

  it.each(['SIGTERM', 'SIGKILL'])(
    '80019cb has run on without the head after a refused downgrade, until %s',
    async (signal) => {
      const more = (server) => write(server, steps, steps + 10).then(() => resultsOf(server))
      const results = await run(program, (await directoryOf('80019cb')).directory, more)
      const { directory } = await directoryOf('80019cb')
      await refuse('494b5ae', directory)
      const before = copyOf(directory)
      expect((await run(launchers['80019cb'], directory, more, signal)).samples).toBeLessThan(results.samples)
      // Whether a shard has written the two snapshots after which it removes the old full chunks depends on timing.
      // The next test is about that loss.
      for (const file of chunkFilesOf(before)) cpSync(join(before, file), join(directory, file), { force: false })
      expect(await run(program, directory, resultsOf)).toEqual(results)
      expect(await run(program, directory, resultsOf)).toEqual(results)
    },
  )

  it('80019cb has run on until it removed the full chunks of the head: the open chunks are recovered', async () => {
    const { directory } = await directoryOf('80019cb')
    await refuse('494b5ae', directory)
    const chunkFiles = chunkFilesOf(directory)
    await run(launchers['80019cb'], directory, async (server) => {
      // A shard writes a snapshot when many samples have arrived and then none for a second
      for (let step = steps; chunkFiles.some((file) => existsSync(join(directory, file))); step += 30) {
        await write(server, step, step + 30)
        await sleep(3_000)
      }
    })
    const found = await run(program, directory, (server) => server.samples('metric_0[1d]', timeOf(steps - 1)))
    const wrong = found.filter(({ metric, values }) =>
      values.some(([ms, value]) => value !== valueOf(Number(metric.id), (ms - startMs) / stepMs)),
    )
    expect(wrong).toEqual([])
    expect(found.map(({ values }) => values.at(-1)[0])).toEqual(Array(seriesCount / 5).fill(timeOf(steps - 1)))
  })

  // The log of a hive is on NATS, so nothing makes the older release refuse: it renames the snapshots and runs without
  // them
  it.skipIf(natsMissing !== '')('the only node of a hive is downgraded to 494b5ae, and upgraded', async () => {
    const nats = await startNats()
    try {
      const hive = {
        listen: `127.0.0.1:${await freePort()}`,
        flags: [`--cluster.nats=${nats.url}`, '--cluster.name=a', '--cluster.copies=1', '--cluster.shards=8'],
      }
      const directory = newDirectory()
      const results = await run(
        launchers['80019cb'],
        directory,
        (server) => fill(server).then(() => resultsOf(server)),
        'SIGTERM',
        hive,
      )
      await run(launchers['494b5ae'], directory, () => {}, 'SIGTERM', hive)
      expect([...filesOf(directory).keys()].filter((file) => file.includes('/damaged-snapshot-'))).not.toEqual([])
      expect(await run(program, directory, resultsOf, 'SIGTERM', hive)).toEqual(results)
    } finally {
      await nats.close()
    }
  })
})

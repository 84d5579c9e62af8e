// Other programs get every sample of dense blocks, on each way out of the storage. PROMETHEUS, PROMETHEUS_3 and THANOS
// name them.
import { globSync, readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readableMetas } from '../../src/storage/offline/export/block-sources.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { isDense } from '../../src/storage/tsdb/block/meta.ts'
import { chunkEncoding } from '../../src/storage/tsdb/chunks/decode.ts'
import { joinChunks } from '../../src/storage/tsdb/chunks/join.ts'
import { hour } from '../support/buckets/history.ts'
import { cluster, oldMs, tool, waitMs } from '../support/buckets/processes.ts'
import { startThanos, thanosMissing } from '../support/buckets/thanos.ts'
import { isLong } from '../support/long-tests.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { compressed, encodeV1, type WireSample } from '../support/remote-write.ts'
import { Server, ServerHome } from '../support/server.ts'
import { writeBlock, xorChunks, type Row } from '../support/tsdb/blocks.ts'
import { makeDense, variedRows } from '../support/tsdb/dense-directory.ts'

const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const prometheus3 = process.env['PROMETHEUS_3'] ?? 'prometheus3'
const disk = nodeDisk()
/** Three windows of two hours. */
const rows = variedRows(oldMs, 1440)
const sidecarFlags = ['--storage.tsdb.min-block-duration=2h', '--storage.tsdb.max-block-duration=2h']
const denseFlag = '--storage.dense-after=3h'

const rowsWithin = (from: number, to: number): Row[] =>
  rows.map((row) => ({ ...row, samples: row.samples.slice(from, to) }))

async function expectAllSamples(server: Server): Promise<void> {
  const series = await server.api<{ result: { metric: { kind: string }; values: [number, string][] }[] }>('query', {
    query: 'm[1d]',
  })
  const found = series.result.map(({ metric, values }) => [
    metric.kind,
    values.map(([seconds, text]) => [Math.round(seconds * 1000), Number(text.replace('Inf', 'Infinity'))]),
  ])
  expect(Object.fromEntries(found)).toEqual(Object.fromEntries(rows.map((row) => [row.labels['kind'], row.samples])))
}

function newHome(): ServerHome {
  const flags = ['--web.enable-admin-api', '--web.enable-remote-write-receiver']
  const home = new ServerHome({ config: 'global: { external_labels: { cluster: eu } }', flags })
  onTestFinished(() => home.remove())
  disk.makeDirectory(`${home.path}/bucket`)
  home.write('bucket.yml', `{ type: FILESYSTEM, config: { directory: ${home.path}/bucket } }`)
  return home
}

/** Has a dense block and a plain one. */
function mixedHome(): ServerHome {
  const home = newHome()
  const { ulid } = writeBlock(disk, home.dataDirectory, rowsWithin(0, 960), { minTime: oldMs })
  makeDense(disk, home.dataDirectory, ulid)
  writeBlock(disk, home.dataDirectory, rowsWithin(960, 1440))
  return home
}

async function start(home: ServerHome, ...flags: string[]): Promise<Server> {
  const server = await home.start(...flags)
  onTestFinished(async () => void (await server.stop('SIGKILL')))
  return server
}

/** Returns Prometheus' own metrics. */
async function expectInPrometheus(program: string, directory: string, config = '/dev/null'): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${directory}`, `--web.listen-address=${address}`]
  const server = new Server(new Process(program, flags), `http://${address}`)
  try {
    await until('Prometheus is ready', async () => (await fetch(`${server.url}/-/ready`)).ok)
    await expectAllSamples(server)
    return await (await fetch(`${server.url}/metrics`)).text()
  } finally {
    await server.stop('SIGKILL')
  }
}

for (const program of new Set([prometheus, prometheus3]))
  it.skipIf(missingPrograms(program))(
    `${program} reads by remote read, and after exports`,
    { timeout: waitMs },
    async () => {
      const home = mixedHome()
      const { path, dataDirectory } = home
      const server = await start(home)
      // Version 2 asks for samples, and version 3 for streamed chunks
      home.write('reader.yml', `remote_read: [{ url: "${server.url}/api/v1/read", read_recent: true }]`)
      const metrics = await expectInPrometheus(program, `${path}/reader`, `${path}/reader.yml`)
      if (program === prometheus3) expect(metrics).toMatch(/queries_total\{.*response_type="chunked".*\} 1/)

      const response = await fetch(`${server.url}/api/v1/admin/tsdb/snapshot`, { method: 'POST' })
      const { data, warnings } = (await response.json()) as { data: { name: string }; warnings: string[] }
      expect(warnings).toEqual([expect.stringContaining('tsdb export')])
      await tool('tsdb', 'export', `${dataDirectory}/snapshots/${data.name}`, `${path}/from-snapshot`)
      await expectInPrometheus(program, `${path}/from-snapshot`)

      expect((await cluster('backup', `${path}/backup`, `--url=${server.url}`)).stdout).toContain('tsdb export')
      expect((await cluster('restore-backup', `${path}/backup`, `${path}/restored`)).stdout).toContain('tsdb export')
      await tool('tsdb', 'export', `${path}/restored`)
      await expectInPrometheus(program, `${path}/restored`)

      expect((await cluster('verify', `--url=${server.url}`)).stdout).toContain('intact')
      expect((await tool('tsdb', 'export', '--prepare', dataDirectory)).stdout).toContain('prepared: 1')
      await server.stop()
      await tool('tsdb', 'export', dataDirectory)
      await expectInPrometheus(program, dataDirectory)
    },
  )

it.skipIf(missingPrograms(prometheus3))('Prometheus 3 reads blocks with XOR2 chunks', async () => {
  const { dataDirectory } = newHome()
  const packed = rows.map((row) => ({
    ...row,
    chunks: joinChunks(xorChunks(row.samples), 'pack all', 'xor2'),
  }))
  expect(packed[0]!.chunks[0]!.encoding).toBe(chunkEncoding.xor2)
  writeBlock(disk, dataDirectory, packed)
  await expectInPrometheus(prometheus3, dataDirectory)
})

const bucketFlag = ({ path }: ServerHome): string => `--objstore.config-file=${path}/bucket.yml`
const uploads = ({ path }: ServerHome): string[] => globSync(`${path}/bucket/*/meta.json`).sort()

function untilUploaded(home: ServerHome): Promise<unknown> {
  const samplesOf = (path: string): number => JSON.parse(readFileSync(path, 'utf8')).stats.numSamples
  const isDone = (): boolean => uploads(home).reduce((sum, path) => sum + samplesOf(path), 0) === rows.length * 1440
  return until('all samples are uploaded', isDone, waitMs)
}

async function expectInThanos({ path }: ServerHome): Promise<void> {
  const thanos = await startThanos(`${path}/bucket.yml`, `${path}/thanos`)
  onTestFinished(() => thanos.close())
  await expectAllSamples(new Server(thanos.processes[1]!, thanos.url))
}

it.skipIf(thanosMissing)(
  'Thanos reads what `bucket upload` has made of dense blocks',
  { timeout: waitMs },
  async () => {
    const home = mixedHome()
    const upload = () => tool('bucket', 'upload', bucketFlag(home), '--label=cluster=eu', home.dataDirectory)
    await upload()
    await expectInThanos(home)

    const plain = readableMetas(disk, home.dataDirectory).find((meta) => !isDense(meta))!
    makeDense(disk, home.dataDirectory, plain.ulid)
    expect((await upload()).stdout).toContain('0 of 2 blocks uploaded')
  },
)

describe.runIf(isLong)('a server that has written and converted the blocks itself', { timeout: 3 * waitMs }, () => {
  /** Ends with current samples, which make all shards cut the three windows. */
  async function fill(server: Server): Promise<void> {
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' }
    const batches = Array.from({ length: 12 }, (_, i) => rowsWithin(i * 120, (i + 1) * 120))
    batches.push(
      Array.from({ length: 64 }, (_, i) => ({ labels: { __name__: `live${i}` }, samples: [[Date.now(), 1]] })),
    )
    for (const batch of batches) {
      const series = batch.map(({ labels, samples }) => ({
        labels: Object.entries(labels),
        samples: samples.map(([timeMs, value]): WireSample => [value, timeMs]),
      }))
      const body = Buffer.from(compressed(encodeV1(series)))
      expect((await fetch(`${server.url}/api/v1/write`, { method: 'POST', headers, body })).status).toBe(204)
    }
  }

  function untilDense({ dataDirectory }: ServerHome): Promise<unknown> {
    const isDone = (metas = readableMetas(disk, dataDirectory)): boolean =>
      metas.every(isDense) && metas.some(({ maxTime }) => maxTime >= oldMs + 6 * hour)
    return until('all blocks are dense', () => isDone(), waitMs)
  }

  async function convertedHome(): Promise<ServerHome> {
    const home = newHome()
    const server = await start(home, denseFlag)
    await fill(server)
    await untilDense(home)
    await server.stop()
    return home
  }

  async function startSidecar(home: ServerHome, server: Server, directory: string): Promise<void> {
    const sidecar = new Process(process.env['THANOS'] ?? 'thanos', [
      'sidecar',
      `--tsdb.path=${directory}`,
      `--prometheus.url=${server.url}`,
      `--http-address=127.0.0.1:${await freePort()}`,
      `--grpc-address=127.0.0.1:${await freePort()}`,
      '--shipper.upload-compacted',
      bucketFlag(home),
    ])
    onTestFinished(async () => void (await sidecar.stop('SIGKILL')))
  }

  it('has the same samples after an export', async () => {
    const home = await convertedHome()
    const dumped = await tool('tsdb', 'dump', home.dataDirectory)

    await tool('tsdb', 'export', home.dataDirectory)
    expect((await tool('tsdb', 'dump', home.dataDirectory)).stdout).toBe(dumped.stdout)
    await expectAllSamples(await start(home))
  })

  it('is restored from a backup, and lists its blocks', async () => {
    const { url } = await start(await convertedHome())
    const home = newHome()
    await cluster('backup', `${home.path}/backup`, `--url=${url}`)
    await cluster('restore-backup', `${home.path}/backup`, home.dataDirectory)
    const { ulid } = readableMetas(disk, home.dataDirectory).find(isDense)!
    expect((await tool('tsdb', 'list', home.dataDirectory)).stdout).toContain(ulid)
    await expectAllSamples(await start(home))
  })

  it.skipIf(thanosMissing)('uploads them for Thanos', async () => {
    const home = await convertedHome()
    await start(home, bucketFlag(home))
    await untilUploaded(home)
    await expectInThanos(home)
  })

  it.skipIf(thanosMissing)('gives a sidecar plain copies of them', async () => {
    const home = await convertedHome()
    const unsuited = await start(home, ...sidecarFlags)
    expect(unsuited.log).toContain('must not upload the dense blocks')
    await unsuited.stop()

    const whole = `${home.dataDirectory}/whole`
    disk.makeDirectory(whole)
    await startSidecar(home, await start(home, ...sidecarFlags, `--storage.whole-blocks.path=${whole}`), whole)
    await untilUploaded(home)
    await expectInThanos(home)
  })

  it.skipIf(thanosMissing)('converts none while a sidecar reads its data directory', async () => {
    const home = newHome()
    const server = await start(home, ...sidecarFlags, denseFlag)
    await startSidecar(home, server, home.dataDirectory)
    await fill(server)
    const metrics = async (): Promise<string> => (await fetch(`${server.url}/metrics`)).text()
    await until('the blocks are held', async () => (await metrics()).includes('{reason="sidecar"} 3'), waitMs)
    await untilUploaded(home)
    await expectInThanos(home)
  })
})

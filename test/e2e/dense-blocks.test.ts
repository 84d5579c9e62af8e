// Real processes on a directory with dense blocks: a kill during the conversion loses nothing, and programs that cannot
// read these blocks refuse to start, and leave them as they are.
import { globSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { missingPrograms, Process, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const dayMs = 86_400_000
const nowMs = Date.now()
const days = [4, 6, 8, 10]
const home = new ServerHome({ config: '{}', flags: ['--storage.tsdb.block-reload-interval=1s'] })
const data = home.dataDirectory
const flags = [
  `--config.file=${home.path}/prometheus.yml`,
  `--storage.tsdb.path=${data}`,
  '--web.listen-address=127.0.0.1:0',
]
afterAll(() => home.remove())

const ids = Array.from({ length: 50 }, (_, i) => 100 + i)
const samplesOf = (id, day) => Array.from({ length: 400 }, (_, i) => [nowMs - day * dayMs + i * 15_000, (id * i) / 100])

/** The checksum of each file of the blocks. */
const blockFiles = () =>
  globSync('0*/{index,meta.json,tombstones,chunks/*}', { cwd: data })
    .sort()
    .map((name) => [name, crc32(readFileSync(join(data, name)))])

beforeAll(async () => {
  for (const day of days) {
    const rows = ids.map((id) => ({ labels: { __name__: 'm', id: `${id}` }, samples: samplesOf(id, day) }))
    writeBlock(nodeDisk(), data, rows, { minTime: nowMs - day * dayMs })
  }
  const killed = await home.start('--storage.dense-after=1d')
  const hasBegun = () => readdirSync(data).some((name) => name.includes('.tmp-')) || killed.log.includes('is converted')
  try {
    await until('a conversion begins', hasBegun, 30_000, 1)
  } finally {
    await killed.stop('SIGKILL')
  }

  const server = await home.start('--storage.dense-after=1d')
  const isDone = async () => (await server.metric('promhive_dense_blocks')) === days.length
  try {
    await until('all blocks are dense', isDone)
  } finally {
    await server.stop()
  }
}, 120_000)

async function expectRefusal(command, args, message) {
  const before = blockFiles()
  // With this retention, a program that started would delete blocks
  const child = new Process(command, [...args, ...flags, '--storage.tsdb.retention.time=1d'])
  onTestFinished(() => child.signal('SIGKILL'))
  expect([await child.exited, child.log]).toEqual([1, expect.stringContaining(message)])
  expect([before.length, blockFiles()]).toEqual([4 * days.length, before])
}

it.skipIf(missingPrograms(prometheus))(`Prometheus refuses the directory ${missingPrograms(prometheus)}`, () =>
  expectRefusal(prometheus, [], 'unknown index file version 100'),
)

it('a server without the flag reads every sample', async () => {
  const server = await home.start()
  onTestFinished(() => server.stop())
  const found = await server.samples('m[11d]')
  expect(found.map(({ values }) => values.join())).toEqual(
    ids.map((id) =>
      days
        .toReversed()
        .flatMap((day) => samplesOf(id, day))
        .join(),
    ),
  )
  expect(server.log).not.toMatch(/level=ERROR/)
})

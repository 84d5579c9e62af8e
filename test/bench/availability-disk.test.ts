// The disk that 400 days of availability take for 200 checks at 15 s. It writes one block of the length to which old
// blocks are merged, with the four series that a healthy check keeps, and scales its size. Only with BENCH=1.
import { expect, it, onTestFinished } from 'vitest'
import { finishSteps } from '../../src/core/base/steps.ts'
import { availabilityMetrics } from '../../src/analysis/availability/series.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { PageCache } from '../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../src/storage/tsdb/block/reader.ts'
import { convertBlock } from '../../src/storage/tsdb/compact/convert.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { writeBlock, xorChunks } from '../support/tsdb/blocks.ts'

const checks = 200
const blockHours = 486
const intervalMs = 15_000
const startMs = 1_700_000_000_000

it.runIf(process.env['BENCH'])('measures the disk for 400 days of 200 checks', { timeout: 600_000 }, () => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const disk = nodeDisk()
  const count = (blockHours * 3_600_000) / intervalMs
  const chunksOf = (valueAt) =>
    xorChunks(Array.from({ length: count }, (_, i) => [startMs + i * intervalMs, valueAt(i)]))
  const chunksByName = {
    // One check in a thousand fails
    [availabilityMetrics.probe]: chunksOf((i) => (i % 1_000 === 0 ? 0 : 1)),
    [availabilityMetrics.up]: chunksOf(() => 1),
    [availabilityMetrics.checkKind]: chunksOf(() => 1),
    [availabilityMetrics.interval]: chunksOf(() => 15),
  }
  const rows = Object.entries(chunksByName).flatMap(([name, chunks]) =>
    Array.from({ length: checks }, (_, id) => {
      return { labels: { __name__: name, job: 'checks', instance: `https://site-${id}.test` }, samples: [], chunks }
    }),
  )

  const { ulid, stats } = writeBlock(disk, path, rows, { minTime: startMs, maxTime: startMs + count * intervalMs })
  const open = (name) => BlockReader.open(disk, new PageCache(1 << 24), `${path}/${name}`)
  const plain = open(ulid)
  const dense = open(finishSteps(convertBlock(disk, path, plain, 512 << 20)).ulid)
  const megabytes = ({ sizeBytes }) => Math.round((sizeBytes * (400 * 24)) / blockHours / 1e6)
  console.log(`400 days of ${checks} checks: ${megabytes(plain)} MB, and ${megabytes(dense)} MB as dense blocks`)
  expect([stats.numSamples, dense.meta.stats.numSamples]).toEqual([4 * checks * count, 4 * checks * count])
  for (const block of [plain, dense]) block.close()
})

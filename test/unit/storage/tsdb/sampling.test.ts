// Estimates are compared with the sizes of real blocks.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { openAllBlocks } from '../../../../src/storage/offline/database.ts'
import { estimateDense } from '../../../../src/cli/tool/tsdb/estimate-dense.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { convertBlock } from '../../../../src/storage/tsdb/compact/convert.ts'
import { sampleBlock } from '../../../../src/storage/tsdb/sampling/block-sample.ts'
import { estimateContents } from '../../../../src/storage/tsdb/sampling/contents.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

const rng = seededRng(1)
const disk = simulatedDisk(rng)
const rowsOf = (name, count, valueAt, length = 1000) =>
  Array.from({ length: count }, (_, id) => ({
    labels: { __name__: name, job: `${name}s`, id: `${id}` },
    samples: Array.from({ length }, (_, i) => [i * 15_000, valueAt(i)]),
  }))
const metrics = {
  constant: rowsOf('constant', 60, () => 1),
  decimal: rowsOf('decimal', 30, (i) => (i * 100 + rng.below(100)) / 100),
  noise: rowsOf('noise', 10, () => rng.next()),
}
function blockOf(directory, rows) {
  disk.makeDirectory(directory)
  writeBlock(disk, directory, rows, { minTime: 0, maxTime: 1e9 })
  return openAllBlocks(disk, directory)[0]
}
const block = blockOf('/all', Object.values(metrics).flat())
const some = { matchers: [], measuredMax: 50, encodedMax: 30, seed: 1 }

it.each(Object.keys(metrics))('%s takes about what a block of its own does', (name) => {
  const ofMetric = finishSteps(sampleBlock(block, some)).series.filter(({ metric }) => metric === name)
  const bytes = ofMetric.reduce((sum, { share }) => sum + share * block.sizeBytes, 0)
  expect(bytes / blockOf(`/${name}`, metrics[name]).sizeBytes).toBeCloseTo(1, 1)
})

it.each([
  ['mixed', block],
  [
    'long',
    blockOf(
      '/long',
      rowsOf('constant', 3, () => 1, 20_000),
    ),
  ],
])('the saving for %s series is about that of a conversion', (name, plain) => {
  disk.makeDirectory(`/dense-${name}`)
  finishSteps(convertBlock(disk, `/dense-${name}`, plain))
  const savedShare = 1 - openAllBlocks(disk, `/dense-${name}`)[0].sizeBytes / plain.sizeBytes
  expect(savedShare).toBeGreaterThan(0.3)
  expect(finishSteps(sampleBlock(plain, some)).savedShare).toBeCloseTo(savedShare, 1)
})

it('of years of blocks, a few of each shard are read, and stand in for an unreadable one', async () => {
  const blocks = Array.from({ length: 8000 }, (_, i) => ({ ulid: `${i}`, shard: i % 8, startMs: i, bytes: 10 }))
  const read = []
  const contents = await estimateContents(blocks, { matchers: [], limit: 9, estimatesDense: true }, async (ulid) => {
    read.push(ulid)
    const series = [{ metric: 'm', job: `${ulid % 8}`, share: 1 }]
    return read.length === 1 ? null : { series, savedShare: 0.75, encodedSamples: 1000 }
  })
  expect([read.length, contents.jobs.length]).toEqual([32, 8])
  expect(contents).toMatchObject({ skippedBlocks: 1, metrics: [{ bytes: 80_000 }], dense: { denseBytes: 20_000 } })
})

it.each([
  ['', /^Plain blocks: 1, [^]*\(\d\d% less\)\n\nMetrics.*\n.* KB {2}decimal\n\nJobs.*\n.* KB {2}decimals$/],
  ['constant{id="1"}', /Sampled series: 1\nNo estimate for dense blocks: too few samples/],
  ['absent', /Sampled series: 0\nNo estimate/],
])('tsdb analyze --estimate-dense --match=%s', async (match, expected) => {
  const lines = []
  await estimateDense(disk, '/all', { blockId: '', limit: 1, match }, (line) => lines.push(line))
  expect(lines.join('\n')).toMatch(expected)
})

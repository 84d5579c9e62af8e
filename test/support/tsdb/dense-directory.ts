// Directories with dense blocks, for tests of the ways on which samples leave the storage.
import { seededRng } from '../../../src/core/base/rng.ts'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { markDense } from '../../../src/storage/data-directory/dense-mark.ts'
import { hasLayout } from '../../../src/storage/data-directory/layout.ts'
import type { Disk } from '../../../src/core/ports/disk.ts'
import { deleteBlock } from '../../../src/storage/tsdb/block/directory.ts'
import type { BlockMeta } from '../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../src/storage/tsdb/block/reader.ts'
import { convertBlock } from '../../../src/storage/tsdb/compact/convert.ts'
import type { Row, Sample } from './blocks.ts'

/** Replaces a block as a server does. */
export function makeDense(disk: Disk, directory: string, ulid: string): BlockMeta {
  const block = BlockReader.open(disk, new PageCache(1 << 20), `${directory}/${ulid}`)
  const meta = finishSteps(convertBlock(disk, directory, block))!
  block.close()
  deleteBlock(disk, directory, ulid)
  if (!hasLayout(disk, directory)) markDense(disk, directory)
  return meta
}

/** Series of the metric `m`, sorted by `kind`, with a sample about every 15 seconds. */
export function variedRows(startMs: number, count: number): Row[] {
  const rng = seededRng(1)
  const special = [NaN, Infinity, -Infinity, -0, Number.MIN_VALUE, Number.MAX_VALUE, 0.1 + 0.2]
  const kinds: Record<string, (i: number) => number> = {
    constant: () => 1,
    counter: (i) => (i % 700) * 4096,
    decimal: () => rng.below(10_000) / 100,
    noise: (i) => Math.sqrt(i + 0.5),
    special: (i) => special[i % 50] ?? i,
  }
  const times = Array.from({ length: count }, (_, i) => startMs + i * 15_000 + (rng.chance(0.1) ? rng.below(9) : 0))
  return Object.entries(kinds).map(([kind, valueAt]) => ({
    labels: { __name__: 'm', kind },
    samples: times.map((timeMs, i): Sample => [timeMs, valueAt(i)]),
  }))
}

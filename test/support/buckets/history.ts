// Blocks in buckets for tests.
import { Cancel } from '../../../src/base/cancel.ts'
import { seededRng } from '../../../src/base/rng.ts'
import type { Bucket } from '../../../src/history/buckets/bucket.ts'
import { CatalogReader } from '../../../src/history/catalog.ts'
import { DirectoryBucket } from '../../../src/history/buckets/directory.ts'
import { FetchedFiles } from '../../../src/history/fetched-files.ts'
import { Fetcher } from '../../../src/history/fetcher.ts'
import { HistoryReader, type HistoryIdentity, type HistoryRequest, type HistorySelector } from '../../../src/history/reader.ts'
import { uploadBlock, type UploadedAs } from '../../../src/history/blocks/upload.ts'
import { labelsFromObject, printSeries, type Labels } from '../../../src/model/labels.ts'
import type { Disk } from '../../../src/ports/disk.ts'
import type { SimulatedClock } from '../../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import type { BlockMeta } from '../../../src/tsdb/block/meta.ts'
import { writeBlock } from '../tsdb/blocks.ts'

export const hour = 3_600_000
type Row = Parameters<typeof writeBlock>[2][number]

/** A bucket in a directory, and a disk for blocks on their way there. */
export class HistoryWorld {
  readonly disk: Disk
  readonly bucket: Bucket
  constructor(disk: Disk = simulatedDisk(seededRng(1)), bucket?: Bucket) {
    this.disk = disk
    for (const path of ['/bucket', '/blocks']) disk.makeDirectory(path)
    this.bucket = bucket ?? new DirectoryBucket(disk, '/bucket')
  }

  async put(
    rows: readonly Row[],
    external: Readonly<Record<string, string>>,
    over: Partial<BlockMeta> = {},
    as: Partial<UploadedAs> = {},
  ): Promise<BlockMeta> {
    const meta = writeBlock(this.disk, '/blocks', rows, over)
    const uploaded = { labels: labelsFromObject(external), source: 'sidecar' as const, resolutionMs: 0, nowMs: 0, ...as }
    await uploadBlock(this.bucket, this.disk, `/blocks/${meta.ulid}`, meta, uploaded)
    return meta
  }

  async reader(identity: HistoryIdentity, nowMs = 0): Promise<HistoryReader> {
    const catalog = await new CatalogReader(this.bucket, { nowMs: () => nowMs }).read()
    const reader = new HistoryReader(new Fetcher(this.bucket, new FetchedFiles(this.disk, '/fetched', 1 << 30)), identity)
    reader.use(catalog.blocks)
    return reader
  }
}

/** Lets simulated time pass until the work has ended. */
export async function ended<T>(clock: SimulatedClock, work: Promise<T>): Promise<T> {
  let isOver = false
  const over = (): void => void (isOver = true)
  work.then(over, over)
  while (!isOver) await clock.advance(1)
  return work
}

/** Series and their samples as text, for one selector. */
export async function readText(
  reader: HistoryReader,
  selector: Partial<HistorySelector> & Pick<HistorySelector, 'matchers'>,
  question: Partial<HistoryRequest> = {},
): Promise<{ series: Record<string, string>; missing: readonly string[] }> {
  const whole = { startMs: 0, endMs: 1e13, lookedAt: null, resolutionMaxMs: 0, aggregate: 'average' as const, ...selector }
  const { series, missing } = await reader.read(
    { selectors: [whole], ownUntilMs: 1e13, samplesMax: 1e9, timeoutMs: 1e6, ...question },
    new Cancel(),
  )
  const text = (labels: Labels): string => printSeries(labels)
  return {
    series: Object.fromEntries(
      series[0]!.map(({ labels, times, values }) => [text(labels), Array.from(times, (time, i) => `${time}:${values[i]}`).join(' ')]),
    ),
    missing: missing[0]!.map(({ startMs, endMs, why }) => `${startMs}-${endMs} ${why}`),
  }
}

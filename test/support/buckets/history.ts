// Blocks in buckets for tests.
import { Cancel } from '../../../src/core/base/cancel.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import type { Bucket } from '../../../src/storage/bucket/clients/bucket.ts'
import { CatalogReader } from '../../../src/storage/bucket/catalog.ts'
import { DirectoryBucket } from '../../../src/storage/bucket/clients/directory.ts'
import { FetchedFiles } from '../../../src/storage/bucket/fetched-files.ts'
import { Fetcher } from '../../../src/storage/bucket/fetcher.ts'
import { HistoryReader } from '../../../src/storage/bucket/open-blocks.ts'
import { lineageOf } from '../../../src/storage/bucket/identity/lineage.ts'
import { renamed, withSharedPast } from '../../../src/storage/bucket/identity/renamed-catalog.ts'
import type { Reading } from '../../../src/storage/bucket/query-access.ts'
import type { HistoryIdentity } from '../../../src/storage/bucket/sources.ts'
import { SeriesSamples } from '../../../src/storage/bucket/series-samples.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { uploadBlock, type UploadedAs } from '../../../src/storage/bucket/blocks/upload.ts'
import { labelsFromObject, printSeries } from '../../../src/core/model/labels.ts'
import type { Disk } from '../../../src/core/ports/disk.ts'
import type { SimulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import type { BlockMeta } from '../../../src/storage/tsdb/block/meta.ts'
import { writeBlock } from '../tsdb/blocks.ts'
import { BlockChecks } from '../../../src/storage/bucket/service/block-checks.ts'
import { Shipping } from '../../../src/storage/bucket/service/shipping.ts'
import { HistoryState } from '../../../src/storage/bucket/service/state.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'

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
    const uploaded = {
      labels: labelsFromObject(external),
      source: 'sidecar' as const,
      resolutionMs: 0,
      nowMs: 0,
      ...as,
    }
    await uploadBlock(this.bucket, this.disk, `/blocks/${meta.ulid}`, meta, uploaded)
    return meta
  }

  async reader(identity: HistoryIdentity, nowMs = 0): Promise<HistoryReader> {
    const listed = await new CatalogReader(this.bucket, { nowMs: () => nowMs }).read()
    const lineage = lineageOf(listed, Infinity, identity.externalLabels)
    const catalog = withSharedPast(renamed(listed, lineage), lineage, identity)
    const reader = new HistoryReader(
      new Fetcher(this.bucket, new FetchedFiles(this.disk, '/fetched', 1 << 30)),
      identity,
    )
    reader.use(catalog.blocks, catalog.damaged)
    reader.deletions = catalog.deletions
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

/** All samples of a selector's series by their printed labels, and what is missing. */
export async function readSamples(reading: Reading, given) {
  const defaults = { startMs: 0, endMs: 1e13, resolutionMaxMs: 0, resolutionLimitMs: Infinity, readsAround: false }
  const selector = { ...defaults, lookedAt: null, aggregate: 'average', isCounter: false, ...given }
  const selection = await reading.select(selector)
  const series: Record<string, SampleColumns> = {}
  for await (const batch of selection.batches(new SeriesSamples(selector)))
    for (let i = 0; i < batch.length; i++) {
      const columns = new SampleColumns()
      batch.read(i, columns)
      if (columns.length > 0) series[printSeries(batch.labels(i))] = columns
    }
  const missing = [...reading.unlisted(selector), ...reading.missing(selector, selection.parts)]
  return { series, missing: missing.map(({ startMs, endMs, why }) => `${startMs}-${endMs} ${why}`) }
}

/** Series and their samples as text, for one selector. */
export async function readText(reader: HistoryReader, selector, scope = {}) {
  const reading = reader.begin({ ownUntilMs: 1e13, ...scope }, new Cancel())
  const { series, missing } = await readSamples(reading, selector).finally(() => reading.close())
  const text = ({ length, times, values }: SampleColumns) =>
    Array.from({ length }, (_, i) => `${times[i]}:${values[i]}`).join(' ')
  return { series: Object.fromEntries(Object.entries(series).map(([name, columns]) => [name, text(columns)])), missing }
}

/** The uploads of a storage to a history in /history, without a thread in between. */
export function shippingOf(history, { disk, clock }, rangeMs: number, storageOf): Shipping {
  const state = new HistoryState({
    disk,
    logger: silentLogger,
    directory: '/history',
    hive: '',
    target: () => 'bucket',
  })
  const deps = {
    disk,
    clock,
    state,
    rangeMs,
    directory: '/history/collected',
    status: () => history.status(),
    list: () => history.listAgain(),
    freeBytes: () => disk.space('/').freeBytes,
  }
  const checks = new BlockChecks({ ...deps, logger: silentLogger, check: (request) => history.check(request) })
  return new Shipping({
    ...deps,
    checks,
    storage: storageOf({ ...deps, checks }),
    ship: (window) => history.ship(window),
  })
}

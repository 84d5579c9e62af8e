// Answers the requests of the page Storage. Nothing is measured before a request, and one measurement of each kind
// runs at a time, however many pages are open.
import type { ConversionProgress, StorageContentsData, StorageData } from '../../../protocols/http/storage-responses.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { smallest } from '../../core/base/extremes.ts'
import { Serial } from '../../core/base/serial.ts'
import { takeSlices } from '../../core/base/slices.ts'
import { matchersKey, type Matcher } from '../../core/model/matcher.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { reserveBytes, spareBytes } from '../../core/ports/disk-reserve.ts'
import type { Disk, DiskSpace } from '../../core/ports/disk.ts'
import type { ConversionStatus } from '../../storage/retention/dense-conversion.ts'
import { measureDirectory } from '../../storage/retention/usage/directory-usage.ts'
import { forecast } from '../../storage/retention/usage/forecast.ts'
import { coarsened, periodsOf } from '../../storage/retention/usage/periods.ts'
import { usageOperations, type WorkerUsage } from '../../storage/shards/shared/usage-operations.ts'
import { blockRanges, retentionBytes } from '../../storage/tsdb/compact/plan.ts'
import { estimateContents } from '../../storage/tsdb/sampling/contents.ts'
import type { StoredMetric } from '../../web/api/prometheus/usage/storage-routes.ts'
import type { Storage } from './storage.ts'

export type UsageDependencies = Readonly<{
  storage: Storage
  disk: Disk
  clock: Clock
  dataDirectory: string
  /** Runs work with a reservation of query memory. */
  reserving: <T>(signal: Cancellation, work: (reservation: Cancellation) => Promise<T>) => Promise<T>
}>

const periodsMax = 200
const namesMax = 10
const cachedScopesMax = 100

export class UsageReports {
  readonly #deps: UsageDependencies
  readonly #sampling = new Serial()
  #measuring: Promise<StorageData> | null = null
  /** The estimates for a list of blocks, by scope. */
  #cache = { blocks: '', byScope: new Map<string, StorageContentsData>() }

  constructor(deps: UsageDependencies) {
    this.#deps = deps
  }

  usage(): Promise<StorageData> {
    return (this.#measuring ??= this.#measure().finally(() => (this.#measuring = null)))
  }

  /** @param scope a tenant's matchers; empty for all series. */
  contents(scope: readonly Matcher[], signal: Cancellation): Promise<StorageContentsData> {
    const { storage, reserving } = this.#deps
    return this.#sampling.run(async () => {
      const { blocks } = await this.#ofWorkers(signal)
      const names = blocks.map(({ ulid }) => ulid).join()
      if (names !== this.#cache.blocks || this.#cache.byScope.size > cachedScopesMax)
        this.#cache = { blocks: names, byScope: new Map() }
      const cached = this.#cache.byScope.get(matchersKey(scope))
      if (cached !== undefined) return cached

      const query = { matchers: scope, limit: namesMax, estimatesDense: scope.length === 0 }
      const contents = await estimateContents(blocks, query, async (ulid, options) => {
        const samples = await reserving(signal, (reservation) =>
          storage.workers.requestAll(usageOperations.sampleBlock, { ...options, ulid }, reservation),
        )
        return samples.find((sample) => sample !== null) ?? null
      })
      if (contents.skippedBlocks === 0) this.#cache.byScope.set(matchersKey(scope), contents)
      return contents
    })
  }

  async metrics(signal: Cancellation): Promise<ReadonlyMap<string, StoredMetric>> {
    const { storage, reserving } = this.#deps
    const { totals } = await reserving(signal, (reservation) =>
      storage.storedSeries.measure({ grouping: { kind: 'metric' } }, reservation),
    )
    return new Map(totals.entries().map(([name, total]) => [String(name), total]))
  }

  async #ofWorkers(signal?: Cancellation): Promise<WorkerUsage> {
    const all = await this.#deps.storage.workers.requestAll(usageOperations.usage, null, signal)
    return {
      blocks: all.flatMap(({ blocks }) => blocks),
      headBytes: all.reduce((sum, { headBytes }) => sum + headBytes, 0),
      headFromMs: smallest(all.map(({ headFromMs }) => headFromMs)),
    }
  }

  async #measure(): Promise<StorageData> {
    const { storage, disk, clock, dataDirectory } = this.#deps
    const { blocks, headBytes, headFromMs } = await this.#ofWorkers()
    const denseBlocks = new Set(blocks.filter(({ isDense }) => isDense).map(({ ulid }) => ulid))
    const directory = (await takeSlices(measureDirectory(disk, dataDirectory, denseBlocks), clock))!.value
    const space = disk.space(dataDirectory)

    const options = storage.settings.blocks
    const retention = {
      timeMs: options.retentionMs,
      sizeBytes: retentionBytes(options.retentionBytes, options.retentionPercentage, space?.totalBytes ?? 0),
    }
    const nowMs = clock.nowMs()
    const periods = periodsOf(blocks)
    const oldestMs = Math.min(headFromMs, periods[0]?.startMs ?? Infinity)
    return {
      nowMs,
      isInHive: storage.hive !== null,
      hasBucket: storage.shipping !== null,
      disk: space && fullnessOf(space),
      directory,
      oldestMs: oldestMs === Infinity ? null : oldestMs,
      retention,
      forecast: forecast({
        ...retention,
        nowMs,
        // While a hive imports a foreign block, its samples are there twice
        blocks: blocks.filter(({ shard }) => shard !== null || storage.hive?.importsBlocks !== true),
        longestBlockMs: blockRanges(storage.chunkRangeMs, options.maxBlockMs).at(-1)!,
        denseAfterMs: storage.conversion.afterMs,
        usedBytes: Object.values(directory.bytes).reduce((sum, bytes) => sum + bytes),
        linkedBytes: directory.linkedBytes,
        headAndLogBytes: headBytes + storage.logFiles.size().bytes,
        spareBytes: spareBytes(disk, dataDirectory),
      }),
      periods: coarsened(periods, periodsMax),
      conversion: progressOf(storage.conversion),
    }
  }
}

function fullnessOf({ freeBytes, totalBytes, rootBytes = 0 }: DiskSpace): StorageData['disk'] {
  return { usedBytes: totalBytes - rootBytes - freeBytes, freeBytes, reserveBytes: reserveBytes(totalBytes) }
}

function progressOf({ afterMs, dense, pending, savedBytes, holds }: ConversionStatus): ConversionProgress | null {
  if (afterMs === 0) return null
  return {
    afterMs,
    denseBlocks: dense.blocks,
    pendingBlocks: pending.blocks,
    pendingBytes: pending.bytes,
    savedBytes,
    holds: holds.map(({ why, blocks }) => ({ why, blocks })),
  }
}

// Estimates what many blocks contain, with the same amount of work for a day and for years: it draws some blocks, then
// some series of each, and encodes some hours of a few of these. The same blocks always give the same estimate.
//
// A sample is here what was measured in one drawn block.
import { seededRng } from '../../../core/base/rng.ts'
import { compareText } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { isDense, type BlockMeta } from '../block/meta.ts'
import type { BlockSample, SampleOptions } from './block-sample.ts'
import { drawBySize, sumOfBytes } from './draw.ts'

/** The part of a block's description that estimates need. It lacks the list of sources, which is long in old blocks. */
export type BlockFacts = Readonly<{
  ulid: string
  /** Null for a foreign block: one with series of all shards, such as Prometheus writes. */
  shard: number | null
  startMs: number
  endMs: number
  bytes: number
  samples: number
  isDense: boolean
}>

export const factsOf = (meta: BlockMeta, bytes: number): BlockFacts => ({
  ulid: meta.ulid,
  shard: meta.shard?.shard ?? null,
  startMs: meta.minTime,
  endMs: meta.maxTime,
  bytes,
  samples: meta.stats.numSamples,
  isDense: isDense(meta),
})

export type ContentsQuery = Readonly<{
  /** Empty for all series. */
  matchers: readonly Matcher[]
  /** The length of each list. */
  limit: number
  /** Whether to estimate what converting the plain blocks to dense ones would save. */
  estimatesDense: boolean
}>

export type NamedBytes = Readonly<{ name: string; bytes: number }>

export type Contents = Readonly<{
  metrics: readonly NamedBytes[]
  jobs: readonly NamedBytes[]
  sampledSeries: number
  /** The number of drawn blocks that could not be read. */
  skippedBlocks: number
  /** The matching series in plain blocks, now and after a conversion; null if too few samples were encoded. */
  dense: Readonly<{ plainBytes: number; denseBytes: number }> | null
}>

/**
 * The most blocks that are drawn, series that are measured, and series that are encoded. These three bounds apply to
 * the plain blocks together, and again to the dense ones.
 */
const blocksMax = 32
const measuredMax = 16_000
const encodedMax = 800
/** With fewer encoded samples, no saving is reported. */
const encodedSamplesMin = 10_000
const encodeNone = 0
/** Any fixed seed makes estimates repeatable. */
const fixedSeed = 1
const seedLimit = 2 ** 31
/** In place of a shard, this sorts foreign blocks before all others. */
const foreignSortKey = -1

/** `bytes` is the size of the blocks for which the sample stands. */
type WeightedSample = BlockSample & Readonly<{ bytes: number }>

/** @param readSample resolves to null if the block cannot be read. It is called for one block at a time. */
export async function estimateContents(
  blocks: readonly BlockFacts[],
  { matchers, limit, estimatesDense }: ContentsQuery,
  readSample: (ulid: string, options: SampleOptions) => Promise<BlockSample | null>,
): Promise<Contents> {
  const rng = seededRng(fixedSeed)
  let skippedBlocks = 0

  async function sampleBlocks(group: readonly BlockFacts[], encodedSeriesMax: number): Promise<WeightedSample[]> {
    // Shards have different series, so each must get its share of the draws
    const shardOrder = ({ shard }: BlockFacts): number => shard ?? foreignSortKey
    const sorted = group.toSorted((a, b) => shardOrder(a) - shardOrder(b) || a.startMs - b.startMs)
    const samples: WeightedSample[] = []
    for (const [{ ulid }, share] of drawBySize(sorted, blocksMax, rng)) {
      const found = await readSample(ulid, {
        matchers,
        measuredMax: Math.ceil(share * measuredMax),
        encodedMax: Math.ceil(share * encodedSeriesMax),
        seed: rng.below(seedLimit),
      })
      if (found === null) skippedBlocks++
      else samples.push({ ...found, bytes: share * sumOfBytes(group) })
    }
    // The blocks that were read stand in for the others
    const scale = sumOfBytes(group) / sumOfBytes(samples)
    return samples.map((blockSample) => ({ ...blockSample, bytes: blockSample.bytes * scale }))
  }

  const { plain = [], dense = [] } = Object.groupBy(blocks, (block) => (block.isDense ? 'dense' : 'plain'))
  const plainSamples = await sampleBlocks(plain, estimatesDense ? encodedMax : encodeNone)
  const denseSamples = await sampleBlocks(dense, encodeNone)
  const allSamples = [...plainSamples, ...denseSamples]

  // With matchers, only the matching series count. Their sum over all jobs is their total.
  const plainBytes = matchers.length === 0 ? sumOfBytes(plain) : sumOfBytes(bytesBy('job', plainSamples))
  const savedBytes = plainSamples.reduce((sum, { bytes, savedShare }) => sum + bytes * savedShare, 0)
  const encodedSamples = plainSamples.reduce((sum, blockSample) => sum + blockSample.encodedSamples, 0)
  return {
    metrics: bytesBy('metric', allSamples).slice(0, limit),
    jobs: bytesBy('job', allSamples).slice(0, limit),
    sampledSeries: allSamples.reduce((sum, { series }) => sum + series.length, 0),
    skippedBlocks,
    dense: encodedSamples < encodedSamplesMin ? null : { plainBytes, denseBytes: Math.round(plainBytes - savedBytes) },
  }
}

/** The estimated bytes of each metric or job, the largest first. */
function bytesBy(key: 'metric' | 'job', samples: readonly WeightedSample[]): NamedBytes[] {
  const sums = new Map<string, number>()
  for (const { series, bytes } of samples) {
    for (const measured of series) {
      const name = measured[key]
      sums.set(name, (sums.get(name) ?? 0) + measured.share * bytes)
    }
  }
  return largestFirst(sums)
}

export function largestFirst(bytesByName: ReadonlyMap<string, number>): NamedBytes[] {
  const rows = Array.from(bytesByName, ([name, bytes]) => ({ name, bytes: Math.round(bytes) }))
  return rows.sort((a, b) => b.bytes - a.bytes || compareText(a.name, b.name))
}

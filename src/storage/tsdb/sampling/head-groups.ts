// Measures each group of a head's series, and the rate at which it will fill blocks. A few samples of each series are
// enough for that, so a new server has a forecast after some scrapes.
//
// `repeatedBytes` is what the labels of continuing series take in the index of each new block.
import { seededRng } from '../../../core/base/rng.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { metricNameLabel } from '../../../core/model/labels.ts'
import { equals, type Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { sampleCount } from '../chunks/decode.ts'
import type { ChunkData } from '../chunks/encode.ts'
import { headChunks } from '../head/chunks.ts'
import type { Head } from '../head/head.ts'
import { allShards, selectSeries } from '../head/select.ts'
import {
  intersectBySearch,
  drawSeries,
  firstMatches,
  groupsMax,
  type GroupKey,
  type GroupPart,
  type HeadGroupOptions,
} from './groups.ts'

/** The rates are those of the series that still get samples. */
export type HeadPart = Omit<GroupPart, 'denseBytes'> &
  Readonly<{
    samplesPerMs: number
    /** The growth of blocks in Prometheus' format, without `repeatedBytes`. */
    bytesPerMs: number
  }>

/** Without the groups that have no series in the head. */
export type HeadParts = readonly (readonly [GroupKey, HeadPart])[]

/** The number of samples, the first sample, and the first difference of times. */
const chunkHeaderBytes = 18
/** Length, encoding and checksum in the segment, and the chunk's entry in the index. */
const chunkFrameBytes = 14
/** What a series takes in a block's index: its entry, its place in posting lists, and its share of the symbols. */
const indexCost = { series: 24, label: 7 } as const
/** A series has ended if it has had no sample for this long, and for two of its intervals. */
const idleMsMin = 300_000
/** Fewer samples in a chunk may be a burst. */
const steadySamplesMin = 10
/** Any fixed seed makes estimates repeatable. */
const fixedSeed = 1
/** The interval of a series with a single sample. */
const unknownIntervalMs = 0

/**
 * Takes a step for each series that it reads. It needs no protection against changes of the head: a series that is
 * removed meanwhile has no chunks, and one that takes its number hardly changes an estimate.
 */
export function* measureHeadGroups(head: Head, options: HeadGroupOptions, nowMs: number): Steps<HeadParts> {
  const rng = seededRng(fixedSeed)
  const select = (matchers: readonly Matcher[]): Uint32Array => selectSeries(head, compileMatchers(matchers), allShards)
  const seriesInScope = select(options.scope)

  function* byLabel(label: string): Iterable<[GroupKey, Uint32Array]> {
    // A pair is the id of a label name with a value
    const { pairs, postings } = head
    // Ids of pairs may be reused during a pause, so the names are read first
    const names = pairs
      .pairsOf(label)
      .slice(0, groupsMax)
      .map((pair) => pairs.value(pair))
    for (const name of names) {
      const pair = pairs.find(label, name)
      const stillExists = pair !== -1
      if (stillExists) yield [name, intersectBySearch(seriesInScope, Uint32Array.from(postings.list(pair)))]
    }
  }

  function* groupsOf({ grouping }: HeadGroupOptions): Iterable<[GroupKey, Uint32Array]> {
    if (grouping.kind === 'firstMatch') return yield* firstMatches(grouping.selectors, seriesInScope, select)
    if (grouping.kind === 'metric') return yield* byLabel(metricNameLabel)
    yield* byLabel('job')
    yield ['', select([...options.scope, equals('job', '')])]
  }

  const parts: [GroupKey, HeadPart][] = []
  for (const [key, group] of groupsOf(options)) {
    yield
    if (group.length === 0) continue
    const drawn = drawSeries(group, seriesInScope.length, options, rng)
    const weight = group.length / drawn.length
    let sum = emptyHeadPart
    for (const series of drawn) {
      yield
      sum = addHeadParts(sum, measureSeries(head, series, { nowMs, weight }))
    }
    parts.push([key, { ...sum, series: group.length }])
  }
  return parts
}

/** @param weight the number of series for which this one stands. */
function measureSeries(head: Head, series: number, { nowMs, weight }: { nowMs: number; weight: number }): HeadPart {
  const chunks = head.alive[series] === 1 ? headChunks(head, series, -Infinity, Infinity) : []
  if (chunks.length === 0) return emptyHeadPart

  const samples = chunks.reduce((sum, { encoding, bytes }) => sum + sampleCount(encoding, bytes), 0)
  const dataBytes = chunks.reduce((sum, { bytes }) => sum + bytes.length, 0)
  const indexBytes = indexCost.series + head.pairsOf(series).length * indexCost.label
  const bytes = dataBytes + chunks.length * chunkFrameBytes + indexBytes
  const oldestMs = chunks[0]!.minTime
  const newestMs = chunks.at(-1)!.maxTime
  const stored = { ...emptyHeadPart, samples: weight * samples, bytes: weight * bytes, oldestMs }

  const intervalMs = estimateIntervalMs(chunks, samples)
  const hasEnded = head.isStaleSeries(series) || nowMs - newestMs > Math.max(idleMsMin, 2 * intervalMs)
  if (hasEnded) return stored
  if (intervalMs === unknownIntervalMs) return { ...stored, repeatedBytes: weight * indexBytes }

  // The header of a chunk that has just begun is spread over the samples that the chunk will have
  const { samplesPerChunk, chunkRangeMs } = head.options
  const chunkSamples = Math.max(1, Math.min(samplesPerChunk, chunkRangeMs / intervalMs))
  // The average size of a sample that is not the first of its chunk
  const bytesAfterHeaders = Math.max(0, dataBytes - chunks.length * chunkHeaderBytes)
  const laterSampleBytes = bytesAfterHeaders / Math.max(1, samples - chunks.length)
  const bytesPerSample = (chunkHeaderBytes + chunkFrameBytes + laterSampleBytes * (chunkSamples - 1)) / chunkSamples
  return {
    ...stored,
    repeatedBytes: weight * indexBytes,
    samplesPerMs: weight / intervalMs,
    bytesPerMs: (weight * bytesPerSample) / intervalMs,
  }
}

/**
 * The time between the samples of a series, or `unknownIntervalMs`. Takes the shortest average of any chunk, because a
 * restart leaves a gap in one of them.
 */
function estimateIntervalMs(chunks: readonly ChunkData[], samples: number): number {
  const spanMs = chunks.at(-1)!.maxTime - chunks[0]!.minTime
  let intervalMs = samples > 1 ? spanMs / (samples - 1) : unknownIntervalMs
  for (const { encoding, bytes, minTime, maxTime } of chunks) {
    const count = sampleCount(encoding, bytes)
    if (count >= steadySamplesMin) intervalMs = Math.min(intervalMs, (maxTime - minTime) / (count - 1))
  }
  return intervalMs
}

export const emptyHeadPart: HeadPart = {
  series: 0,
  samples: 0,
  bytes: 0,
  repeatedBytes: 0,
  oldestMs: Infinity,
  samplesPerMs: 0,
  bytesPerMs: 0,
}

export const addHeadParts = (a: HeadPart, b: HeadPart): HeadPart => ({
  series: a.series + b.series,
  samples: a.samples + b.samples,
  bytes: a.bytes + b.bytes,
  repeatedBytes: a.repeatedBytes + b.repeatedBytes,
  oldestMs: Math.min(a.oldestMs, b.oldestMs),
  samplesPerMs: a.samplesPerMs + b.samplesPerMs,
  bytesPerMs: a.bytesPerMs + b.bytesPerMs,
})

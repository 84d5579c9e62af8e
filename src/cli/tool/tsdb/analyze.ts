// `tsdb analyze`. Source: prometheus cmd/promtool/tsdb.go.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { largest } from '../../../core/base/extremes.ts'
import { compareText, labelValue } from '../../../core/model/labels.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { BlockReader } from '../../../storage/tsdb/block/reader.ts'
import { decodeChunk, holdsFloats, sampleCount } from '../../../storage/tsdb/chunks/decode.ts'
import { SeriesEntry } from '../../../storage/tsdb/index/reader.ts'
import { selectPostings } from '../../../storage/tsdb/index/select.ts'
import { openOneBlock, readSelector } from '../../../storage/offline/database.ts'
import { durationText } from './table.ts'

export type AnalyzeOptions = Readonly<{
  /** '' = the newest block by name. */
  blockId: string
  /** Number of items in each list. */
  limit: number
  extended: boolean
  /** A selector, '' = all series. */
  match: string
}>

/** Throws PromhiveError with the message that promtool prints. Items with the same count are sorted by name. */
export function analyzeTsdb(disk: Disk, path: string, options: AnalyzeOptions, print: (line: string) => void): void {
  const matchers = options.match === '' ? [] : readSelector(options.match)
  const block = openOneBlock(disk, path, options.blockId)
  try {
    const { meta, index } = block
    const rangeMs = meta.maxTime - meta.minTime
    print(`Block ID: ${meta.ulid}`)
    print(`Duration: ${durationText(rangeMs)}`)
    print(`Total Series: ${meta.stats.numSeries}`)
    if (options.match !== '') print(`Matcher: ${options.match}`)
    const labelNames = block.labelNames(matchers)
    print(`Label names: ${labelNames.length}`)
    const refs = matchers.length === 0 ? index.allPostings() : selectPostings(index, compileMatchers(matchers))
    if (options.match !== '') print(`Matched series: ${refs.length}`)

    const counts = countPairs(block, refs, rangeMs)
    print(`Postings (unique label pairs): ${counts.pairs.size}`)
    print(`Postings entries (total label pairs): ${counts.entries}`)
    const printList = (title: string, items: readonly Item[]): void => {
      print('')
      print(`${title}:`)
      for (const { name, count } of topItems(items, options.limit)) print(`${count} ${name}`)
    }

    // Churn is the total time in which the series were absent from the block, in multiples of the block's range
    const churn = (absentMs: number): number => Math.floor(absentMs / rangeMs)
    printList(
      'Label pairs most involved in churning',
      Array.from(counts.pairs, ([name, pair]) => ({ name, count: churn(pair.absentMs) })),
    )
    printList(
      'Label names most involved in churning',
      Array.from(counts.absentMsByName, ([name, absentMs]) => ({ name, count: churn(absentMs) })),
    )
    printList(
      'Most common label pairs',
      Array.from(counts.pairs, ([name, pair]) => ({ name, count: pair.count })),
    )

    const valuesByName = new Map(labelNames.map((name) => [name, block.labelValues(name, matchers)]))
    printList(
      'Label names with highest cumulative label value length',
      Array.from(valuesByName, ([name, labelValues]) => ({
        name,
        count: labelValues.reduce((sum, text) => sum + utf8Bytes(text).length, 0),
      })),
    )
    printList(
      'Highest cardinality labels',
      Array.from(valuesByName, ([name, labelValues]) => ({ name, count: labelValues.length })),
    )

    const metricNames = valuesByName.get('__name__') ?? []
    const seriesCountOf = (metric: string): number => counts.pairs.get(`__name__=${metric}`)?.count ?? 0
    printList(
      'Highest cardinality metric names',
      metricNames.map((name) => ({ name, count: seriesCountOf(name) })),
    )

    if (options.extended) {
      analyzeChunks(block, refs, print)
      printDiskUsage(block, refs, options.limit, print)
    }
  } finally {
    block.close()
  }
}

type Item = Readonly<{ name: string; count: number }>

function topItems(items: readonly Item[], limit: number): Item[] {
  return items.toSorted((a, b) => b.count - a.count || compareText(a.name, b.name)).slice(0, limit)
}

/** How many series have a label pair, and the sum of the block's time that these series do not cover. */
type PairStats = { count: number; absentMs: number }

/** Counts the label pairs of the series `refs`. The keys of `pairs` are `name=value`. */
function countPairs(
  block: BlockReader,
  refs: Uint32Array,
  rangeMs: number,
): { pairs: Map<string, PairStats>; absentMsByName: Map<string, number>; entries: number } {
  const { index } = block
  const pairs = new Map<string, PairStats>()
  const absentMsByName = new Map<string, number>()
  const entry = new SeriesEntry()
  let entries = 0
  for (const ref of refs) {
    index.series(ref, entry)
    const coveredMs = entry.chunkCount === 0 ? 0 : entry.maxTimes[entry.chunkCount - 1]! - entry.minTimes[0]!
    const absentMs = rangeMs - coveredMs
    const labels = index.labels(entry)
    // Names and values alternate in `labels`
    for (let i = 0; i < labels.length; i += 2) {
      const name = labels[i]!
      const key = `${name}=${labels[i + 1]!}`
      const pair = pairs.get(key)
      if (pair === undefined) pairs.set(key, { count: 1, absentMs })
      else {
        pair.count++
        pair.absentMs += absentMs
      }
      absentMsByName.set(name, (absentMsByName.get(name) ?? 0) + absentMs)
      entries++
    }
  }
  return { pairs, absentMsByName, entries }
}

function analyzeChunks(block: BlockReader, refs: Uint32Array, print: (line: string) => void): void {
  const floats = { samples: [] as number[], bytes: [] as number[] }
  const histograms = { samples: [] as number[], bytes: [] as number[], buckets: [] as number[] }
  const columns = new SampleColumns()
  let chunkTotal = 0
  for (const ref of refs) {
    for (const { encoding, bytes } of block.chunksOf(ref, -Infinity, Infinity)) {
      chunkTotal++
      const chunkStats = holdsFloats(encoding) ? floats : histograms
      chunkStats.samples.push(sampleCount(encoding, bytes))
      chunkStats.bytes.push(bytes.length)
      if (holdsFloats(encoding)) continue

      columns.clear()
      decodeChunk(encoding, bytes, -Infinity, Infinity, columns)
      let buckets = 0
      for (let i = 0; i < columns.length; i++) {
        const histogram = columns.histograms![i]!
        buckets += histogram.positiveBuckets.length + histogram.negativeBuckets.length
      }
      histograms.buckets.push(buckets)
    }
  }

  print('')
  print('Compaction analysis:')
  print('')
  printDistribution('samples per float chunk', floats.samples, chunkTotal, print)
  printDistribution('bytes per float chunk', floats.bytes, chunkTotal, print)
  printDistribution('samples per histogram chunk', histograms.samples, chunkTotal, print)
  printDistribution('bytes per histogram chunk', histograms.bytes, chunkTotal, print)
  printDistribution('buckets per histogram chunk', histograms.buckets, chunkTotal, print)
}

/** A chunk's size in its file, where it has its length as a varint, a byte for its encoding, and a checksum. */
function storedBytes(dataBytes: number): number {
  const lengthBytes = Math.max(1, Math.ceil(Math.log2(dataBytes + 1) / 7))
  return lengthBytes + 1 + dataBytes + 4
}

function printDiskUsage(block: BlockReader, refs: Uint32Array, limit: number, print: (line: string) => void): void {
  const bytesByMetric = new Map<string, number>()
  for (const ref of refs) {
    const metric = labelValue(block.labelsOf(ref), '__name__')
    for (const { bytes } of block.chunksOf(ref, -Infinity, Infinity))
      bytesByMetric.set(metric, (bytesByMetric.get(metric) ?? 0) + storedBytes(bytes.length))
  }

  const sumOf = (items: readonly Item[]): number => items.reduce((sum, { count }) => sum + count, 0)
  const all = Array.from(bytesByMetric, ([name, count]) => ({ name, count }))
  const top = topItems(all, Math.max(0, limit))
  const totalBytes = sumOf(all)
  const percent = (bytes: number): string => (totalBytes === 0 ? 0 : (bytes / totalBytes) * 100).toFixed(2)
  print(`Top ${top.length} metric names by disk usage:`)
  for (const { name, count } of top)
    print(`${String(count).padStart(12)} bytes (${percent(count).padStart(6)}%) ${name}`)

  const total = (scope: string, items: readonly Item[]): string =>
    `  total (${scope} ${String(items.length).padStart(8)}): ${String(sumOf(items)).padStart(12)} bytes`
  print(`${total('top', top)} (${percent(sumOf(top))}%)`)
  print(total('all', all))
}

/** Prints a bar chart of how often the `values` occur. A `#` stands for one percent of all chunks. */
function printDistribution(
  title: string,
  values: readonly number[],
  chunkTotal: number,
  print: (line: string) => void,
): void {
  if (values.length === 0) {
    print(`${title}: N/A`)
    print('')
    return
  }

  const sorted = [...values].sort((a, b) => a - b)
  const min = sorted[0]!
  const max = sorted.at(-1)!
  // Each row covers `step` values: the power of ten from 10 to 100,000 that gives at most about ten rows
  let step = 10
  while (step < Math.floor((max - min) / 10) && step <= 10_000) step *= 10
  const start = min - (min % step)
  const end = max - (max % step) + step

  const buckets = new Array<number>(Math.floor((end - start) / step) + 1).fill(0)
  let sum = 0
  for (const value of sorted) {
    sum += value
    buckets[Math.floor((value - start) / step)]!++
  }
  print(`${title} (min/avg/max): ${min}/${Math.floor(sum / sorted.length)}/${max}`)

  const fromWidth = String(end).length
  const toWidth = String(end + step).length
  const countWidth = String(largest(buckets)).length
  buckets.forEach((count, i) => {
    const from = String(i * step + start + 1).padStart(fromWidth)
    const to = String((i + 1) * step + start).padStart(toWidth)
    const bar = '#'.repeat(Math.floor((100 * count) / chunkTotal))
    print(`[${from}, ${to}]: ${String(count).padStart(countWidth)} ${bar}`)
  })
  print('')
}

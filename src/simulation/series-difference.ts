// Compares the samples of two nodes or replicas. They must be equal, with one documented exception
// (docs/internals/guarantees.md#replicas): if two hives have a sample of the same series and time and then merge, one
// replica may keep the value of the first hive, and another that of the second.
import { printHistogram } from '../core/model/histogram-text.ts'
import type { Labels } from '../core/model/labels.ts'
import { SampleColumns } from '../core/model/samples.ts'
import { isStale } from '../core/model/staleness.ts'
import type { Disk } from '../core/ports/disk.ts'
import type { SeriesColumns } from '../storage/shards/shared/operations.ts'
import { openBlocks } from '../storage/tsdb/block/directory.ts'
import { PageCache } from '../storage/tsdb/block/pages.ts'

/** Values of samples, by their series and time. */
export type SampleValues = ReadonlyMap<string, number>

const noCacheBytes = 0
const allSamples = { matchers: [{ name: '__name__', kind: '=~' as const, value: '.+' }], startMs: 0, endMs: Infinity }

const sampleKey = (labels: Labels, timeMs: number): string => `${labels.join()} ${timeMs}`

/** Reads all samples of the blocks in a directory. */
export function readSampleValues(disk: Disk, directory: string): SampleValues {
  const values = new Map<string, number>()
  const columns = new SampleColumns()
  for (const block of openBlocks(disk, new PageCache(noCacheBytes), directory).blocks) {
    const series = block.select(allSamples)
    for (let index = 0; index < series.length; index++) {
      const labels = series.labels(index)
      series.read(index, columns)
      for (let i = 0; i < columns.length; i++) values.set(sampleKey(labels, columns.times[i]!), columns.values[i]!)
    }
    block.close()
  }
  return values
}

/**
 * Describes the first difference; null if there is none. Two values may differ if one of them is the second hive's, but
 * both sides must have the sample.
 */
export function findDifference(
  seriesA: readonly SeriesColumns[],
  seriesB: readonly SeriesColumns[],
  secondHive: SampleValues,
): string | null {
  const fromSecondHive = new Set<string>()
  if (secondHive.size > 0)
    for (const { labels, times, values } of [...seriesA, ...seriesB])
      times.forEach((timeMs, i) => {
        const key = sampleKey(labels, timeMs)
        if (Object.is(secondHive.get(key), values[i])) fromSecondHive.add(key)
      })

  const textA = printSeries(seriesA, fromSecondHive)
  const textB = printSeries(seriesB, fromSecondHive)
  return textA === textB ? null : firstDifference(textA, textB)
}

/** A line for each series, such as `__name__,up 1000=1,2000=0`. The values of `hidden` samples are left out. */
function printSeries(series: readonly SeriesColumns[], hidden: ReadonlySet<string>): string {
  const lines = series.map((columns) => {
    const samples = Array.from(columns.times, (timeMs, i) => {
      const isHidden = hidden.size > 0 && hidden.has(sampleKey(columns.labels, timeMs))
      return `${timeMs}=${isHidden ? 'either' : printValue(columns, i)}`
    })
    return `${columns.labels.join()} ${samples.join()}`
  })
  return lines.sort().join('\n')
}

function printValue({ values, histograms }: SeriesColumns, i: number): string {
  if (isStale(values[i]!)) return 'stale'
  const histogram = histograms?.[i] ?? null
  return histogram === null ? String(values[i]) : printHistogram(histogram)
}

/** Quotes two lists of printed series around the place where they first differ. */
function firstDifference(textA: string, textB: string): string {
  const linesA = textA.split('\n')
  const linesB = textB.split('\n')
  const lineIndex = linesA.findIndex((line, i) => line !== linesB[i])
  const lineA = linesA[lineIndex] ?? ''
  const lineB = linesB[lineIndex] ?? ''

  const charactersBefore = 20
  const excerptLength = 80
  const column = lineA.split('').findIndex((letter, i) => letter !== lineB[i])
  const start = Math.max(0, column - charactersBefore)
  const excerpt = (line: string): string => line.slice(start, start + excerptLength)
  const [labels] = lineA.split(' ')
  return `${labels}: …${excerpt(lineA)} and …${excerpt(lineB)}`
}

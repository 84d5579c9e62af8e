// `tsdb dump` and `tsdb dump-openmetrics`. Source: prometheus cmd/promtool/tsdb.go.
import { escapeValue } from '../../../../protocols/exposition/text-writer.ts'
import { escapeJson } from '../../../core/base/escapes.ts'
import { printHistogram } from '../../../core/model/histogram-text.ts'
import {
  isLegacyLabelName,
  isLegacyMetricName,
  labelPairs,
  labelsToObject,
  metricName,
  metricNameLabel,
  printLabels,
  type Labels,
} from '../../../core/model/labels.ts'
import { formatFloatG } from '../../../core/model/number-text.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { Decompressors } from '../../../storage/tsdb/wal-import/log.ts'
import { readSelector, ToolDatabase, type ToolSeries } from '../../../storage/offline/database.ts'

const allSeriesSelector = "{__name__=~'(?s:.*)'}"

export type DumpOptions = Readonly<{
  /** Closed range in ms; ±Infinity if not given. */
  minTimeMs: number
  maxTimeMs: number
  /** Selectors; empty: all series. */
  match: readonly string[]
  format: 'prom' | 'seriesjson'
}>

/** Throws PromhiveError with the message that promtool prints. Problems of the head are passed to `printError`. */
export async function dumpTsdb(
  disk: Disk,
  path: string,
  options: DumpOptions,
  decompress: Decompressors,
  print: (line: string) => void,
  printError: (line: string) => void,
): Promise<void> {
  const printSeries = options.format === 'seriesjson' ? seriesJsonPrinter(print) : samplesPrinter(print)
  await dump(disk, path, options, decompress, printSeries, printError)
}

export async function dumpOpenMetrics(
  disk: Disk,
  path: string,
  options: Omit<DumpOptions, 'format'>,
  decompress: Decompressors,
  print: (line: string) => void,
  printError: (line: string) => void,
): Promise<void> {
  await dump(disk, path, options, decompress, openMetricsPrinter(print), printError)
  print('# EOF')
}

async function dump(
  disk: Disk,
  path: string,
  options: Omit<DumpOptions, 'format'>,
  decompress: Decompressors,
  printSeries: (series: ToolSeries) => void,
  printError: (line: string) => void,
): Promise<void> {
  const selectorTexts = options.match.length === 0 ? [allSeriesSelector] : options.match
  // `{}` has no matchers, and selects nothing, as in Prometheus
  const selectors = selectorTexts.map(readSelector).filter((matchers) => matchers.length > 0)
  const database = await ToolDatabase.open(disk, path, decompress)
  try {
    for (const damage of database.damages) printError(damage)
    for (const series of database.select(selectors, options.minTimeMs, options.maxTimeMs)) printSeries(series)
  } finally {
    database.close()
  }
}

/** Prints `{a="b"} 1 1700000000000`. */
function samplesPrinter(print: (line: string) => void): (series: ToolSeries) => void {
  const columns = new SampleColumns()
  return ({ labels, read }) => {
    read(columns)
    const series = printLabels(labels)
    for (let i = 0; i < columns.length; i++) {
      const histogram = columns.histograms?.[i] ?? null
      const value = histogram === null ? formatFloatG(columns.values[i]!) : printHistogram(histogram)
      print(`${series} ${value} ${columns.times[i]}`)
    }
  }
}

function seriesJsonPrinter(print: (line: string) => void): (series: ToolSeries) => void {
  return ({ labels }) => print(escapeJson(JSON.stringify(labelsToObject(labels))))
}

/** Prints `name{a="b"} 1 1700000000.000`. Histograms and staleness markers cannot be expressed in OpenMetrics. */
function openMetricsPrinter(print: (line: string) => void): (series: ToolSeries) => void {
  const columns = new SampleColumns()
  return ({ labels, read }) => {
    read(columns)
    const series = openMetricsSeries(labels)
    for (let i = 0; i < columns.length; i++) {
      const histogram = columns.histograms?.[i] ?? null
      if (histogram !== null || isStaleAt(columns.bits, i)) continue
      const seconds = columns.times[i]! / 1000
      print(`${series} ${formatFloatG(columns.values[i]!)} ${seconds.toFixed(3)}`)
    }
  }
}

/** OpenMetrics has fewer escapes than Go's strings, and quotes names with characters such as dots. */
function openMetricsSeries(labels: Labels): string {
  const quoted = (text: string): string => `"${escapeValue(text)}"`
  const parts: string[] = []
  for (const [name, value] of labelPairs(labels))
    if (name !== metricNameLabel) parts.push(`${isLegacyLabelName(name) ? name : quoted(name)}=${quoted(value)}`)

  const metric = metricName(labels)
  if (metric === '' || isLegacyMetricName(metric)) return `${metric}{${parts.join(',')}}`
  // A quoted metric name goes inside the braces
  return `{${[quoted(metric), ...parts].join(',')}}`
}

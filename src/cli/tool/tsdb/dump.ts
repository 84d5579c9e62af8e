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
  const each = options.format === 'seriesjson' ? printSeriesJson(print) : printSamples(print)
  await dump(disk, path, options, decompress, each, printError)
}

export async function dumpOpenMetrics(
  disk: Disk,
  path: string,
  options: Omit<DumpOptions, 'format'>,
  decompress: Decompressors,
  print: (line: string) => void,
  printError: (line: string) => void,
): Promise<void> {
  await dump(disk, path, options, decompress, printOpenMetrics(print), printError)
  print('# EOF')
}

async function dump(
  disk: Disk,
  path: string,
  options: Omit<DumpOptions, 'format'>,
  decompress: Decompressors,
  each: (series: ToolSeries) => void,
  printError: (line: string) => void,
): Promise<void> {
  // `{}` selects nothing, as in Prometheus
  const selectors = (options.match.length === 0 ? ["{__name__=~'(?s:.*)'}"] : options.match)
    .map(readSelector)
    .filter(({ length }) => length > 0)
  const database = await ToolDatabase.open(disk, path, decompress)
  try {
    for (const damage of database.damages) printError(damage)
    for (const series of database.select(selectors, options.minTimeMs, options.maxTimeMs)) each(series)
  } finally {
    database.close()
  }
}

/** Prints `{a="b"} 1 1700000000000`. */
function printSamples(print: (line: string) => void): (series: ToolSeries) => void {
  const columns = new SampleColumns()
  return ({ labels, read }) => {
    read(columns)
    const series = printLabels(labels)
    for (let i = 0; i < columns.length; i++) {
      const histogram = columns.histograms?.[i] ?? null
      print(
        `${series} ${histogram === null ? formatFloatG(columns.values[i]!) : printHistogram(histogram)} ${columns.times[i]}`,
      )
    }
  }
}

function printSeriesJson(print: (line: string) => void): (series: ToolSeries) => void {
  return ({ labels }) => print(escapeJson(JSON.stringify(labelsToObject(labels))))
}

/** Prints `name{a="b"} 1 1700000000.000`. Histograms and staleness markers cannot be expressed in OpenMetrics. */
function printOpenMetrics(print: (line: string) => void): (series: ToolSeries) => void {
  const columns = new SampleColumns()
  return ({ labels, read }) => {
    read(columns)
    const series = openMetricsSeries(labels)
    for (let i = 0; i < columns.length; i++) {
      if ((columns.histograms?.[i] ?? null) !== null || isStaleAt(columns.bits, i)) continue
      print(`${series} ${formatFloatG(columns.values[i]!)} ${(columns.times[i]! / 1000).toFixed(3)}`)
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
  return metric === '' || isLegacyMetricName(metric)
    ? `${metric}{${parts.join(',')}}`
    : `{${[quoted(metric), ...parts].join(',')}}`
}

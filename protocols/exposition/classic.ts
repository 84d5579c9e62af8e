// Converts the classic histograms of a text exposition to native ones with custom buckets, while the entries are read.
// Consecutive series of one histogram (same name, and same labels except `le`) are collected; the native histogram
// follows them.
// Source: prometheus model/textparse/nhcbparse.go. protobuf.ts converts histograms of protobuf, where each is one
// message.
import { checkHistogram } from '../../src/core/model/histogram-check.ts'
import { classicPart, ClassicHistogram } from '../../src/core/model/histogram-classic.ts'
import { labelsKey, labelValue, metricName, withLabel, type Labels } from '../../src/core/model/labels.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import type { Exemplar, HistogramEntry, MetricEntry, SampleEntry } from './entries.ts'
import { parseNumber } from './numbers.ts'

/** The histogram whose series are being read. `labels` are those of the native histogram, and `key` identifies them. */
type PendingHistogram = {
  key: string
  labels: Labels
  first: SampleEntry
  exemplars: Exemplar[]
  timeMs: number | null
}

type ClassicMember = Readonly<{ part: 'bucket'; bound: number }> | Readonly<{ part: 'sum' | 'count' }>

/** @param keepClassic also yields the series that the histogram was made from. */
export function* convertClassicHistograms(
  entries: Iterable<MetricEntry>,
  keepClassic: boolean,
): Generator<MetricEntry> {
  const classic = new ClassicHistogram()
  let type: MetricType = 'unknown'
  let family = ''
  let collecting: PendingHistogram | null = null

  // Ends the histogram that is being collected, and returns it; null if there is none, or it is invalid
  const finishHistogram = (): HistogramEntry | null => {
    if (collecting === null) return null
    const { labels, key, first, exemplars, timeMs } = collecting
    collecting = null
    const histogram = classic.convert().value
    classic.clear()
    if (histogram === null || checkHistogram(histogram) !== null) return null
    // Exemplars of native histograms must have a time
    const timedExemplars = exemplars.filter((exemplar) => exemplar.timeMs !== null)
    return {
      kind: 'histogram',
      // The prefix keeps it apart from a float series with the same labels
      key: `histogram\xff${key}`,
      labels,
      timeMs,
      startTimeMs: first.startTimeMs,
      exemplars: timedExemplars,
      histogram,
    }
  }

  try {
    for (const entry of entries) {
      const member = entry.kind === 'sample' && type === 'histogram' ? classicMember(entry, family) : null
      if (entry.kind === 'sample' && member !== null) {
        // An empty value removes `le`
        const labels = withLabel(withLabel(entry.labels, 'le', ''), '__name__', family)
        const key = labelsKey(labels)
        if (collecting !== null && collecting.key !== key) {
          const converted = finishHistogram()
          if (converted !== null) yield converted
        }

        collecting ??= { key, labels, first: entry, exemplars: [], timeMs: entry.timeMs }
        collecting.timeMs = entry.timeMs
        for (const exemplar of entry.exemplars) collecting.exemplars.push(exemplar)
        if (member.part === 'bucket') classic.addBucket(member.bound, entry.value)
        else if (member.part === 'sum') classic.setSum(entry.value)
        else classic.setCount(entry.value)
        if (keepClassic) yield entry
        continue
      }

      // Any other entry ends the histogram
      const converted = finishHistogram()
      if (converted !== null) yield converted
      if (entry.kind === 'type') {
        type = entry.type
        family = entry.family
      }
      yield entry
    }
    const converted = finishHistogram()
    if (converted !== null) yield converted
  } finally {
    classic.clear()
  }
}

/** Which part of the histogram `family` a sample is; null if none. */
function classicMember(entry: SampleEntry, family: string): ClassicMember | null {
  const parsedName = classicPart(metricName(entry.labels))
  if (parsedName === null || parsedName.base !== family) return null
  if (parsedName.part !== 'bucket') return { part: parsedName.part }
  const bound = parseNumber(labelValue(entry.labels, 'le'))
  return bound === null || Number.isNaN(bound) ? null : { part: 'bucket', bound }
}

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

/** @param keepClassic also yields the series that the histogram was made from. */
export function* convertClassicHistograms(
  entries: Iterable<MetricEntry>,
  keepClassic: boolean,
): Generator<MetricEntry> {
  const classic = new ClassicHistogram()
  let type: MetricType = 'unknown'
  let family = ''
  let collecting: {
    key: string
    labels: Labels
    first: SampleEntry
    exemplars: Exemplar[]
    timeMs: number | null
  } | null = null
  // Ends the histogram that is being collected, and returns it; null if there is none, or it is invalid
  const finish = (): HistogramEntry | null => {
    if (collecting === null) return null
    const { labels, key, first, exemplars, timeMs } = collecting
    collecting = null
    const histogram = classic.convert().value
    classic.clear()
    if (histogram === null || checkHistogram(histogram) !== null) return null
    // exemplars of histograms need a time
    const timed = exemplars.filter((exemplar) => exemplar.timeMs !== null)
    return {
      kind: 'histogram',
      // The prefix keeps it apart from a float series with the same labels
      key: `histogram\xff${key}`,
      labels,
      timeMs,
      startTimeMs: first.startTimeMs,
      exemplars: timed,
      histogram,
    }
  }
  try {
    for (const item of entries) {
      if (item.kind === 'sample' && type === 'histogram') {
        const member = memberOf(item, family)
        if (member !== null) {
          // An empty value removes `le`
          const labels = withLabel(withLabel(item.labels, 'le', ''), '__name__', family)
          const key = labelsKey(labels)
          if (collecting !== null && collecting.key !== key) {
            const made = finish()
            if (made !== null) yield made
          }
          collecting ??= { key, labels, first: item, exemplars: [], timeMs: item.timeMs }
          collecting.timeMs = item.timeMs
          for (const exemplar of item.exemplars) collecting.exemplars.push(exemplar)
          if (member.part === 'bucket') classic.addBucket(member.bound, item.value)
          else if (member.part === 'sum') classic.setSum(item.value)
          else classic.setCount(item.value)
          if (keepClassic) yield item
          continue
        }
      }
      const made = finish()
      if (made !== null) yield made
      if (item.kind === 'type') {
        type = item.type
        family = item.family
      }
      yield item
    }
    const made = finish()
    if (made !== null) yield made
  } finally {
    classic.clear()
  }
}

/** Which part of the histogram `family` a sample is; null if none. `bound` matters only for a bucket. */
function memberOf(item: SampleEntry, family: string): { part: 'bucket' | 'sum' | 'count'; bound: number } | null {
  const found = classicPart(metricName(item.labels))
  if (found === null || found.base !== family) return null
  if (found.part !== 'bucket') return { part: found.part, bound: 0 }
  const bound = parseNumber(labelValue(item.labels, 'le'))
  return bound === null || Number.isNaN(bound) ? null : { part: 'bucket', bound }
}

// Formats the samples of a series for a cell of the result table.
import type { WireHistogram, WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'

/** An instant vector has `value` or `histogram`, and a range vector has the lists. Each sample is `[time, value]`. */
export function valueText({ value, histogram, values = [], histograms = [] }: WireSeries): string {
  const [, instantValue] = value ?? histogram ?? []
  if (instantValue !== undefined) return sampleText(instantValue)

  return [...values, ...histograms]
    .sort(([a], [b]) => a - b)
    .map(([time, sample]) => `${sampleText(sample)} @${time}`)
    .join('  ')
}

function sampleText(sample: string | WireHistogram): string {
  return typeof sample === 'string' ? sample : `count ${sample.count}, sum ${sample.sum}`
}

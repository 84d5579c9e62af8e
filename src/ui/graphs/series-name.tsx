// The name of a series as a selector, in which the values of the labels stand out.
import { seriesText, type LabelSet } from '../text.ts'

type Props = Readonly<{ labels: LabelSet; without: ReadonlySet<string>; first: readonly string[] }>

/** Has the same text as `seriesText`. */
export function SeriesName({ labels, without, first }: Props) {
  const name = labels['__name__'] ?? ''
  // The quoted values have the odd indexes
  const parts = seriesText(labels, without, first)
    .slice(name.length)
    .split(/("(?:\\.|[^"\\])*")/)
  return (
    <code>
      {name}
      {parts.map((part, i) => (i % 2 === 1 ? part : <span class="quiet">{part}</span>))}
    </code>
  )
}

// The name of a series as a selector, in which the values of the labels stand out.
import { seriesText, type LabelSet } from '../text.ts'
import styles from './graph-legend.module.css'

/** `without` names labels to leave out, and `first` those to show before the others. */
type Props = Readonly<{ labels: LabelSet; without: ReadonlySet<string>; first: readonly string[] }>

/** One label in `{a="1", b="2"}`: a space, the text up to `=`, the quoted value, and the comma or brace after it. */
const labelPair = /( ?)(.*?=)("(?:\\.|[^"\\])*")(.)/gs

/** Has the same text as `seriesText`. */
export function SeriesName({ labels, without, first }: Props) {
  const name = labels['__name__'] ?? ''
  const selector = seriesText(labels, without, first).slice(name.length)
  const pairs = [...selector.matchAll(labelPair)]
  return (
    <code>
      {name}
      {pairs.length === 0 && selector}
      {pairs.map(([, space, start, value, end]) => [
        space,
        <span class={styles.pair}>
          <span class="quiet">{start}</span>
          {value}
          <span class="quiet">{end}</span>
        </span>,
      ])}
    </code>
  )
}

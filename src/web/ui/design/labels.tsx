// Shows labels as chips, and shortens other text from users or targets, which may be of any length.
import { Fragment, type ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { countText, type LabelSet } from '../text.ts'
import { Button } from './button.tsx'
import styles from './labels.module.css'

/** The positions after `_`, `.`, and a hyphen within a name. */
const wordEnds = /(?<=[_.]|\w-)/

/** The name of a metric or flag. Long names can break between their words. */
export const MetricName = ({ name }: { name: string }) =>
  name.split(wordEnds).map((word, i) => (
    <Fragment key={i}>
      {word}
      <wbr />
    </Fragment>
  ))

type LongProps = Readonly<{ text: string; most?: number; show?: (part: string) => ComponentChildren }>

/**
 * Shows a text of any length. A long one is truncated, with a button that shows the rest.
 * @param most the number of characters that a truncated text keeps.
 * @param show renders the visible part, for example with highlighting.
 */
export function Long({ text, most = 300, show = withWholeFlags }: LongProps) {
  const [isOpen, setOpen] = useState(false)
  // A text that is only a little too long is shown whole, because its end takes no more room than the button
  const isWorthTruncating = text.length >= most * 1.5
  if (isOpen || !isWorthTruncating) return <>{show(text)}</>
  return (
    <>
      {show(text.slice(0, most))}
      {' … '}
      <Button kind="link" onClick={() => setOpen(true)}>
        {countText(text.length - most)} more
      </Button>
    </>
  )
}

/** Browsers would break a line at the dashes of a flag such as `--heartbeat=URL`. */
function withWholeFlags(text: string) {
  if (!text.includes(' --')) return text
  return text.split(/(?<= )(--[a-z][\w.=-]*)/).map((part, index) =>
    index % 2 === 0 ? (
      part
    ) : (
      <span key={index} class={styles.flag}>
        {part}
      </span>
    ),
  )
}

/** Length at which label values are cut, so that each row of a list stays one line. */
const labelValueLengthMax = 80

/** One label, or one matcher if `operator` is given. */
export const Label = ({
  name,
  operator = '=',
  value,
}: Readonly<{ name: string; operator?: string; value: string }>) => (
  <span class={styles.label}>
    {name}
    {operator}
    <b>
      <Long text={value} most={labelValueLengthMax} />
    </b>
  </span>
)

export const Labels = ({ labels, without = [] }: { labels: LabelSet; without?: readonly string[] }) => (
  <span class={styles.labels}>
    {Object.entries(labels)
      .filter(([name]) => !without.includes(name))
      .map(([name, value]) => (
        <Label key={name} name={name} value={value} />
      ))}
  </span>
)

/** Labels that all series have in common, so that they are not repeated for each of them. */
export function CommonLabels({ labels }: { labels: LabelSet }) {
  if (Object.keys(labels).length === 0) return null
  return (
    <p class="hint small">
      In all series: <Labels labels={labels} />
    </p>
  )
}

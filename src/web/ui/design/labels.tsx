// Shows labels as chips, and shortens other text from users or targets, which may be of any length.
import { Fragment } from 'preact'
import { useState } from 'preact/hooks'
import { countText, type LabelSet } from '../text.ts'
import { Button } from './button.tsx'
import styles from './labels.module.css'

/** The name of a metric or flag. Long names can break between their words. */
export const MetricName = ({ name }: { name: string }) =>
  name.split(/(?<=[_.]|\w-)/).map((word, i) => (
    <Fragment key={i}>
      {word}
      <wbr />
    </Fragment>
  ))

/**
 * Shows a text of any length. A long one is truncated, with a button that shows the rest.
 * @param most the number of characters that a truncated text keeps.
 */
export function Long({ text, most = 300 }: { text: string; most?: number }) {
  const [isOpen, setOpen] = useState(false)
  // If only a few more characters are missing, they take no more room than the button
  if (isOpen || text.length < most * 1.5) return <>{text}</>
  return (
    <>
      {text.slice(0, most)}
      {' … '}
      <Button kind="link" onClick={() => setOpen(true)}>
        {countText(text.length - most)} more
      </Button>
    </>
  )
}

/** Length at which label values are cut, so that each row of a list stays one line. */
const labelMost = 80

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
      <Long text={value} most={labelMost} />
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

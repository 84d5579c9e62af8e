// The few numbers that sum up a page, in one card at its top.
import type { ComponentChildren } from 'preact'
import styles from './key-figures.module.css'

/** The children are `KeyFigure`s. */
export const KeyFigures = ({ children }: { children: ComponentChildren }) => <dl class={styles.figures}>{children}</dl>

type Props = Readonly<{
  name: string
  value: ComponentChildren
  /** In small type after the value, such as "of 12". */
  suffix?: string | undefined
  /** Below the value: a short text, a state or a bar. */
  children?: ComponentChildren
}>

export const KeyFigure = ({ name, value, suffix, children }: Props) => (
  <div>
    <dt>{name}</dt>
    <dd class={styles.value}>
      {value} {suffix !== undefined && <span>{suffix}</span>}
    </dd>
    <dd class={styles.note}>{children}</dd>
  </div>
)

// The few values that describe an incident or a list of them, side by side.
import type { ComponentChildren } from 'preact'
import { classes } from '../design/classes.ts'
import { timeText } from '../text.ts'
import styles from './incident-figures.module.css'

export type Figure = readonly [title: string, value: ComponentChildren, note?: ComponentChildren]

/** A time of day with its date below. Unlike "5 minutes ago", it stays true when the page is read later. */
export function datedFigure(title: string, ms: number): Figure {
  const text = timeText(ms)
  return [title, text.slice('YYYY-MM-DD '.length), text.slice(0, 'YYYY-MM-DD'.length)]
}

/** Entries that are false are left out, so callers can write `condition && figure`. */
export const Figures = ({
  of,
  class: extraClass,
}: Readonly<{ of: readonly (Figure | false)[]; class?: string | undefined }>) => (
  <dl class={classes(styles.figures, extraClass)}>
    {of
      .filter((figure) => figure !== false)
      .map(([title, value, note]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>{value}</dd>
          {note !== undefined && <dd class={styles.note}>{note}</dd>}
        </div>
      ))}
  </dl>
)

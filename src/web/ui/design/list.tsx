// A list of things with a state, such as alerts, targets or silences: rows in one card.
import type { ComponentChildren } from 'preact'
import { classes } from './classes.ts'
import styles from './list.module.css'

/** The children are `li` elements. `data-state` on one of them, `bad` or `warning`, marks its left edge. */
export const List = ({
  class: extraClass,
  children,
}: Readonly<{ class?: string | undefined; children: ComponentChildren }>) => (
  <ul class={classes(styles.list, extraClass)}>{children}</ul>
)

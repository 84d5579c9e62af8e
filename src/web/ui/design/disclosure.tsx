// Content that is folded away below a summary.
import { ChevronRight } from 'lucide'
import type { ComponentChildren } from 'preact'
import { classes } from './classes.ts'
import styles from './disclosure.module.css'
import { Icon } from './icon.tsx'

/** The first child of a `details` element. */
export const Summary = ({
  class: extraClass,
  children,
}: Readonly<{ class?: string | undefined; children: ComponentChildren }>) => (
  <summary class={classes(styles.summary, extraClass)}>
    <Icon of={ChevronRight} />
    <div>{children}</div>
  </summary>
)

// The content of a popover with a list and, above it, a filter.
import type { ComponentChildren } from 'preact'
import styles from './query-builder.module.css'

/** The list has the focus at first, so that phones show no keyboard. Typing moves it to the filter. */
function focusFilter({ key, ctrlKey, metaKey, currentTarget }: KeyboardEvent): void {
  if (/^\S$/u.test(key) && !ctrlKey && !metaKey) (currentTarget as Element).querySelector('input')?.focus()
}

export const Picker = ({ children }: Readonly<{ children: ComponentChildren }>) => (
  <div class={styles.picker} onKeyDown={focusFilter}>
    {children}
  </div>
)

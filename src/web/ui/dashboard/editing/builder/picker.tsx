// The content of a popover with a list and, above it, a filter.
import type { ComponentChildren } from 'preact'
import styles from './query-builder.module.css'

/** The list has the focus at first, so that phones show no keyboard. Typing or pasting moves it to the filter. */
function focusFilter({ key, ctrlKey, metaKey, currentTarget }: KeyboardEvent): void {
  const entersText = ctrlKey || metaKey ? key === 'v' : /^\S$/u.test(key)
  if (entersText) (currentTarget as Element).querySelector('input')?.focus()
}

/** In the filter, the down arrow goes to the first match, and Enter chooses it. */
function leaveFilter(event: KeyboardEvent, filter: HTMLInputElement): void {
  const firstMatch = (event.currentTarget as Element).querySelector<HTMLElement>('[data-menu] > button')
  if (event.key === 'ArrowDown') firstMatch?.focus()
  else if (event.key === 'Enter' && filter.value.trim() !== '') firstMatch?.click()
  else return

  event.preventDefault()
}

function onKeyDown(event: KeyboardEvent): void {
  if (event.target instanceof HTMLInputElement) leaveFilter(event, event.target)
  else focusFilter(event)
}

export const Picker = ({ children }: Readonly<{ children: ComponentChildren }>) => (
  <div class={styles.picker} onKeyDown={onKeyDown}>
    {children}
  </div>
)

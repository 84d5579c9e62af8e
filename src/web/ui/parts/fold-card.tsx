// A card for a group of rows, such as a scrape pool or a rule group. Its content is rendered only while it is open.
import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { Button } from '../design/button.tsx'
import { Summary } from '../design/disclosure.tsx'
import { countText } from '../text.ts'
import styles from './fold-card.module.css'

type Props = Readonly<{
  title: string
  /** Beside the title, for example badges. */
  aside?: ComponentChildren
  /** At the right end of the header. */
  figures?: ComponentChildren
  /** Small buttons. They are outside of the summary, which must not contain controls. */
  actions?: ComponentChildren
  /**
   * Opens the card unless the user has closed it. A card never closes by itself, because the user may be reading it.
   */
  opens: boolean
  children: () => ComponentChildren
}>

export function FoldCard({ title, aside, figures, actions, opens, children }: Props) {
  /** Whether the user has opened or closed the card; null before that. */
  const [chosen, choose] = useState<boolean | null>(null)
  const hasOpened = useRef(false)
  hasOpened.current ||= opens
  const isOpen = chosen ?? hasOpened.current
  return (
    <div class={styles.card}>
      {actions && <span class={styles.actions}>{actions}</span>}
      <details open={isOpen} onToggle={({ currentTarget: { open } }) => open !== isOpen && choose(open)}>
        <Summary>
          <b class="name">{title}</b> {aside} <span class={styles.figures}>{figures}</span>
        </Summary>
        {isOpen && children()}
      </details>
    </div>
  )
}

/** A line of text or buttons below the rows of a card. */
export const CardNote = ({ children }: { children: ComponentChildren }) => <div class={styles.note}>{children}</div>

/** Returns the first items of a long list, and a button that shows `step` more. The button is null if none are left. */
export function useFirst<T>(all: readonly T[], first: number, step: number): [readonly T[], ComponentChildren] {
  const [count, setCount] = useState(first)
  const more = Math.min(step, all.length - count)
  return [
    all.slice(0, count),
    more > 0 ? (
      <Button isSmall onClick={() => setCount(count + step)}>
        Show {countText(more)} more
      </Button>
    ) : null,
  ]
}

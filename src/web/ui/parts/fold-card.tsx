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
  const [isOpenByUser, setOpenByUser] = useState<boolean | null>(null)
  const hasOpened = useRef(false)
  hasOpened.current ||= opens
  const isOpen = isOpenByUser ?? hasOpened.current
  return (
    <div class={styles.card}>
      {actions && <span class={styles.actions}>{actions}</span>}
      <details
        open={isOpen}
        onToggle={({ currentTarget: { open } }) => {
          // The event also fires when the rendering itself has opened the card
          if (open !== isOpen) setOpenByUser(open)
        }}
      >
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

/** Returns the first items of a long list, and a button that shows more. The button is null if none are left. */
export function useFirst<T>(
  items: readonly T[],
  initialCount: number,
  itemsPerClick: number,
): [readonly T[], ComponentChildren] {
  const [count, setCount] = useState(initialCount)
  const moreCount = Math.min(itemsPerClick, items.length - count)
  return [
    items.slice(0, count),
    moreCount > 0 ? (
      <Button isRepeatable isSmall onClick={() => setCount(count + itemsPerClick)}>
        Show {countText(moreCount)} more
      </Button>
    ) : null,
  ]
}

// A sheet is the editor's pane with settings: beside the dashboard, or below it on a phone. This file has its frame,
// and the groups and cards that structure its content.
import { X } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { DraftData } from '../../../../../protocols/http/dashboards/edits.ts'
import { Button } from '../../design/button.tsx'
import { Segments } from '../../design/choices.tsx'
import { Summary } from '../../design/disclosure.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import type { Draft } from './draft.ts'
import styles from './editing-sheet.module.css'

/** `draft` is the unsaved dashboard, which takes edits, and `data` is its current content. */
export type SheetProps = Readonly<{ draft: Draft; data: DraftData; close: () => void }>

type Props = Readonly<{ label: string; tabs: Readonly<Record<string, ComponentChildren>>; close: () => void }>

/** Takes the focus when it opens, and gives it back when it closes. */
export function Sheet({ label, tabs, close }: Props) {
  const names = Object.keys(tabs)
  const [tab, setTab] = useState(names[0]!)
  const element = useRef<HTMLElement>(null)
  useEffect(() => {
    const previouslyFocused = document.activeElement
    // A field of the sheet has taken the focus already
    if (previouslyFocused !== null && element.current?.contains(previouslyFocused) === true) return
    element.current?.focus()
    return () => {
      if (previouslyFocused instanceof HTMLElement) previouslyFocused.focus({ preventScroll: true })
    }
  }, [])

  return (
    <section ref={element} class={styles.sheet} aria-label={label} tabIndex={-1} data-sheet data-undimmed>
      <div class={styles.head}>
        {names.length === 1 ? (
          <h2>{tab}</h2>
        ) : (
          <Segments label="View" value={tab} choose={setTab} options={names.map((name) => [name, name])} />
        )}
        <Button kind="plain" icon={X} label="Close the settings" onClick={close} />
      </div>
      <div key={tab} class={styles.body}>
        <LoadBoundary>{tabs[tab]}</LoadBoundary>
      </div>
    </section>
  )
}

/** Whether each group is open, by its title. Shared by all sheets, so that the next panel has the same groups open. */
const isOpenByTitle = new Map<string, boolean>()

type GroupProps = Readonly<{
  title: string
  /** The group's current settings, in a few words. */
  summary?: string
  isOpenAtFirst?: boolean
  /** In a large window, the group lies below the dashboard, where it has more room. */
  isWide?: boolean
  children: ComponentChildren
}>

/** Settings that can be folded away. */
export function Group({ title, summary = '', isOpenAtFirst = false, isWide = false, children }: GroupProps) {
  const [isOpen, setOpen] = useState(isOpenByTitle.get(title) ?? isOpenAtFirst)
  const onToggled = (isNowOpen: boolean): void => {
    isOpenByTitle.set(title, isNowOpen)
    setOpen(isNowOpen)
  }
  return (
    <details
      class={styles.group}
      data-wide={isWide || undefined}
      open={isOpen}
      onToggle={(event) => onToggled(event.currentTarget.open)}
    >
      <Summary>
        <b>{title}</b> <span class={styles.summary}>{summary}</span>
      </Summary>
      {isOpen && children}
    </details>
  )
}

type CardProps = Readonly<{ title: string; removeLabel?: string; remove?: () => void; children: ComponentChildren }>

/** One of several things of a kind, such as a query or a variable. */
export const Card = ({ title, removeLabel, remove, children }: CardProps) => (
  <div class={styles.card} role="group" aria-label={title}>
    <div class={styles.cardTitle}>
      <b class="name">{title}</b>
      {remove && <Button kind="plain" isSmall icon={X} label={removeLabel} onClick={remove} />}
    </div>
    {children}
  </div>
)

/** The controls of one entry in a list, side by side. */
export const Entry = ({ children }: Readonly<{ children: ComponentChildren }>) => (
  <div class={styles.entry}>{children}</div>
)

/** The last row of a sheet. */
export const Actions = ({ children }: Readonly<{ children: ComponentChildren }>) => (
  <div class={styles.actions}>{children}</div>
)

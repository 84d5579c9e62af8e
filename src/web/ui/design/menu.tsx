// A button that opens a list of actions. The items are ordinary buttons and links, which the arrow keys reach as well.
import type { IconNode } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { Icon } from './icon.tsx'
import styles from './menu.module.css'
import { Dropdown, type DropdownProps } from './popover.tsx'

export function Menu({ children, ...dropdown }: DropdownProps) {
  return <Dropdown {...dropdown}>{(close) => <MenuItems>{children(close)}</MenuItems>}</Dropdown>
}

/** The list alone, for a popover that no button opens. It takes the focus. */
export function MenuItems({ children }: { children: ComponentChildren }) {
  const list = useRef<HTMLDivElement>(null)
  // The popover around the list is shown after this effect, and nothing hidden can take the focus
  useLayoutEffect(() => queueMicrotask(() => list.current?.focus({ preventScroll: true })), [])

  const moveFocus = (event: KeyboardEvent): void => {
    const items = [
      ...(event.currentTarget as HTMLElement).querySelectorAll<HTMLElement>('a, input, button:not(:disabled)'),
    ]
    const at = items.indexOf(document.activeElement as HTMLElement)
    // The arrows wrap around: -1 is the last item
    const next = { ArrowDown: (at + 1) % items.length, ArrowUp: Math.max(at, 0) - 1, Home: 0, End: -1 }[event.key]
    if (next === undefined) return
    event.preventDefault()
    items.at(next)?.focus()
  }
  return (
    <div ref={list} class={styles.items} tabIndex={-1} data-menu onKeyDown={moveFocus}>
      {children}
    </div>
  )
}

type ItemProps = Readonly<{
  icon?: IconNode | undefined
  /** Makes the item a link. */
  href?: string | undefined
  target?: string | undefined
  rel?: string | undefined
  download?: boolean | string
  onClick?: ((event: MouseEvent) => void) | undefined
  /** Whether the item is the present choice. */
  isChosen?: boolean
  isDanger?: boolean
  children: ComponentChildren
}>

export function MenuItem({ icon, href, isChosen = false, isDanger = false, children, onClick, ...link }: ItemProps) {
  const common = {
    class: styles.item,
    onClick,
    'aria-current': isChosen || undefined,
    'data-danger': isDanger || undefined,
  }
  const content = [icon && <Icon of={icon} />, children]
  return href === undefined ? (
    <button type="button" {...common} children={content} />
  ) : (
    <a href={href} {...link} {...common} children={content} />
  )
}

export const MenuRule = () => <hr class={styles.rule} />

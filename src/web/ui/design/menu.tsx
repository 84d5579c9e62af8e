// A button that opens a list of actions. The items are ordinary buttons and links, which the arrow keys reach as well.
import type { IconNode } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { ignoreSecondClick } from './button.tsx'
import { Icon } from './icon.tsx'
import styles from './menu.module.css'
import { Dropdown, type DropdownProps } from './popover.tsx'

export function Menu({ children, ...dropdown }: DropdownProps) {
  return <Dropdown {...dropdown}>{(close) => <MenuItems>{children(close)}</MenuItems>}</Dropdown>
}

/** The list alone, for a popover that no button opens. It takes the focus. */
export function MenuItems({ children }: { children: ComponentChildren }) {
  const list = useRef<HTMLDivElement>(null)
  // Waits for a microtask, because the popover around the list is still hidden now, and so cannot take the focus
  useLayoutEffect(() => queueMicrotask(() => list.current?.focus({ preventScroll: true })), [])

  const moveFocus = (event: KeyboardEvent): void => {
    const items = [
      ...(event.currentTarget as HTMLElement).querySelectorAll<HTMLElement>('a, input, button:not(:disabled)'),
    ]
    /** -1 while the list itself has the focus. */
    const focused = items.indexOf(document.activeElement as HTMLElement)
    const last = items.length - 1

    // The arrows wrap around
    const indexByKey: Readonly<Record<string, number>> = {
      ArrowDown: focused < last ? focused + 1 : 0,
      ArrowUp: focused > 0 ? focused - 1 : last,
      Home: 0,
      End: last,
    }
    const next = indexByKey[event.key]
    if (next === undefined) return
    event.preventDefault()
    items[next]?.focus()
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
    onClickCapture: ignoreSecondClick,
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

// A layer beside an element, above the rest of the page: the base of menus, lists of values and the time picker.
import type { ComponentChildren, RefObject } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Button, type ButtonStyle } from './button.tsx'
import { classes } from './classes.ts'
import styles from './popover.module.css'

type Props = Readonly<{
  /** The element beside which the popover stands. A click on this element does not close the popover. */
  anchor: RefObject<HTMLElement | null>
  label: string
  /** Called on Escape, and when the pointer or the focus goes elsewhere. It must end the rendering of the popover. */
  close: () => void
  /** The edge that lines up with the same edge of the anchor. */
  align?: 'start' | 'end' | undefined
  class?: string | undefined
  children: ComponentChildren
}>

export function Popover({ anchor, label, close, align = 'start', class: extraClass, children }: Props) {
  const layer = useRef<HTMLDivElement>(null)
  const latestClose = useRef(close)
  latestClose.current = close

  useLayoutEffect(() => {
    const element = layer.current!
    const anchorElement = anchor.current!
    const untilClosed = new AbortController()
    element.showPopover()

    // The positioning library is loaded on demand, to keep a page's first load small. If that fails, the popover stays
    // in the middle of the window
    void import('./placement.ts')
      .then(({ keepBeside }) => keepBeside(element, anchorElement, align, untilClosed.signal))
      .catch(() => {})
      .finally(() => {
        element.style.opacity = '1'
      })

    /** Closes the popover after a click or focus outside of it and its anchor. */
    const closeIfOutside = (event: Event): void => {
      if (!event.composedPath().some((node) => node === element || node === anchorElement)) latestClose.current()
    }
    const closeOnEscape = (event: KeyboardEvent): void => {
      // An open popover inside this one is closed first
      if (event.key !== 'Escape' || element.querySelector(':popover-open') !== null) return
      // The key must not also close a dialog or an editor below
      event.preventDefault()
      event.stopPropagation()
      latestClose.current()
    }

    const { signal } = untilClosed
    for (const kind of ['pointerdown', 'focusin']) addEventListener(kind, closeIfOutside, { signal })
    addEventListener('keydown', closeOnEscape, { signal, capture: true })
    return () => {
      untilClosed.abort()
      if (element.contains(document.activeElement)) anchorElement.focus({ preventScroll: true })
    }
  }, [])

  return (
    // With a tab index, a click on its background leaves the focus inside
    <div
      ref={layer}
      popover="manual"
      tabIndex={-1}
      role="group"
      aria-label={label}
      class={classes(styles.popover, extraClass)}
    >
      {children}
    </div>
  )
}

export type DropdownProps = Readonly<{
  /** The name of the popover, and of a button without text. */
  label: string
  /** The content of the button. */
  text?: ComponentChildren
  button?: ButtonStyle & Readonly<{ class?: string | undefined; title?: string; 'aria-label'?: string }>
  align?: 'start' | 'end'
  class?: string | undefined
  onClose?: () => void
  children: (close: () => void) => ComponentChildren
}>

/** A button that opens a popover. */
export function Dropdown({ label, text, button, align, class: extraClass, onClose, children }: DropdownProps) {
  const anchor = useRef<HTMLElement | null>(null)
  const [isOpen, setOpen] = useState(false)
  const close = (): void => {
    setOpen(false)
    onClose?.()
  }
  const toggle = (event: MouseEvent): void => {
    anchor.current = event.currentTarget as HTMLElement
    if (isOpen) close()
    else setOpen(true)
  }
  return (
    <>
      <Button
        label={text === undefined ? label : undefined}
        {...button}
        aria-expanded={isOpen}
        onClick={toggle}
        children={text}
      />
      {isOpen && (
        <Popover anchor={anchor} label={label} close={close} align={align} class={extraClass}>
          {children(close)}
        </Popover>
      )}
    </>
  )
}

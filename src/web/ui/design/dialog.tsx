// A modal dialog. It is open as long as it is rendered.
import { X } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { Button } from './button.tsx'
import { classes } from './classes.ts'
import styles from './dialog.module.css'

type Props = Readonly<{
  title: string
  /** Called on Escape and by the button in the corner. It must end the rendering of the dialog. */
  close: () => void
  /**
   * Omits the heading and the close button. A click outside of such a dialog closes it, so it must hold no input that
   * could be lost.
   */
  isBare?: boolean
  class?: string | undefined
  children: ComponentChildren
}>

export function Dialog({ title, close, isBare = false, class: extraClass, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const element = dialog.current!
    const opener = document.activeElement
    element.showModal()
    return () => {
      // The dialog is closed first, because nothing outside of an open dialog can take the focus
      element.close()
      if (opener instanceof HTMLElement) opener.focus()
    }
  }, [])
  return (
    <dialog
      ref={dialog}
      class={classes(styles.dialog, extraClass)}
      aria-label={title}
      onClose={(event) => event.currentTarget.isConnected && close()}
      onClick={(event) => isBare && event.target === dialog.current && close()}
    >
      {!isBare && <h2 class={styles.title}>{title}</h2>}
      {children}
      {/* The first control gets the focus, so this button comes last */}
      {!isBare && <Button kind="plain" class={styles.close} icon={X} label="Close" onClick={close} />}
    </dialog>
  )
}

/** The last row of a dialog. The main action comes last. */
export const DialogActions = ({ children }: { children: ComponentChildren }) => (
  <div class={styles.actions}>{children}</div>
)

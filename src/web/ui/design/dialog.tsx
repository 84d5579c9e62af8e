// A modal dialog. It is open as long as it is rendered. If the user has typed into a form in it, it asks before it is
// closed or left, and then resets that form.
import { X } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { askAboutUnsaved, useUnsaved } from '../navigation/unsaved.ts'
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

type Field = HTMLInputElement | HTMLTextAreaElement

/** Tracks the fields of forms into which the user types. `changedFields` are those that are shown and now differ. */
function useTyping() {
  const firstValues = useRef(new Map<Field, string>()).current
  return {
    onBeforeInput({ target }: Event): void {
      const isField = target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement
      if (isField && target.form !== null && !firstValues.has(target)) firstValues.set(target, target.value)
    },
    changedFields: (): Field[] =>
      [...firstValues].filter(([field, first]) => field.isConnected && field.value !== first).map(([field]) => field),
  }
}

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

  const { onBeforeInput, changedFields } = useTyping()
  useUnsaved({ isUnsaved: () => changedFields().length > 0 })
  const requestClose = (): void => {
    const [field] = changedFields()
    if (field === undefined) return close()

    // The browser has closed it without a key, as for a phone's back gesture
    if (!dialog.current!.open) dialog.current!.showModal()
    askAboutUnsaved('Discard', () => {
      field.form?.reset()
      close()
    })
  }
  // Browsers let a page cancel only some of their own reactions to Escape, and may close several dialogs at once
  const closeOnEscape = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape' || event.isComposing || event.defaultPrevented) return
    event.preventDefault()
    event.stopPropagation()
    requestClose()
  }

  return (
    <dialog
      ref={dialog}
      class={classes(styles.dialog, extraClass)}
      aria-label={title}
      onBeforeInput={onBeforeInput}
      onKeyDown={closeOnEscape}
      onClose={(event) => event.currentTarget.isConnected && requestClose()}
      onClick={(event) => isBare && event.target === dialog.current && event.detail < 2 && close()}
    >
      {!isBare && <h2 class={styles.title}>{title}</h2>}
      {children}
      {/* The first control gets the focus, so this button comes last */}
      {!isBare && <Button kind="plain" class={styles.close} icon={X} label="Close" onClick={requestClose} />}
    </dialog>
  )
}

/** The last row of a dialog. The main action comes last. */
export const DialogActions = ({ children }: { children: ComponentChildren }) => (
  <div class={styles.actions}>{children}</div>
)

// The frame of the dialogs that create dashboards and panels.
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { Button } from '../../design/button.tsx'
import { Dialog, DialogActions } from '../../design/dialog.tsx'
import { Problem } from '../../design/notice.tsx'
import styles from './editing-fields.module.css'
import { messageOf } from './requests.ts'

type DialogProps = Readonly<{
  title: string
  /** The text of the button that runs `act`. */
  action: string
  act: () => Promise<void>
  close: () => void
  /** Drops the input, after the action has succeeded or the user has closed the dialog. */
  discard?: () => void
  /** Whether the form only reports a success, so that there is nothing to cancel. */
  isDone?: boolean
  children: ComponentChildren
}>

/** A modal form. It stays open and shows the reason if its action fails. */
export function FormDialog({ title, action, act, close, discard, isDone = false, children }: DialogProps) {
  const [problem, setProblem] = useState('')
  const [isRunning, setRunning] = useState(false)

  const submit = (event: Event): void => {
    // The dialog may be inside the form of a query
    event.stopPropagation()
    event.preventDefault()
    if (isRunning) return

    setRunning(true)
    act()
      .then(
        () => {
          setProblem('')
          discard?.()
        },
        (thrown: unknown) => setProblem(messageOf(thrown)),
      )
      .finally(() => setRunning(false))
  }

  const discardAndClose = (): void => {
    discard?.()
    close()
  }

  return (
    <Dialog title={title} class={styles.dialog} close={discardAndClose}>
      <form class="form" onSubmit={submit}>
        {children}
        <Problem text={problem} />
        <DialogActions>
          <Button onClick={discardAndClose}>{isDone ? 'Stay here' : 'Cancel'}</Button>
          <Button type="submit" kind="primary" aria-disabled={isRunning}>
            {action}
          </Button>
        </DialogActions>
      </form>
    </Dialog>
  )
}

export function TitleInput({
  label,
  value,
  set,
}: Readonly<{ label: string; value: string; set: (text: string) => void }>) {
  return (
    <label>
      {label}
      <input
        required
        pattern=".*\S.*"
        value={value}
        onFocus={(event) => event.currentTarget.select()}
        onInput={(event) => set(event.currentTarget.value)}
      />
    </label>
  )
}

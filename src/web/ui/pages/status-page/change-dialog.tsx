// A dialog with a form that sends a change. It stays open and shows the error if the server refuses.
import type { ComponentChildren } from 'preact'
import { Button } from '../../design/button.tsx'
import { Dialog, DialogActions } from '../../design/dialog.tsx'
import { Problem } from '../../design/notice.tsx'
import { useChange } from '../rules/use-change.ts'

type Props = Readonly<{
  title: string
  /** The label of the button that sends the form. */
  action: string
  isDanger?: boolean
  send: () => Promise<unknown>
  /** Called after each attempt, because even a failed one may have changed something. */
  changed: () => void
  close: () => void
  children: ComponentChildren
}>

export function ChangeDialog({ title, action, isDanger = false, send, changed, close, children }: Props) {
  const { isBusy, problem, run } = useChange()
  const submit = (event: Event): void => {
    event.preventDefault()
    if (!isBusy) run(() => send().finally(changed).then(close))
  }
  return (
    <Dialog title={title} close={close}>
      <form class="form" onSubmit={submit}>
        {children}
        <Problem text={problem} />
        <DialogActions>
          <Button onClick={close}>Cancel</Button>
          <Button type="submit" kind={isDanger ? 'danger' : 'primary'} aria-busy={isBusy}>
            {action}
          </Button>
        </DialogActions>
      </form>
    </Dialog>
  )
}

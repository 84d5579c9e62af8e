// A confirmation dialog for actions that cannot be undone.
import type { ComponentChildren } from 'preact'
import { Button } from '../design/button.tsx'
import { Dialog, DialogActions } from '../design/dialog.tsx'

type Props = Readonly<{
  children: ComponentChildren
  /** The label of the confirming button, and the title of the dialog. */
  action: string
  /** The label of the other button. */
  cancel?: string
  act: () => void
  close: () => void
}>

export function Sure({ children, action, cancel = 'Cancel', act, close }: Props) {
  const confirm = (): void => {
    act()
    close()
  }
  return (
    <Dialog title={action} close={close}>
      <p class="name">{children}</p>
      <DialogActions>
        {/* The first button gets the focus */}
        <Button onClick={close}>{cancel}</Button>
        <Button kind="danger" onClick={confirm}>
          {action}
        </Button>
      </DialogActions>
    </Dialog>
  )
}

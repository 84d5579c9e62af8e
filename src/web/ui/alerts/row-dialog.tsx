// A dialog that a row of a list has opened. A refresh may move the row, which would end the modal state of a dialog
// inside it.
import { createPortal, type ComponentProps } from 'preact'
import { Dialog } from '../design/dialog.tsx'

export const RowDialog = (props: ComponentProps<typeof Dialog>) =>
  createPortal(<Dialog {...props} />, document.querySelector('main')!)

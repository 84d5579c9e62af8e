// A dialog that a row of a list opens. It is rendered outside of the row, because a refresh may move the row in the
// DOM, and a `dialog` element that is moved stops being modal.
import { createPortal, type ComponentProps } from 'preact'
import { Dialog } from '../design/dialog.tsx'

export const RowDialog = (props: ComponentProps<typeof Dialog>) =>
  createPortal(<Dialog {...props} />, document.querySelector('main')!)

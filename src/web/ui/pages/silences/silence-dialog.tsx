// A dialog with the form for a silence, filled in for an alert or a machine on the page below.
//
// The form can also create a schedule, which is a silence that repeats.
import { useState } from 'preact/hooks'
import { isScheduleId } from '../../../../../protocols/http/schedules.ts'
import { matchersText, type Matcher } from '../../alerts/matchers.ts'
import { Button } from '../../design/button.tsx'
import { Dialog, DialogActions } from '../../design/dialog.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import { messageOf } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { SilenceForm } from './silence-form.tsx'

export function SilenceDialog({ matchers, close }: { matchers: readonly Matcher[]; close: () => void }) {
  /** The id of the silence or schedule that the form has created; null until then. */
  const [createdId, setCreatedId] = useState<string | null>(null)
  const [problem, setProblem] = useState('')
  const filter = matchersText(matchers)
  const undo = (): void => {
    sendChange('DELETE', alertmanagerPath(`api/v2/silence/${createdId}`)).then(close, (thrown: unknown) =>
      setProblem(messageOf(thrown)),
    )
  }
  /** The form reports the id '' if the user has cancelled it. */
  const onFormDone = (id: string): void => (id === '' ? close() : setCreatedId(id))

  return (
    <Dialog title="New silence" close={close}>
      <Problem text={problem} />
      <div role="status">
        {createdId !== null && (
          <Notice kind="good">The {isScheduleId(createdId) ? 'schedule' : 'silence'} is set.</Notice>
        )}
      </div>
      {createdId === null ? (
        <SilenceForm edited={null} filter={filter} comment="" done={onFormDone} />
      ) : (
        <DialogActions>
          <Button onClick={undo}>Undo</Button>
          <Button kind="primary" onClick={close}>
            Done
          </Button>
        </DialogActions>
      )}
    </Dialog>
  )
}

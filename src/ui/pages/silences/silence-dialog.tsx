// A dialog with the form for a silence, filled in for the alert on the page below.
import { useEffect, useRef, useState } from 'preact/hooks'
import { messageOf } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import { equalMatchers, matchersText } from '../../alerts/matchers.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import type { LabelSet } from '../../text.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { SilenceForm } from './silence-form.tsx'

export function SilenceDialog({ labels, close }: { labels: LabelSet; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const [made, setMade] = useState('')
  const [problem, setProblem] = useState('')
  useEffect(() => dialog.current?.showModal(), [])
  const filter = matchersText(equalMatchers(labels))
  const undo = (): void => {
    sendChange('DELETE', alertmanagerPath(`api/v2/silence/${made}`)).then(close, (thrown: unknown) => setProblem(messageOf(thrown)))
  }
  return (
    <dialog ref={dialog} aria-label="Silence" onClose={close}>
      <Problem text={problem} />
      {made !== '' ? (
        <p role="status">
          The silence is set. <Button onClick={undo}>Undo</Button>{' '}
          <Button kind="primary" onClick={close}>
            Close
          </Button>
        </p>
      ) : (
        <SilenceForm edited={null} filter={filter} comment="" done={(id) => (id === '' ? close() : setMade(id))} />
      )}
    </dialog>
  )
}

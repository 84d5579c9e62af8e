// A dialog with the form for a silence, filled in for the alert on the page below.
import { useEffect, useRef, useState } from 'preact/hooks'
import { sendChange, messageOf } from '../../server/api.ts'
import { useLater } from '../../navigation/later.ts'
import { equalMatchers, matchersText } from '../../alerts/matchers.ts'
import { Button, Problem } from '../../parts/elements.tsx'
import type { LabelSet } from '../../text.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'

export function SilenceDialog({ labels, close }: { labels: LabelSet; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  const Form = useLater(true, async () => (await import('./silence-form.tsx')).SilenceForm)
  const [made, setMade] = useState('')
  const [problem, setProblem] = useState('')
  useEffect(() => dialog.current?.showModal(), [])
  const filter = matchersText(equalMatchers(labels))
  const undo = (): void => {
    sendChange('DELETE', alertmanagerPath(`api/v2/silence/${made}`)).then(close, (thrown: unknown) => setProblem(messageOf(thrown)))
  }
  return (
    <dialog ref={dialog} aria-label="Silence" onClose={close}>
      <Problem text={problem} waits={Form === null} />
      {made !== '' ? (
        <p role="status">
          The silence is set. <Button onClick={undo}>Undo</Button>{' '}
          <Button class="main" onClick={close}>
            Close
          </Button>
        </p>
      ) : (
        Form !== null && <Form edited={null} filter={filter} comment="" done={(id) => (id === '' ? close() : setMade(id))} />
      )}
    </dialog>
  )
}

// The dialog in which a user acknowledges an alert, with a name and a note. This stops its repeated notifications.
import { useState } from 'preact/hooks'
import {
  acknowledgementLimits,
  acknowledgementPath,
  type AcknowledgementRequest,
  type AcknowledgementResponse,
} from '../../../../protocols/http/acknowledgements.ts'
import type { SentAlert } from '../alerts/alerts-of-alertmanager.ts'
import { ownName, rememberOwnName } from '../browser/own-name.ts'
import { messageOf } from '../server/api.ts'
import { caller } from '../server/caller.ts'
import { sendChange } from '../server/changes.ts'
import { alertmanagerPath } from '../server/where-alertmanagers-are.ts'
import { Button } from '../design/button.tsx'
import { Labels } from '../design/labels.tsx'
import { Problem } from '../design/notice.tsx'
import { Dialog, DialogActions } from '../design/dialog.tsx'
import { useForm } from '../browser/drafts.ts'

type Props = Readonly<{
  alert: Pick<SentAlert, 'fingerprint' | 'labels' | 'startsAt'>
  changed: () => void
  close: () => void
}>

export function AcknowledgeDialog({ alert, changed, close }: Props) {
  // `caller` is the signed-in user, whose name is fixed. It is null if the server has no sign-in
  const [name, setName] = useState(ownName)
  const [{ note }, change, discard] = useForm(`acknowledge ${alert.fingerprint} ${alert.startsAt}`, { note: '' })
  const [problem, setProblem] = useState('')
  const [isSending, setSending] = useState(false)
  const discardAndClose = (): void => {
    discard()
    close()
  }

  const send = async (): Promise<void> => {
    setSending(true)
    try {
      rememberOwnName(name)
      const request: AcknowledgementRequest = { name, note, alertStartsAt: alert.startsAt }
      const stored = await sendChange<AcknowledgementResponse>(
        'POST',
        alertmanagerPath(acknowledgementPath(alert.fingerprint)),
        request,
      )
      changed()
      // The server keeps the first acknowledgement, which this page may not have shown yet
      if (stored.name === name.trim() && stored.note === note.trim()) return discardAndClose()
      setProblem(`${stored.name} has already acknowledged this alert, so your acknowledgement was not saved.`)
    } catch (thrown) {
      setProblem(messageOf(thrown))
      setSending(false)
    }
  }
  return (
    <Dialog title={`Acknowledge ${alert.labels['alertname'] ?? ''}`} close={discardAndClose}>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault()
          void send()
        }}
      >
        <p>
          <Labels labels={alert.labels} without={['alertname']} />
        </p>
        <p class="hint">Repeats stop until the alert is resolved, for a day at most. Its resolution is still sent.</p>
        <label>
          Your name
          <input
            required
            pattern=".*\S.*"
            value={name}
            maxLength={acknowledgementLimits.nameLengthMax}
            readOnly={caller !== null}
            autocomplete="username"
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </label>
        <label>
          Note (optional)
          <input
            value={note}
            maxLength={acknowledgementLimits.noteLengthMax}
            onInput={(event) => change({ note: event.currentTarget.value })}
          />
        </label>
        <Problem text={problem} />
        <DialogActions>
          <Button onClick={discardAndClose}>Cancel</Button>
          {/* If the name is known, a phone need not open its keyboard */}
          <Button type="submit" kind="primary" autofocus={name !== ''} disabled={isSending}>
            Acknowledge
          </Button>
        </DialogActions>
      </form>
    </Dialog>
  )
}

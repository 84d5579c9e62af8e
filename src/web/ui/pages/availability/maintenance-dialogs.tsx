// The dialogs that mark an outage as maintenance, and take a mark back. Both record who did it, and why.
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Outage, ReportedTarget } from '../../../../../protocols/http/availability/reports.ts'
import {
  maintenanceLimits,
  maintenancePath,
  unmarkPath,
  type ListedMaintenance,
  type MarkRequest,
  type UnmarkRequest,
} from '../../../../../protocols/http/availability/maintenance.ts'
import { ownName, rememberOwnName } from '../../browser/own-name.ts'
import { Button } from '../../design/button.tsx'
import { Dialog, DialogActions } from '../../design/dialog.tsx'
import { Problem } from '../../design/notice.tsx'
import { exactClock } from '../../incidents/incident-text.ts'
import { messageOf } from '../../server/api.ts'
import { caller } from '../../server/caller.ts'
import { sendChange } from '../../server/changes.ts'
import { timeText } from '../../text.ts'

type Callbacks = Readonly<{ changed: () => void; close: () => void }>

const spanText = ({ startMs, endMs }: Readonly<{ startMs: number; endMs: number }>): string =>
  `from ${timeText(startMs)} to ${exactClock(endMs, startMs)}`

export function MarkDialog({
  target,
  outage,
  ...callbacks
}: Callbacks & Readonly<{ target: ReportedTarget; outage: Outage }>) {
  // The mark must outlast a change of these two settings
  const { team: _team, machine: _machine, ...labels } = target.labels
  const send = (signature: UnmarkRequest) => {
    const request: MarkRequest = { labels, startMs: outage.startMs, endMs: outage.endMs, ...signature }
    return sendChange('POST', maintenancePath.slice(1), request)
  }
  return (
    <SignedDialog title="Mark as maintenance" action="Mark" send={send} {...callbacks}>
      The downtime of <b>{target.name}</b> {spanText(outage)} is then shown as maintenance, and no longer lowers its
      availability. No alert is muted.
    </SignedDialog>
  )
}

export function UnmarkDialog({ window, ...callbacks }: Callbacks & Readonly<{ window: ListedMaintenance }>) {
  const send = (signature: UnmarkRequest) => sendChange('POST', unmarkPath(window.id).slice(1), signature)
  return (
    <SignedDialog title="Unmark maintenance" action="Unmark" send={send} {...callbacks}>
      All downtime of <code>{window.matchers}</code> {spanText(window)} then counts as down again.
    </SignedDialog>
  )
}

type Props = Callbacks &
  Readonly<{
    title: string
    action: string
    send: (signature: UnmarkRequest) => Promise<unknown>
    /** What the action does. */
    children: ComponentChildren
  }>

function SignedDialog({ title, action, send, changed, close, children }: Props) {
  const [author, setAuthor] = useState(ownName)
  const [reason, setReason] = useState('')
  const [problem, setProblem] = useState('')
  const [isSending, setSending] = useState(false)

  const submit = async (): Promise<void> => {
    setSending(true)
    try {
      await send({ author, reason })
      rememberOwnName(author)
      changed()
      close()
    } catch (thrown) {
      setProblem(messageOf(thrown))
      setSending(false)
    }
  }
  return (
    <Dialog title={title} close={close}>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault()
          void submit()
        }}
      >
        <p class="name">{children}</p>
        <label>
          Reason
          <input
            required
            pattern=".*\S.*"
            value={reason}
            maxLength={maintenanceLimits.reasonLengthMax}
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        </label>
        <label>
          Your name
          <input
            required
            pattern=".*\S.*"
            value={author}
            maxLength={maintenanceLimits.authorLengthMax}
            readOnly={caller !== null}
            autocomplete="username"
            onInput={(event) => setAuthor(event.currentTarget.value)}
          />
        </label>
        <Problem text={problem} />
        <DialogActions>
          <Button onClick={close}>Cancel</Button>
          <Button type="submit" kind="primary" disabled={isSending}>
            {action}
          </Button>
        </DialogActions>
      </form>
    </Dialog>
  )
}

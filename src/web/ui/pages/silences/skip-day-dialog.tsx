// The dialog that skips the windows of a schedule on a day that the list does not show yet.
import { useState } from 'preact/hooks'
import { scheduleSkipPath, type ScheduleResponse, type SkipRequest } from '../../../../../protocols/http/schedules.ts'
import { sendChange } from '../../server/changes.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { ChangeDialog } from '../status-page/change-dialog.tsx'
import { cronText } from './recurrence.ts'

type Props = Readonly<{ schedule: ScheduleResponse; changed: () => void; close: () => void }>

export function SkipDayDialog({ schedule: { id, comment, cron, timezone, lastDay }, changed, close }: Props) {
  const [day, setDay] = useState('')
  const send = () => sendChange('POST', alertmanagerPath(scheduleSkipPath(id)), { startsAt: day } satisfies SkipRequest)
  return (
    <ChangeDialog title="Skip a later day" action="Skip day" send={send} changed={changed} close={close}>
      <p class="name">
        “{comment}” ({cronText(cron) ?? <code>{cron}</code>}, {timezone}) will not mute in the windows that start on
        this day. This cannot be undone.
      </p>
      <label>
        Day
        <input type="date" required max={lastDay} value={day} onInput={(event) => setDay(event.currentTarget.value)} />
      </label>
    </ChangeDialog>
  )
}

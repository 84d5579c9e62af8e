// The outages of one target in the period, each of which can be marked as maintenance.
import { useState } from 'preact/hooks'
import {
  outagesPath,
  type Outage,
  type OutageList,
  type TargetAvailability,
} from '../../../../../protocols/http/availability/reports.ts'
import {
  maintenancePath,
  type ListedMaintenance,
  type MaintenanceList,
} from '../../../../../protocols/http/availability/maintenance.ts'
import { Button } from '../../design/button.tsx'
import { State } from '../../design/state.tsx'
import { exactClock, incidentLink, inSeconds, lengthText } from '../../incidents/incident-text.ts'
import { SwitchedOff } from '../../parts/switched-off.tsx'
import { maySilence, useFlags } from '../../server/flags.ts'
import { useApi } from '../../server/load.ts'
import { countText, timeText } from '../../text.ts'
import { ShowMore } from '../overview/trends.tsx'
import { MarkDialog, UnmarkDialog } from './maintenance-dialogs.tsx'
import styles from './outages.module.css'
import type { Period } from './period.tsx'

const initialRowCount = 10

type Props = Readonly<{ target: TargetAvailability; period: Period; changed: () => void }>

export function Outages({ target, period, changed }: Props) {
  const loaded = useApi<OutageList>(outagesPath.slice(1), {
    parameters: { ...period, target: target.id },
    everyMs: 60_000,
  })
  const list = loaded.answer?.data
  const maintenance = useApi<MaintenanceList>(maintenancePath.slice(1), {
    liveParameters: list === undefined ? {} : inSeconds(list.period),
    everyMs: 60_000,
    isEnabled: list?.outages.some(({ maintenanceId }) => maintenanceId !== null) === true,
  })
  const mayMark = maySilence(useFlags())
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  /** What the dialog is open for. It stays open when the list changes. */
  const [editing, setEditing] = useState<Readonly<{ outage: Outage; window?: ListedMaintenance | undefined }> | null>(
    null,
  )
  if (list === undefined) return null

  const { outages, total } = list
  if (total === 0) return <p class="hint small">No outages in this period.</p>

  const dialog = {
    close: () => setEditing(null),
    changed: () => {
      loaded.again()
      maintenance.again()
      changed()
    },
  }
  return (
    <>
      <ul class={styles.outages} aria-label={`Outages of ${target.name}`}>
        {outages.slice(0, rowsMax).map((outage) => {
          const window = maintenance.answer?.data.windows.find(({ id }) => id === outage.maintenanceId)
          const isMarked = outage.maintenanceId !== null
          return (
            <li key={outage.startMs}>
              <OutageFacts outage={outage} window={window} />
              {mayMark && (
                <Button
                  class="unprinted"
                  isSmall
                  // Not `disabled`, so that it can take the focus back from the dialog
                  aria-disabled={isMarked && window === undefined}
                  onClick={() => (!isMarked || window !== undefined) && setEditing({ outage, window })}
                >
                  {isMarked ? 'Unmark' : 'Mark as maintenance'}
                </Button>
              )}
            </li>
          )
        })}
      </ul>
      <ShowMore count={outages.length - rowsMax} show={() => setRowsMax(Infinity)} />
      {total > outages.length && (
        <p class="hint small">
          Only the newest {countText(outages.length)} of {countText(total)} outages are listed. Choose a shorter period
          for the others.
        </p>
      )}
      <div class="unprinted">{!mayMark && <SwitchedOff feature="Marking maintenance" />}</div>
      {editing !== null &&
        (editing.window === undefined ? (
          <MarkDialog target={target} outage={editing.outage} {...dialog} />
        ) : (
          <UnmarkDialog window={editing.window} {...dialog} />
        ))}
    </>
  )
}

function OutageFacts({ outage, window }: Readonly<{ outage: Outage; window: ListedMaintenance | undefined }>) {
  const { startMs, endMs, isOngoing, causes, incidentId, maintenanceId } = outage
  return (
    <>
      <span class={styles.time}>
        {timeText(startMs)} – {isOngoing ? 'now' : exactClock(endMs, startMs)}
      </span>
      <span class={styles.length}>
        <State of={maintenanceId === null ? 'bad' : 'off'}>{lengthText(endMs - startMs)}</State>
      </span>
      <span class={styles.cause}>
        {causes.join(', ') || <span class="quiet">No cause recorded</span>}
        {maintenanceId !== null && (
          <small>Maintenance{window?.author ? ` by ${window.author}: ${window.reason}` : ''}</small>
        )}
      </span>
      {incidentId !== null && <a href={incidentLink(incidentId)}>Incident</a>}
    </>
  )
}

// The buttons at the top of the pages of an alert and of an incident.
import { BellOff } from 'lucide'
import { DashboardButton, RunbookButton, SilenceButton } from '../../alerts/alert-buttons.tsx'
import type { SentAlert } from '../../alerts/alerts-of-alertmanager.ts'
import { LinkButton } from '../../design/button.tsx'
import { AcknowledgeButton } from '../../parts/acknowledge-button.tsx'
import { may } from '../../server/caller.ts'
import { setsSilences, useFlags } from '../../server/flags.ts'
import { silenceLink, useAlertmanagers } from '../../server/where-alertmanagers-are.ts'
import type { LabelSet } from '../../text.ts'
import { NoteButton } from '../status-page/note-button.tsx'
import styles from './alert-details.module.css'

type Props = Readonly<{
  labels: LabelSet
  annotations: LabelSet
  /** The alert in the embedded Alertmanager, while it fires. */
  sent: SentAlert | undefined
  isAcknowledged: (alert: SentAlert) => boolean
  /** Called after the user may have silenced or acknowledged the alert. */
  changed: () => void
}>

export function AlertActions({ labels, annotations, sent, isAcknowledged, changed }: Props) {
  const [alertmanager] = useAlertmanagers() ?? []
  // Whether this page can create the silence in the embedded Alertmanager. Otherwise it links to the first Alertmanager
  const canSilenceHere = setsSilences(useFlags())
  return (
    <div class={styles.actions}>
      {sent !== undefined && (
        <AcknowledgeButton alert={sent} isAcknowledged={isAcknowledged(sent)} kind="primary" changed={changed} />
      )}
      {canSilenceHere && <SilenceButton labels={labels} changed={changed} />}
      {!canSilenceHere && may('silence') && alertmanager !== undefined && (
        <LinkButton icon={BellOff} href={silenceLink(alertmanager, labels)} rel="noopener noreferrer">
          Silence
        </LinkButton>
      )}
      <NoteButton labels={labels} />
      <RunbookButton annotations={annotations} />
      <DashboardButton annotations={annotations} />
    </div>
  )
}

// The button that acknowledges a firing alert, or withdraws its acknowledgement. Users who may not set silences do not
// see it.
import { Undo2, UserCheck } from 'lucide'
import { useState } from 'preact/hooks'
import { acknowledgementPath } from '../../../../protocols/http/acknowledgements.ts'
import type { SentAlert } from '../alerts/alerts-of-alertmanager.ts'
import { serves } from '../navigation/address.ts'
import { messageOf } from '../server/api.ts'
import { may } from '../server/caller.ts'
import { sendChange } from '../server/changes.ts'
import { setsSilences, useFlags } from '../server/flags.ts'
import { alertmanagerPath } from '../server/where-alertmanagers-are.ts'
import { Button, type ButtonStyle } from '../design/button.tsx'
import { Problem } from '../design/notice.tsx'
import { openDialog } from '../design/open-dialogs.tsx'

type Props = Pick<ButtonStyle, 'kind' | 'isSmall'> &
  Readonly<{
    /** The Alertmanager's version of the alert, whose labels include the external labels. */
    alert: Pick<SentAlert, 'fingerprint' | 'labels' | 'startsAt'>
    isAcknowledged: boolean
    /** Called after a change, so that the page loads its data again. */
    changed: () => void
  }>

export function AcknowledgeButton({ alert, isAcknowledged, kind, isSmall, changed }: Props) {
  const flags = useFlags()
  const [problem, setProblem] = useState('')

  // The page comes from an Alertmanager itself, or from a server that may have one inside
  const maySilence = serves === 'alertmanager' ? may('silence') : setsSilences(flags)
  if (!maySilence) return null

  // The dialog keeps the incident for which it was opened, even if the alert fires again meanwhile
  const acknowledge = (): void =>
    openDialog('acknowledge', async () => {
      const { AcknowledgeDialog } = await import('./acknowledge-dialog.tsx')
      return (close) => <AcknowledgeDialog alert={alert} changed={changed} close={close} />
    })
  const withdraw = (): void => {
    setProblem('')
    sendChange('DELETE', alertmanagerPath(acknowledgementPath(alert.fingerprint))).then(changed, (thrown: unknown) =>
      setProblem(messageOf(thrown)),
    )
  }
  return (
    <>
      {isAcknowledged ? (
        <Button
          icon={Undo2}
          isSmall={isSmall}
          title="Ends the acknowledgement, so that repeats resume"
          onClick={withdraw}
        >
          Withdraw
        </Button>
      ) : (
        <Button kind={kind} icon={UserCheck} isSmall={isSmall} onClick={acknowledge}>
          Acknowledge
        </Button>
      )}
      <Problem text={problem} />
    </>
  )
}

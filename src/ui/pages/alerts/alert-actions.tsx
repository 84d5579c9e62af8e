// The buttons at the top of the pages of an alert and of an incident.
import { useState } from 'preact/hooks'
import { useLater } from '../../navigation/later.ts'
import { Button } from '../../design/button.tsx'
import { WebLink } from '../../design/web-link.tsx'
import { may } from '../../server/caller.ts'
import { setsSilences, useFlags } from '../../server/flags.ts'
import { silenceLink, useAlertmanagers } from '../../server/where-alertmanagers-are.ts'
import { queryLink, type LabelSet } from '../../text.ts'

export function AlertActions({ labels, expr, runbook }: { labels: LabelSet; expr: string | undefined; runbook: string | undefined }) {
  const alertmanagers = useAlertmanagers() ?? []
  const isOwn = setsSilences(useFlags())
  const [isOpen, setOpen] = useState(false)
  const SilenceDialog = useLater(isOpen, async () => (await import('../silences/silence-dialog.tsx')).SilenceDialog)
  return (
    <span class="links push">
      {isOwn && <Button onClick={() => setOpen(true)}>Silence</Button>}
      {isOpen && SilenceDialog !== null && <SilenceDialog labels={labels} close={() => setOpen(false)} />}
      {!isOwn && may('silence') && alertmanagers[0] !== undefined && (
        <a class="button" href={silenceLink(alertmanagers[0], labels)} rel="noopener noreferrer">
          Silence
        </a>
      )}
      <WebLink to={runbook} button={{}}>
        Runbook
      </WebLink>
      {expr !== undefined && (
        <a class="button" href={queryLink(expr)}>
          Query
        </a>
      )}
    </span>
  )
}

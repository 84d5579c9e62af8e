// The buttons that silence an alert and open its runbook.
import { BellOff, BookOpen } from 'lucide'
import { useState } from 'preact/hooks'
import { Button } from '../design/button.tsx'
import { WebLink } from '../design/web-link.tsx'
import { useLater } from '../navigation/later.ts'
import type { LabelSet } from '../text.ts'

type Props = Readonly<{ labels: LabelSet; isSmall?: boolean; /** Called when the dialog is closed. */ changed: () => void }>

export function SilenceButton({ labels, isSmall, changed }: Props) {
  // The dialog keeps the labels for which it was opened, even if those of a group change meanwhile
  const [chosen, setChosen] = useState<LabelSet | null>(null)
  const Dialog = useLater(chosen !== null, async () => (await import('../pages/silences/silence-dialog.tsx')).SilenceDialog)
  return (
    <>
      <Button icon={BellOff} isSmall={isSmall} onClick={() => setChosen(labels)}>
        Silence
      </Button>
      {chosen !== null && Dialog !== null && <Dialog labels={chosen} close={() => (setChosen(null), changed())} />}
    </>
  )
}

export const RunbookButton = ({ annotations, isSmall }: Readonly<{ annotations: LabelSet; isSmall?: boolean }>) => (
  <WebLink to={annotations['runbook_url']} button={{ icon: BookOpen, isSmall }}>
    Runbook
  </WebLink>
)

// The button on a machine's dashboard that opens the form for a silence of all its ports and checks.
import { BellOff } from 'lucide'
import { useState } from 'preact/hooks'
import { readMatchers } from '../../alerts/matchers.ts'
import { matchersOf } from '../../dashboard/variables/filters.ts'
import { Button } from '../../design/button.tsx'
import { useLaterIf } from '../../navigation/later.ts'
import { useLoad } from '../../server/load.ts'
import { loadMachineMatcher } from './machine-matchers.ts'

const text = 'Silence this machine'

/** The dashboard's `filters` tell this machine from others with the same `instance`. */
type Props = Readonly<{ instance: string; filters: readonly string[] }>

export function MachineSilenceButton({ instance, filters }: Props) {
  const [isOpen, setOpen] = useState(false)
  const Dialog = useLaterIf(isOpen, async () => (await import('./silence-dialog.tsx')).SilenceDialog)
  const matcher = useLoad(isOpen ? instance : null, (signal) => loadMachineMatcher(instance, signal)).answer
  return (
    <>
      <Button icon={BellOff} label={text} onClick={() => setOpen(true)}>
        <span>{text}</span>
      </Button>
      {isOpen && Dialog !== null && matcher !== null && (
        <Dialog matchers={[matcher, ...(readMatchers(matchersOf(filters)) ?? [])]} close={() => setOpen(false)} />
      )}
    </>
  )
}

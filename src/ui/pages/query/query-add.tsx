// The button that makes a panel of a query. Its dialog is loaded when it is opened.
import { useState } from 'preact/hooks'
import { editsDashboards, useFlags } from '../../server/flags.ts'
import { useLater } from '../../navigation/later.ts'
import { Button } from '../../design/button.tsx'

export function AddToDashboard({ exprs }: Readonly<{ exprs: readonly string[] }>) {
  const [isOpen, setOpen] = useState(false)
  const Dialog = useLater(isOpen, async () => (await import('../../dashboard/editing/add-panel.tsx')).AddPanel)
  const given = exprs.filter((expr) => expr.trim() !== '')
  if (!editsDashboards(useFlags())) return null
  return (
    <>
      <Button kind="plain" disabled={given.length === 0} onClick={() => setOpen(true)}>
        Add to dashboard
      </Button>
      {isOpen && Dialog !== null && <Dialog exprs={given} close={() => setOpen(false)} />}
    </>
  )
}

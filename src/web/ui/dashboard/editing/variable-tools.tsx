// The editor's button that saves the chosen values of variables, so that the dashboard opens with them.
import { Pin } from 'lucide'
import type { DashboardEdit } from '../../../../../protocols/http/dashboards/edits.ts'
import { Button } from '../../design/button.tsx'
import { isDefault, selectionOf, shownText, type Held } from '../variables/variables.ts'
import type { Draft } from './draft.ts'

/** Appears only while a choice differs from the file's. Trying other values in the editor changes no default. */
export function VariableTools({ draft, variables }: Readonly<{ draft: Draft; variables: readonly Held[] }>) {
  // The editor does not change the variables of rows and tabs
  const changed = variables.filter((held) => !held.variable.isOfSection && !isDefault(held))
  if (changed.length === 0) return null
  return (
    <Button
      icon={Pin}
      title="The dashboard opens with the chosen values"
      onClick={() => draft.derive(() => changed.map(editOf))}
    >
      Use as defaults
    </Button>
  )
}

function editOf(held: Held): DashboardEdit {
  const textOf = (value: string): string => (held.isAuto === true ? 'auto' : shownText({ ...held, chosen: [value] }))
  const chosen = selectionOf(held).map((value) => ({ value, text: textOf(value) }))
  return { kind: 'variableDefault', name: held.variable.name, chosen }
}

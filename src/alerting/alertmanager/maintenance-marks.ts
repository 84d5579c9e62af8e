// Checks the annotations that mark a silence as maintenance, and keeps them through edits.
import {
  maintenanceAnnotations,
  maintenanceLimits,
  publicTextOf,
} from '../../../protocols/http/availability/maintenance.ts'
import { parseOccurrenceId } from '../../../protocols/http/schedules.ts'
import type { Silence } from './shared-state.ts'

type Annotations = Silence['annotations']

const { isMaintenance: markName, publicText: textName } = maintenanceAnnotations

export function maintenanceMarkProblem(annotations: Annotations): string | null {
  const mark = annotations[markName]
  if (mark !== undefined && mark !== 'true' && mark !== 'false')
    return `the annotation ${markName} must be true or false`

  const publicText = publicTextOf({ annotations })
  if (publicText === null) return null
  if (mark === 'false') return 'only maintenance can have a public text'
  const { publicTextLengthMax } = maintenanceLimits
  return publicText.length > publicTextLengthMax ? `the public text exceeds ${publicTextLengthMax} characters` : null
}

/**
 * The annotations for an edit of `before`. Some clients drop annotations, so the marks stay unless the edit names one.
 * @param getsNewId whether the edit replaces the silence. That loses the id, which marks a scheduled silence.
 */
export function withMarksOf(
  before: Silence,
  edited: Annotations,
  { getsNewId }: Readonly<{ getsNewId: boolean }>,
): Annotations {
  const isMark = (name: string): boolean => name === markName || name === textName
  const namesMark = Object.keys(edited).some(isMark)
  const kept = namesMark ? [] : Object.entries(before.annotations).filter(([name]) => isMark(name))
  const losesDefault = getsNewId && parseOccurrenceId(before.id) !== null
  return { ...(losesDefault && { [markName]: 'true' }), ...Object.fromEntries(kept), ...edited }
}

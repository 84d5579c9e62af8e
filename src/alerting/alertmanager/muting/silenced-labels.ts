// An alert keeps its labels when its target is renamed, but pages and messages show the new name. So a silence applies
// if it matches the alert under either name.
import { overrideLabels } from '../../../core/model/label-changes.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Alert } from '../alerts/alert.ts'
import type { Silence, Silences } from '../shared-state.ts'

/** A silence must match one of these. */
export function silencedLabelsOf({ identity, origin }: Alert): Labels[] {
  const changes = origin?.targetChanges
  return changes === undefined ? [identity.labels] : [identity.labels, overrideLabels(identity.labels, changes)]
}

export function matchingSilences(
  alert: Alert,
  silences: Pick<Silences, 'matching'>,
  options?: Parameters<Silences['matching']>[1],
): Silence[] {
  const [own, renamed] = silencedLabelsOf(alert).map((labels) => silences.matching(labels, options))
  return renamed === undefined ? own! : [...new Set([...own!, ...renamed])]
}

// One alert may stand for several problems, such as a cron job that has failed, and later is overdue. A label would
// make each a separate alert. An annotation keeps the alert, but an Alertmanager does not notify when annotations
// change.
import { labelValue, withLabel, type Labels } from '../labels.ts'

/** Names an alert's problem. When it changes, the embedded Alertmanager notifies again, and ends an acknowledgement. */
export const problemAnnotation = 'promhive_problem'

/** Compares two versions of an alert's annotations. An empty problem is unknown, and so is no change. */
export function hasOtherProblem(before: Labels, after: Labels): boolean {
  const oldProblem = labelValue(before, problemAnnotation)
  const newProblem = labelValue(after, problemAnnotation)
  return oldProblem !== '' && newProblem !== '' && oldProblem !== newProblem
}

/**
 * The next annotations of a firing alert. Its last known problem remains in place of an unknown one, so that the next
 * can be compared with it. It also remains until a result is confirmed, because Alertmanagers ignore a change before.
 */
export function withContinuedProblem(before: Labels, after: Labels, isConfirmed: boolean): Labels {
  const oldProblem = labelValue(before, problemAnnotation)
  const remains = oldProblem !== '' && (!isConfirmed || labelValue(after, problemAnnotation) === '')
  return remains ? withLabel(after, problemAnnotation, oldProblem) : after
}

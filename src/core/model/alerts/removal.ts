import { labelValue, type Labels } from '../labels.ts'

/** A resolved alert has this annotation if it ended because a user removed something, and not by a recovery. */
export const removedAnnotation = 'promhive_removed'

/** The value of that annotation: what was removed. */
export type Removal = 'target' | 'rule'

export function removalOf(annotations: Labels): Removal | null {
  const value = labelValue(annotations, removedAnnotation)
  return value === 'target' || value === 'rule' ? value : null
}

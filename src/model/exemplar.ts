import { hasRepeatedName, type Labels } from './labels.ts'

/** Whether an exemplar respects the limits of OpenMetrics: the number of characters, and unique label names. */
export function exemplarFits(labels: Labels): boolean {
  let characters = 0
  for (const text of labels) for (const _ of text) characters++
  return characters <= 128 && !hasRepeatedName(labels)
}

import { compareText, labelPairs, labelValue, type Labels } from './labels.ts'

/** Labels to set, as `[name, value, name, value, …]` sorted by name. An empty value removes the label. */
export type LabelChanges = readonly string[]

/** Applies changes to labels in one pass. */
export function overrideLabels(labels: Labels, changes: LabelChanges): Labels {
  const out: string[] = []
  let i = 0
  let j = 0
  while (i < labels.length || j < changes.length) {
    // Negative if the next label comes first, positive if the next change does, and 0 if both have the same name
    let order: number
    if (i >= labels.length) order = 1
    else if (j >= changes.length) order = -1
    else order = compareText(labels[i]!, changes[j]!)

    if (order < 0) {
      out.push(labels[i]!, labels[i + 1]!)
      i += 2
      continue
    }
    if (changes[j + 1] !== '') out.push(changes[j]!, changes[j + 1]!)
    if (order === 0) i += 2
    j += 2
  }
  return out
}

/** The changes that turn `before` into `after`. */
export function changesBetween(before: Labels, after: Labels): LabelChanges {
  const names = Array.from(labelPairs(mergePairs(before, after)), ([name]) => name)
  return names
    .filter((name) => labelValue(before, name) !== labelValue(after, name))
    .flatMap((name) => [name, labelValue(after, name)])
}

/**
 * Merges lists of changes, sorted by name. If a name occurs several times, the last list wins.
 * Empty values are kept, because they remove labels.
 */
export function mergePairs(...lists: readonly LabelChanges[]): LabelChanges {
  const merged = new Map<string, string>()
  for (const list of lists) for (let i = 0; i < list.length; i += 2) merged.set(list[i]!, list[i + 1]!)
  return [...merged].sort(([a], [b]) => compareText(a, b)).flat()
}

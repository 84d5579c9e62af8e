import type { Labels } from './labels.ts'

/**
 * Label sets in which each distinct string is stored once, so that they are cheap to send to other threads.
 * `refs` has the names and values of all sets, as indexes into `strings`. Those of set i are in the range
 * [ends[i − 1], ends[i]) of `refs`; the first set begins at 0.
 */
export type PackedLabels = Readonly<{ strings: readonly string[]; refs: Uint32Array; ends: Uint32Array }>

export function packLabels(labelSets: readonly Labels[]): PackedLabels {
  const stringIndexes = new Map<string, number>()
  const strings: string[] = []
  let total = 0
  for (const labels of labelSets) total += labels.length
  const refs = new Uint32Array(total)
  const ends = new Uint32Array(labelSets.length)

  let position = 0
  for (let i = 0; i < labelSets.length; i++) {
    for (const text of labelSets[i]!) {
      let stringIndex = stringIndexes.get(text)
      if (stringIndex === undefined) {
        stringIndex = strings.length
        strings.push(text)
        stringIndexes.set(text, stringIndex)
      }
      refs[position++] = stringIndex
    }
    ends[i] = position
  }
  return { strings, refs, ends }
}

export function unpackLabels({ strings, refs, ends }: PackedLabels): Labels[] {
  const labelSets: Labels[] = []
  let position = 0
  for (const end of ends) {
    const labels: string[] = []
    for (; position < end; position++) {
      const stringIndex = refs[position]!
      labels.push(strings[stringIndex]!)
    }
    labelSets.push(labels)
  }
  return labelSets
}

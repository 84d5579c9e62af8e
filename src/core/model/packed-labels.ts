import type { Labels } from './labels.ts'

/**
 * Label sets in which each distinct string is stored once, so that they are cheap to send to other threads.
 * `refs` has the names and values of all sets, as indexes into `strings`. Those of set i are in the range
 * [ends[i − 1], ends[i]) of `refs`; the first set begins at 0.
 */
export type PackedLabels = Readonly<{ strings: readonly string[]; refs: Uint32Array; ends: Uint32Array }>

export function packLabels(all: readonly Labels[]): PackedLabels {
  const numbers = new Map<string, number>()
  const strings: string[] = []
  let total = 0
  for (const labels of all) total += labels.length
  const refs = new Uint32Array(total)
  const ends = new Uint32Array(all.length)
  let at = 0
  for (let i = 0; i < all.length; i++) {
    for (const text of all[i]!) {
      let number = numbers.get(text)
      if (number === undefined) {
        number = strings.push(text) - 1
        numbers.set(text, number)
      }
      refs[at++] = number
    }
    ends[i] = at
  }
  return { strings, refs, ends }
}

export function unpackLabels({ strings, refs, ends }: PackedLabels): Labels[] {
  const out: Labels[] = []
  let at = 0
  for (const end of ends) {
    const labels: string[] = []
    while (at < end) labels.push(strings[refs[at++]!]!)
    out.push(labels)
  }
  return out
}

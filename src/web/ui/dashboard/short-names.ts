// Gives series short names that consist of only the label values that distinguish them. A series without a legend is
// otherwise named by all its labels, and in a narrow cell all such names would read `up{instanc…`.
import { seriesText, tellingLabels } from '../text.ts'
import type { Field } from './frames.ts'

/** Has no entry for a field that has a legend of its own, or none of the distinguishing labels. */
export function shortNamesOf(fields: readonly Field[]): ReadonlyMap<Field, string> {
  // A field is a column of a result. Without a legend of its own, its `legend` is the text of all its labels
  const unnamed = fields.filter(({ kind, legend, labels }) => kind === 'number' && legend === seriesText(labels))
  /** The number of different names that these labels would give. */
  const countBy = (names: readonly string[]): number =>
    new Set(unnamed.map(({ labels }) => JSON.stringify(names.map((name) => labels[name])))).size
  // Adds each label that distinguishes more series, until all have different names
  const chosen: string[] = []
  let count = 1
  for (const name of tellingLabels(unnamed.map(({ labels }) => labels))) {
    if (count === unnamed.length) break
    const next = countBy([...chosen, name])
    if (next > count) chosen.push(name)
    count = next
  }
  return new Map(
    unnamed.flatMap((field) => {
      const parts = chosen.flatMap((name) => partOf(name, field.labels[name]))
      return parts.length === 0 ? [] : [[field, parts.join(' ')] as const]
    }),
  )
}

/** A numeric label value is written as `name=value`, because alone it would be mistaken for the series' value. */
const partOf = (name: string, value = ''): string[] =>
  value === '' ? [] : [Number.isNaN(Number(value)) ? value : `${name}=${value}`]

// Names series by what distinguishes them. A series without a legend is named by all its labels, and cut to the width
// of a number, all such names read `up{instanc…`.
import { seriesText, tellingLabels } from '../text.ts'
import type { Field } from './frames.ts'

/** Has no entry for a field that has a legend of its own, or none of the distinguishing labels. */
export function shortNamesOf(fields: readonly Field[]): ReadonlyMap<Field, string> {
  const unnamed = fields.filter(({ kind, legend, labels }) => kind === 'number' && legend === seriesText(labels))
  const countBy = (names: readonly string[]): number =>
    new Set(unnamed.map(({ labels }) => JSON.stringify(names.map((name) => labels[name])))).size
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

/** A bare number would be taken for the value of the series. */
const partOf = (name: string, value = ''): string[] =>
  value === '' ? [] : [Number.isNaN(Number(value)) ? value : `${name}=${value}`]

// Gives series short names that consist of only the label values that distinguish them. A series without a legend is
// otherwise named by all its labels, and in a narrow cell all such names would read `up{instanc…`.
import { seriesText, tellingLabels } from '../text.ts'
import type { Field } from './frames.ts'

/** Has no entry for a field that has a legend of its own, or none of the distinguishing labels. */
export function shortNamesOf(fields: readonly Field[]): ReadonlyMap<Field, string> {
  // A field is a column of a result. Without a legend of its own, its `legend` is the text of all its labels
  const unnamed = fields.filter(({ kind, legend, labels }) => kind === 'number' && legend === seriesText(labels))

  /** The number of different names that these labels would give. */
  const distinctNameCount = (names: readonly string[]): number =>
    new Set(unnamed.map(({ labels }) => JSON.stringify(names.map((name) => labels[name])))).size

  // Adds each label that distinguishes more series, until all have different names
  const chosenLabels: string[] = []
  let count = 1
  const labelsByValueCount = tellingLabels(unnamed.map(({ labels }) => labels))
  for (const name of labelsByValueCount) {
    if (count === unnamed.length) break
    const countWithLabel = distinctNameCount([...chosenLabels, name])
    if (countWithLabel > count) chosenLabels.push(name)
    count = countWithLabel
  }

  const shortNames = new Map<Field, string>()
  for (const field of unnamed) {
    const parts = chosenLabels.map((name) => namePart(name, field.labels[name])).filter((part) => part !== '')
    if (parts.length > 0) shortNames.set(field, parts.join(' '))
  }
  return shortNames
}

/** A numeric label value is written as `name=value`, because alone it would be mistaken for the series' value. */
function namePart(name: string, value = ''): string {
  const isNumeric = value !== '' && !Number.isNaN(Number(value))
  return isNumeric ? `${name}=${value}` : value
}

// Writes value mappings. The editor has a flat list of them, whereas one entry of the file may map several values.
//
// A mapping shows a text or colour in place of matching values. Its kind is `value`, `range`, `regex` or `special`
// (such as null or NaN). `mappingsOf` lists the mappings in one entry.
import type { MappingData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { mappingsOf } from '../fields.ts'
import { numberOf, recordOf, type Json } from '../json.ts'
import type { Mutable } from './format.ts'

/** A mapping as the file has it. */
type Stored = Readonly<{
  mapping: MappingData
  /** The entry of the file that contains the mapping. */
  entry: Json
  /** The text and colour to show, and keys that the editor does not know, such as an icon. */
  result: Json
}>

const keyOf = ({ kind, match, from, to, text, color }: MappingData): string =>
  JSON.stringify([kind, match, from, to, text, color])

function storedMappings(entry: Json): readonly Stored[] {
  return mappingsOf(entry).map((mapping) => {
    // An entry of the type `value` has a result for each value, and the other types have only one
    const resultKey = entry['type'] === 'value' ? mapping.match : 'result'
    return { mapping, entry, result: recordOf(recordOf(entry['options'])[resultKey]) }
  })
}

/** Builds the file's entries for the wanted mappings, and preserves as much of the existing entries as possible. */
export function withMappings(entries: readonly Json[], wanted: readonly MappingData[]): readonly Json[] {
  const stored = entries.flatMap(storedMappings)

  // For each wanted mapping, the stored one that equals it, if any. Each stored one is used only once
  const unusedByKey = Map.groupBy(stored, ({ mapping }) => keyOf(mapping))
  const equalStored = wanted.map((mapping) => unusedByKey.get(keyOf(mapping))?.shift())
  // The other wanted mappings count as edits of the remaining stored ones, in order. Any further ones are new
  const paired = new Set(equalStored)
  const remainingStored = stored.filter((candidate) => !paired.has(candidate))

  // Grafana numbers the mappings in `result.index`. New ones get numbers after all existing ones
  let nextIndex = stored.length
  for (const { result } of stored) nextIndex = Math.max(nextIndex, (numberOf(result['index']) ?? 0) + 1)

  const written: Json[] = []
  // The entry of the type `value` that is being filled. Consecutive value mappings share one entry
  let valueEntry: Readonly<{ options: Mutable; oldEntry: Json | undefined }> | null = null
  for (const [i, { kind, match, from, to, text, color }] of wanted.entries()) {
    const unchanged = equalStored[i]
    const previous = unchanged ?? remainingStored.shift()
    // The entry whose other keys are preserved. An entry from before Grafana 8 has no `options`, and is not reused
    const oldEntry = previous !== undefined && 'options' in previous.entry ? previous.entry : undefined
    const result = unchanged?.result ?? {
      ...(previous?.result ?? { index: nextIndex++ }),
      text: text || undefined,
      color: color || undefined,
    }

    if (unchanged !== undefined && unchanged.entry['type'] !== 'value') {
      valueEntry = null
      written.push(unchanged.entry)
    } else if (kind !== 'value') {
      valueEntry = null
      const conditionByKind = { range: { from, to }, regex: { pattern: match }, special: { match } }
      const oldOptions = oldEntry?.['type'] === kind ? recordOf(oldEntry['options']) : {}
      written.push({ ...oldEntry, type: kind, options: { ...oldOptions, ...conditionByKind[kind], result } })
    } else {
      // A new entry begins if the current one already maps this value, or if the mapping came from another entry
      const isFromOtherEntry: boolean = oldEntry?.['type'] === 'value' && oldEntry !== valueEntry?.oldEntry
      if (valueEntry === null || match in valueEntry.options || isFromOtherEntry) {
        // Without a prototype, any value can be a key
        valueEntry = { options: Object.create(null) as Mutable, oldEntry }
        written.push({ ...oldEntry, type: kind, options: valueEntry.options })
      }
      valueEntry.options[match] = result
    }
  }
  return written
}

// Writes value mappings. The editor has a flat list of them, whereas one entry of the file may map several values.
//
// A mapping shows a text or colour in place of matching values. Its kind is `value`, `range`, `regex` or `special`
// (such as null or NaN). `mappingsOf` lists the mappings in one entry.
import type { MappingData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { mappingsOf } from '../fields.ts'
import { numberOf, recordOf, type Json } from '../json.ts'
import type { Mutable } from './format.ts'

/**
 * A mapping of the file. `result` has its text, its colour, and keys that the editor does not know, such as an icon.
 */
type Stored = Readonly<{ mapping: MappingData; entry: Json; result: Json }>

const keyOf = ({ kind, match, from, to, text, color }: MappingData): string =>
  JSON.stringify([kind, match, from, to, text, color])

/** Builds the file's entries for the wanted mappings, and preserves as much of the existing entries as possible. */
export function withMappings(entries: readonly Json[], wanted: readonly MappingData[]): readonly Json[] {
  const stored = entries.flatMap((entry) =>
    mappingsOf(entry).map((mapping): Stored => {
      const result = recordOf(entry['options'])[entry['type'] === 'value' ? mapping.match : 'result']
      return { mapping, entry, result: recordOf(result) }
    }),
  )
  const unused = Map.groupBy(stored, ({ mapping }) => keyOf(mapping))
  // For each wanted mapping, the stored one that equals it, if any. Each stored one is used only once
  const equal = wanted.map((mapping) => unused.get(keyOf(mapping))?.shift())
  // Wanted mappings without an equal stored one are paired with the remaining stored ones in order, or else are new
  const taken = new Set(equal)
  const changed = stored.filter((one) => !taken.has(one))
  // Grafana numbers the mappings in `result.index`. New ones get numbers after all existing ones
  let nextIndex = stored.reduce(
    (next, { result }) => Math.max(next, (numberOf(result['index']) ?? 0) + 1),
    stored.length,
  )
  const written: Json[] = []
  // The entry of the type `value` that is being filled. Consecutive value mappings share one entry
  let values: Readonly<{ options: Mutable; origin: Json | undefined }> | null = null
  for (const [i, mapping] of wanted.entries()) {
    const before = equal[i] ?? changed.shift()
    const { kind, match, from, to, text, color } = mapping
    // Before Grafana 8, an entry was a flat object with one mapping
    const origin = before !== undefined && 'options' in before.entry ? before.entry : undefined
    const result = equal[i]?.result ?? {
      ...(before?.result ?? { index: nextIndex++ }),
      text: text || undefined,
      color: color || undefined,
    }
    if (equal[i] !== undefined && equal[i].entry['type'] !== 'value') {
      values = null
      written.push(equal[i].entry)
    } else if (kind !== 'value') {
      values = null
      const condition = { range: { from, to }, regex: { pattern: match }, special: { match } }[kind]
      written.push({
        ...origin,
        type: kind,
        options: { ...(origin?.['type'] === kind && recordOf(origin['options'])), ...condition, result },
      })
    } else {
      // A new entry begins if the current one already maps this value, or if the mapping came from another entry
      if (values === null || match in values.options || (origin?.['type'] === 'value' && origin !== values.origin)) {
        // Without a prototype, any value can be a key
        values = { options: Object.create(null) as Mutable, origin }
        written.push({ ...origin, type: kind, options: values.options })
      }
      values.options[match] = result
    }
  }
  return written
}

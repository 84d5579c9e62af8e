// Converts elements of a response to labels. The labels' names are derived from those in the API: `DBName` is
// `db_name`.
import { readNames, type Meta } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

/** Labels for the elements with these names, as in `fieldsOf`. */
export function metaOf(element: Xml, names: string, start = ''): Meta {
  return Object.fromEntries(
    readNames(names).map(({ path, label }) => [start + label, withoutFraction(element.get(...path).text)]),
  )
}

/** Formats times like Go, without fractions of a second. Other text is unchanged. */
export function withoutFraction(text: string): string {
  return text.replace(/^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.\d+(?=Z|[+-]\d\d:\d\d$)/, '$1')
}

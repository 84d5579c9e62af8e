// Converts elements of a response in XML to labels.
import type { Meta } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

/** For each label, the name of the element that has its value, or the path to that element. */
export type Elements = Readonly<Record<string, string | readonly string[]>>

/** The values of these children of `parent`. The name of each label begins with `prefix`. */
export function xmlMeta(parent: Xml, elements: Elements, prefix = ''): Meta {
  return Object.fromEntries(
    Object.entries(elements).map(([label, path]) => {
      const element = typeof path === 'string' ? parent.get(path) : parent.get(...path)
      return [prefix + label, withoutFraction(element.text)]
    }),
  )
}

/** A time such as `2024-01-02T03:04:05.678Z` up to its zone. The group has the part before the fraction. */
const timeWithFraction = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.\d+(?=Z|[+-]\d\d:\d\d$)/

/** Formats times like Go, without fractions of a second. Other text is unchanged. */
export function withoutFraction(text: string): string {
  return text.replace(timeWithFraction, '$1')
}

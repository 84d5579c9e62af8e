// Builds the labels of discovered targets: `__address__`, and the `__meta_…` labels that relabelling can use.
import { labelsFrom, mergeLabels, type Labels } from '../../core/model/labels.ts'

/** Replaces characters that a label's name can't contain by `_`. Source: prometheus util/strutil.SanitizeLabelName. */
export function sanitized(text: string): string {
  return text.replace(/[^a-zA-Z0-9_]/gu, '_')
}

/** `host:port`, with brackets around an IPv6 address. */
export function hostPort(host: string, port: number | string): string {
  return `${/[:%]/.test(host) ? `[${host}]` : host}:${port}`
}

/** Suffixes of label names, and their values. Missing and empty values give no label. */
export type Meta = Readonly<Record<string, string | number | boolean | null | undefined>>

/** The labels of a target: with the prefix `__meta_x_`, the key `name` becomes `__meta_x_name`. */
export function targetLabels(prefix: string, address: string, ...metas: readonly Meta[]): Labels {
  const pairs: [string, string][] = [['__address__', address]]
  for (const meta of metas) for (const name in meta) pairs.push([prefix + name, String(meta[name] ?? '')])
  return labelsFrom(pairs)
}

/** Suffixes of label names from keys that users chose: `label_` and `a.b` become `label_a_b`. */
export function prefixKeys(prefix: string, values: Readonly<Record<string, string | null>> | null | undefined): Meta {
  return Object.fromEntries(Object.entries(values ?? {}).map(([key, value]) => [prefix + sanitized(key), value]))
}

/**
 * Joins items as `,a,b,`: with a separator on both sides, a regular expression finds each item in any position. Returns
 * '' for no items.
 */
export function delimitedList(items: readonly string[] | null | undefined, separator = ','): string {
  if (items === null || items === undefined || items.length === 0) return ''
  return separator + items.join(separator) + separator
}

/** Merges label sets. If several contain the same name, the last one applies. */
export function mergeLabelSets(...sets: readonly Labels[]): Labels {
  return sets.reduce(mergeLabels, [])
}

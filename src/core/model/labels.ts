/**
 * A label set as a flat array sorted by name in UTF-8 byte order: `[name, value, name, value, …]`.
 * Names are unique, and no value is empty, because an empty value means that there is no label. Never changed after its
 * creation.
 */
export type Labels = readonly string[]

export const emptyLabels: Labels = []
export const metricNameLabel = '__name__'

/**
 * Compares texts by their UTF-8 bytes, which is the order of code points. JavaScript's `<` compares UTF-16 units.
 * The results differ only if a surrogate is compared with a larger unit, so these cases are handled separately.
 */
export function compareText(a: string, b: string): number {
  if (a === b) return 0
  const commonLength = Math.min(a.length, b.length)
  for (let i = 0; i < commonLength; i++) {
    const unitA = a.charCodeAt(i)
    const unitB = b.charCodeAt(i)
    if (unitA !== unitB) {
      const isSurrogateA = unitA >= 0xd800 && unitA <= 0xdfff
      const isSurrogateB = unitB >= 0xd800 && unitB <= 0xdfff
      if (isSurrogateA !== isSurrogateB) return isSurrogateA ? 1 : -1
      return unitA - unitB
    }
  }
  return a.length - b.length
}

/** Merges two lists of distinct texts that are sorted by `compareText`. The result may be one of them. */
export function sortedUnion(a: readonly string[], b: readonly string[]): readonly string[] {
  if (a.length === 0) return b
  if (b.length === 0) return a
  const out: string[] = []
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    // A list that has ended comes last
    let order: number
    if (i === a.length) order = 1
    else if (j === b.length) order = -1
    else order = compareText(a[i]!, b[j]!)

    out.push(order <= 0 ? a[i]! : b[j]!)
    if (order <= 0) i++
    if (order >= 0) j++
  }
  return out
}

/**
 * Makes labels from pairs in any order. Pairs with empty values are dropped. If a name occurs several times, the last
 * pair wins.
 */
export function labelsFrom(pairs: Iterable<readonly [string, string]>): Labels {
  const values = new Map(pairs)
  const out: string[] = []
  for (const name of [...values.keys()].sort(compareText)) {
    const value = values.get(name)!
    if (value !== '') out.push(name, value)
  }
  return trimmed(out)
}

/** The labels of both sets. If both have a name, the value of `overrides` applies. */
export function mergeLabels(base: Labels, overrides: Labels): Labels {
  if (base.length === 0) return overrides
  if (overrides.length === 0) return base
  const out: string[] = []
  for (let i = 0, j = 0; i < base.length || j < overrides.length;) {
    // A list that has ended comes last
    let order: number
    if (i === base.length) order = 1
    else if (j === overrides.length) order = -1
    else order = compareText(base[i]!, overrides[j]!)

    if (order < 0) out.push(base[i]!, base[i + 1]!)
    else out.push(overrides[j]!, overrides[j + 1]!)
    if (order <= 0) i += 2
    if (order >= 0) j += 2
  }
  return out
}

/** Whether a name occurs twice. Exemplars with such labels are refused, because it is unclear which value is right. */
export function hasRepeatedName(pairs: readonly string[]): boolean {
  for (let i = 2; i < pairs.length; i += 2) for (let j = 0; j < i; j += 2) if (pairs[i] === pairs[j]) return true
  return false
}

export function labelsFromObject(object: Readonly<Record<string, string>>): Labels {
  return labelsFrom(Object.entries(object))
}

export function labelsToObject(labels: Labels): Record<string, string> {
  const object: Record<string, string> = {}
  for (let i = 0; i < labels.length; i += 2) {
    // A label may be named `__proto__`, and assigning that property would be ignored
    if (labels[i] === '__proto__') return Object.fromEntries(labelPairs(labels))
    object[labels[i]!] = labels[i + 1]!
  }
  return object
}

export function* labelPairs(labels: Labels): Generator<[string, string]> {
  for (let i = 0; i < labels.length; i += 2) yield [labels[i]!, labels[i + 1]!]
}

/** The value of a label; '' if the label is absent. */
export function labelValue(labels: Labels, name: string): string {
  for (let i = 0; i < labels.length; i += 2) if (labels[i] === name) return labels[i + 1]!
  return ''
}

export function metricName(labels: Labels): string {
  return labelValue(labels, metricNameLabel)
}

/**
 * A copy without spare capacity. An array that grew by `push` has room for 16 more items, which triples the size of a
 * small set.
 */
export function trimmed(labels: string[]): Labels {
  return labels.slice()
}

/** Sets or replaces a label. An empty value removes it. */
export function withLabel(labels: Labels, name: string, value: string): Labels {
  const out: string[] = []
  // A label that is removed needs no place
  let isPlaced = value === ''
  for (let i = 0; i < labels.length; i += 2) {
    const order = compareText(labels[i]!, name)
    if (order === 0) continue
    if (!isPlaced && order > 0) {
      out.push(name, value)
      isPlaced = true
    }
    out.push(labels[i]!, labels[i + 1]!)
  }
  if (!isPlaced) out.push(name, value)
  return trimmed(out)
}

export function withoutLabels(labels: Labels, names: ReadonlySet<string>): Labels {
  const out: string[] = []
  for (let i = 0; i < labels.length; i += 2) if (!names.has(labels[i]!)) out.push(labels[i]!, labels[i + 1]!)
  return trimmed(out)
}

export function onlyLabels(labels: Labels, names: ReadonlySet<string>): Labels {
  const out: string[] = []
  for (let i = 0; i < labels.length; i += 2) if (names.has(labels[i]!)) out.push(labels[i]!, labels[i + 1]!)
  return out.length === labels.length ? labels : trimmed(out)
}

/** A string that is equal exactly if the label sets are, as a key for a Map. Also works for other lists of texts. */
export function labelsKey(labels: Labels): string {
  // `keyPart` explains the separator and the escapes
  const key = labels.join('\xff')
  const needsEscapes = key.includes('\0') || labels.some((text) => text.includes('\xff'))
  return needsEscapes ? labels.map(keyPart).join('\xff') : key
}

/**
 * A Map key for the values of the labels in `names`. It is built by `join`, because a string built by `+` takes several
 * times the memory of its text.
 */
export function valuesKey(labels: Labels, names: readonly string[]): string {
  return names.length === 1 ? labelValue(labels, names[0]!) : labelsKey(names.map((name) => labelValue(labels, name)))
}

/**
 * Escapes a text for a key whose parts are separated by U+00FF. Unlike the byte 0xff in UTF-8, that character (ÿ) is
 * legal in labels. NUL is the escape character: NUL becomes NUL and `0`, and U+00FF becomes NUL and `1`.
 */
export function keyPart(text: string): string {
  if (!text.includes('\xff') && !text.includes('\0')) return text
  return text.replaceAll('\0', '\x000').replaceAll('\xff', '\x001')
}

export function labelsEqual(a: Labels, b: Labels): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}

/** Compares label sets pair by pair, the name before the value. A prefix comes first. */
export function compareLabels(a: Labels, b: Labels): number {
  const commonLength = Math.min(a.length, b.length)
  for (let i = 0; i < commonLength; i++) {
    const order = compareText(a[i]!, b[i]!)
    if (order !== 0) return order
  }
  return a.length - b.length
}

/**
 * Prints `{a="b", c="d"}` like Prometheus' labels.Labels.String. Names with other than the classic characters are
 * quoted.
 */
export function printLabels(labels: Labels): string {
  const parts: string[] = []
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    parts.push(`${isLegacyLabelName(name) ? name : quote(name)}=${quote(labels[i + 1]!)}`)
  }
  return `{${parts.join(', ')}}`
}

/** Prints a series as in PromQL: `name{a="b"}`. */
export function printSeries(labels: Labels): string {
  const name = metricName(labels)
  if (name === '' || !isLegacyMetricName(name)) return printLabels(labels)
  const otherLabels = withoutLabels(labels, nameOnly)
  return otherLabels.length === 0 ? name : name + printLabels(otherLabels)
}

const nameOnly: ReadonlySet<string> = new Set([metricNameLabel])

export function isLegacyMetricName(name: string): boolean {
  return /^[a-zA-Z_:][a-zA-Z0-9_:]*$/.test(name)
}

export function isLegacyLabelName(name: string): boolean {
  return /^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name)
}

/** Whether a name is valid UTF-8: any non-empty text without single surrogates. */
export function isUtf8Name(name: string): boolean {
  return name.length > 0 && name.isWellFormed()
}

/** Quotes a string like Go's strconv.Quote. */
export function quote(text: string): string {
  // Printable ASCII without quotes and backslashes needs no escapes
  if (/^[\x20\x21\x23-\x5b\x5d-\x7e]*$/.test(text)) return `"${text}"`

  let out = '"'
  for (const char of text) {
    const code = char.codePointAt(0)!
    if (char === '"') out += '\\"'
    else if (char === '\\') out += '\\\\'
    else if (char === '\n') out += '\\n'
    else if (char === '\t') out += '\\t'
    else if (char === '\r') out += '\\r'
    else if (char === '\x07') out += '\\a'
    else if (char === '\b') out += '\\b'
    else if (char === '\f') out += '\\f'
    else if (char === '\v') out += '\\v'
    else if (code < 0x20 || code === 0x7f) out += `\\x${code.toString(16).padStart(2, '0')}`
    // PromQL's strings hold each byte that is not UTF-8 as one of these lone surrogates (promql/lex/string.ts)
    else if (code >= 0xdc80 && code <= 0xdcff) out += `\\x${(code & 0xff).toString(16)}`
    else if (code >= 0xd800 && code <= 0xdfff) out += '\\ufffd'
    else if (printable.test(char)) out += char
    else if (code < 0x10000) out += `\\u${code.toString(16).padStart(4, '0')}`
    else out += `\\U${code.toString(16).padStart(8, '0')}`
  }
  return out + '"'
}

/** Go's unicode.IsPrint: letters, marks, numbers, punctuation, symbols and the ASCII space. */
const printable = /[\p{L}\p{M}\p{N}\p{P}\p{S} ]/u

// Checks the text format as strictly as client libraries read it, for `promhive tool check metrics`:
// a scrape accepts repeated metadata and labels.
// The input must already have passed the scrape's parser. Source: prometheus/common expfmt/text_parse.go.
import { hiddenCharacter } from '../../src/core/base/hidden-characters.ts'
import { failure, success, type Result } from '../../src/core/base/result.ts'
import { isLegacyLabelName, isLegacyMetricName } from '../../src/core/model/labels.ts'
import { parseGoFloat } from '../../src/core/model/number-text.ts'
import type { ExpositionProblem } from './openmetrics-strict.ts'

/** `type` is null until a TYPE line or a sample has been read. */
type Family = { readonly name: string; type: string | null; hasHelp: boolean }
/** A label as it is written, with one character per byte. A quoted metric name appears as a label without a value. */
type RawLabel = Readonly<{ name: string; value: string | undefined }>

const metricTypes: ReadonlySet<string> = new Set([
  'counter',
  'gauge',
  'summary',
  'untyped',
  'histogram',
  'gaugehistogram',
])
/** Its groups are the keyword, the family's name (quoted or not), and the text, if there is one. */
const metadataLine = /^[ \t]*#[ \t]*(HELP|TYPE)[ \t]+("(?:[^"\\]|\\.)*"|[^ \t]+)(?:[ \t]+(.*))?$/
const commentOrBlankLine = /^[ \t]*(?:#|$)/
/** Its groups are the metric's name and the opening brace. Either may be missing. */
const sampleStart = /^[ \t]*([a-zA-Z_:][a-zA-Z0-9_:]*)?[ \t]*(\{)?/
/**
 * A label or the name of the metric, `name="value"`, `"name"="value"` or `"metric"`, and the comma or brace after it.
 */
const labelPattern =
  /[ \t]*([a-zA-Z_][a-zA-Z0-9_]*|"(?:[^"\\]|\\.)*")[ \t]*(?:=[ \t]*"((?:[^"\\]|\\.)*)")?[ \t]*(,|\})?/y
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/**
 * Returns the first problem, or null.
 * @param utf8Names whether metrics and labels may have names outside the alphabet of letters, digits, underscores and
 * colons.
 */
export function checkText(body: Uint8Array, utf8Names = true): ExpositionProblem | null {
  const families = new Families(utf8Names)
  // Each byte becomes the character with its number, so that the position of invalid UTF-8 is known. TextDecoder can't
  // do this: its latin1 is windows-1252, which has other characters from 128 to 159.
  const lines = Buffer.from(body.buffer, body.byteOffset, body.length).toString('latin1').split('\n')
  for (const [i, line] of lines.entries()) {
    const message = checkLine(families, line)
    if (message !== null) return { line: i + 1, message: message + hiddenCharacter(printable(line)) }
  }
  return null
}

// The `check…` functions return the message of a problem, or null.

function checkLine(families: Families, line: string): string | null {
  const metadata = metadataLine.exec(line)
  if (metadata !== null) return checkMetadata(families, metadata)
  return commentOrBlankLine.test(line) ? null : checkSample(families, line)
}

/** The families by name. Sums, counts and buckets belong to the summary or histogram that was named before them. */
class Families {
  readonly #byName = new Map<string, Family>()
  readonly utf8Names: boolean
  constructor(utf8Names: boolean) {
    this.utf8Names = utf8Names
  }

  getOrAdd(name: string): Family {
    const existing = this.#byName.get(name)
    if (existing !== undefined) return existing
    const summary = this.#byName.get(name.replace(/(?<=.)_(?:sum|count)$/, ''))
    if (summary?.type === 'summary') return summary
    const histogram = this.#byName.get(name.replace(/(?<=.)_(?:sum|count|bucket)$/, ''))
    if (histogram !== undefined && isHistogram(histogram)) return histogram
    const family: Family = { name, type: null, hasHelp: false }
    this.#byName.set(name, family)
    return family
  }
}

function checkMetadata(families: Families, [, kind, rawName, text = '']: RegExpExecArray): string | null {
  const name = decodeName(rawName!)
  const problem = checkName('metric', name, rawName!, families.utf8Names)
  if (problem !== null) return problem
  const family = families.getOrAdd(name!)
  if (text.trim() === '') return null
  if (kind === 'HELP') {
    if (family.hasHelp) return `second HELP line for metric name "${family.name}"`
    family.hasHelp = true
    return checkEscapes(text)
  }
  if (family.type !== null) return `second TYPE line for metric name "${family.name}", or TYPE reported after samples`
  const type = text.toLowerCase()
  if (!metricTypes.has(type)) return `unknown metric type "${printable(text)}"`
  family.type = type
  return null
}

function checkSample(families: Families, line: string): string | null {
  const [start, bareName, brace] = sampleStart.exec(line)!
  const { value: labels, problem: syntaxProblem } = brace === undefined ? success([]) : readLabels(line, start.length)
  if (syntaxProblem !== null) return syntaxProblem

  const rawName = bareName ?? labels.find(({ value }) => value === undefined)?.name
  if (rawName === undefined) return 'invalid metric name'
  const name = decodeName(rawName)
  const problem = checkName('metric', name, rawName, families.utf8Names)
  if (problem !== null) return problem
  const family = families.getOrAdd(name!)
  family.type ??= 'untyped'

  const seenKeys = new Set<string>()
  for (const { name: rawKey, value } of labels) {
    if (value === undefined) continue
    const key = decodeName(rawKey)
    if (key === '__name__') return 'label name "__name__" is reserved'
    const keyProblem = checkName('label', key, rawKey, families.utf8Names)
    if (keyProblem !== null) return keyProblem
    const isBound = (family.type === 'summary' && key === 'quantile') || (isHistogram(family) && key === 'le')
    if (seenKeys.has(key!)) return `duplicate label names for metric "${family.name}"`
    if (!isBound) seenKeys.add(key!)
    const escapeProblem = checkEscapes(value)
    if (escapeProblem !== null) return escapeProblem
    if (decodeUtf8(value) === null) return `invalid label value "${printable(value)}"`
    // Go's ParseFloat accepts hexadecimal floats (with `p`) and underscores, but the text format does not
    if (isBound && (/[pP_]/.test(value) || parseGoFloat(value) === null))
      return `expected float as value for '${key}' label, got "${printable(value)}"`
  }
  return null
}

function isHistogram({ type }: Family): boolean {
  return type === 'histogram' || type === 'gaugehistogram'
}

/** Reads the labels between the braces, without decoding them. */
function readLabels(line: string, from: number): Result<RawLabel[]> {
  const labels: RawLabel[] = []
  labelPattern.lastIndex = from
  for (let match = labelPattern.exec(line); match !== null; match = labelPattern.exec(line)) {
    const [, name, value, separator] = match
    labels.push({ name: name!, value })
    // A scrape accepts labels without a comma between them, but client libraries do not
    if (separator === undefined) {
      const lastToken = value === undefined ? 'metric name' : 'label value'
      return failure(`unexpected end of ${lastToken} "${printable(value ?? name!)}"`)
    }
    if (separator !== ',') break
  }
  return success(labels)
}

/** Decodes a name, which may be quoted. Null if it is not UTF-8. */
function decodeName(rawName: string): string | null {
  if (!rawName.startsWith('"')) return decodeUtf8(rawName)
  return decodeUtf8(rawName.slice(1, -1).replace(/\\(.)/g, (_, char: string) => (char === 'n' ? '\n' : char)))
}

function checkName(kind: 'metric' | 'label', name: string | null, rawName: string, utf8Names: boolean): string | null {
  const isLegacyName = kind === 'metric' ? isLegacyMetricName : isLegacyLabelName
  const isPresent = name !== null && name !== ''
  if (isPresent && (utf8Names || isLegacyName(name))) return null
  const quotedName = rawName.startsWith('"') ? printable(rawName) : `"${printable(rawName)}"`
  return `invalid ${kind} name ${quotedName}`
}

function checkEscapes(text: string): string | null {
  const escapes = text.match(/\\./g) ?? []
  const invalid = escapes.find((escape) => !/[\\n"]/.test(escape[1]!))
  return invalid === undefined ? null : `invalid escape sequence '${printable(invalid)}'`
}

/** Decodes bytes, given as one character each. Null if they are not UTF-8. */
function decodeUtf8(bytes: string): string | null {
  if (!/[\x80-\xff]/.test(bytes)) return bytes
  try {
    return utf8.decode(Buffer.from(bytes, 'latin1'))
  } catch {
    return null
  }
}

/** Formats bytes for messages, with invalid UTF-8 as numbers. */
function printable(bytes: string): string {
  return decodeUtf8(bytes) ?? bytes.replace(/[\x80-\xff]/g, (char) => `\\x${char.charCodeAt(0).toString(16)}`)
}

// Checks the text format as strictly as client libraries read it, for `promhive tool check metrics`:
// a scrape accepts repeated metadata and labels.
// The input must already have passed the scrape's parser. Source: prometheus/common expfmt/text_parse.go.
import { hiddenCharacter } from '../../src/core/base/hidden-characters.ts'
import { failure, success, type Result } from '../../src/core/base/result.ts'
import { isLegacyLabelName, isLegacyMetricName } from '../../src/core/model/labels.ts'
import { parseGoFloat } from '../../src/core/model/number-text.ts'
import type { ExpositionProblem } from './openmetrics-strict.ts'

type Family = { readonly name: string; type: string | null; hasHelp: boolean }

const types: ReadonlySet<string> = new Set(['counter', 'gauge', 'summary', 'untyped', 'histogram', 'gaugehistogram'])
const comment = /^[ \t]*#[ \t]*(HELP|TYPE)[ \t]+("(?:[^"\\]|\\.)*"|[^ \t]+)(?:[ \t]+(.*))?$/
const sampleStart = /^[ \t]*([a-zA-Z_:][a-zA-Z0-9_:]*)?[ \t]*(\{)?/
/**
 * A label or the name of the metric, `name="value"`, `"name"="value"` or `"metric"`, and the comma or brace after it.
 */
const label = /[ \t]*([a-zA-Z_][a-zA-Z0-9_]*|"(?:[^"\\]|\\.)*")[ \t]*(?:=[ \t]*"((?:[^"\\]|\\.)*)")?[ \t]*(,|\})?/y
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
    const metadata = comment.exec(line)
    const message =
      metadata !== null
        ? checkMetadata(families, metadata)
        : /^[ \t]*(?:#|$)/.test(line)
          ? null
          : checkSample(families, line)
    if (message !== null) return { line: i + 1, message: message + hiddenCharacter(shown(line)) }
  }
  return null
}

/** The families by name. Sums, counts and buckets belong to the summary or histogram that was named before them. */
class Families {
  readonly #byName = new Map<string, Family>()
  readonly utf8Names: boolean
  constructor(utf8Names: boolean) {
    this.utf8Names = utf8Names
  }

  of(name: string): Family {
    const known = this.#byName.get(name)
    if (known !== undefined) return known
    const summary = this.#byName.get(name.replace(/(?<=.)_(?:sum|count)$/, ''))
    if (summary?.type === 'summary') return summary
    const histogram = this.#byName.get(name.replace(/(?<=.)_(?:sum|count|bucket)$/, ''))
    if (histogram !== undefined && isHistogram(histogram)) return histogram
    const made: Family = { name, type: null, hasHelp: false }
    this.#byName.set(name, made)
    return made
  }
}

function checkMetadata(families: Families, [, kind, written, text = '']: RegExpExecArray): string | null {
  const name = nameOf(written!)
  const problem = badName('metric', name, written!, families.utf8Names)
  if (problem !== null) return problem
  const family = families.of(name!)
  if (text.trim() === '') return null
  if (kind === 'HELP') {
    if (family.hasHelp) return `second HELP line for metric name "${family.name}"`
    family.hasHelp = true
    return badEscape(text)
  }
  if (family.type !== null) return `second TYPE line for metric name "${family.name}", or TYPE reported after samples`
  const type = text.toLowerCase()
  if (!types.has(type)) return `unknown metric type "${shown(text)}"`
  family.type = type
  return null
}

function checkSample(families: Families, line: string): string | null {
  const [start, bareName, brace] = sampleStart.exec(line)!
  const { value: labels, problem: syntaxProblem } = brace === undefined ? success([]) : readLabels(line, start.length)
  if (syntaxProblem !== null) return syntaxProblem
  const written = bareName ?? labels.find(([, value]) => value === undefined)?.[0]
  if (written === undefined) return 'invalid metric name'
  const name = nameOf(written)
  const problem = badName('metric', name, written, families.utf8Names)
  if (problem !== null) return problem
  const family = families.of(name!)
  family.type ??= 'untyped'
  const seen = new Set<string>()
  for (const [writtenKey, value] of labels) {
    if (value === undefined) continue
    const key = nameOf(writtenKey)
    if (key === '__name__') return 'label name "__name__" is reserved'
    const keyProblem = badName('label', key, writtenKey, families.utf8Names)
    if (keyProblem !== null) return keyProblem
    const isPart = (family.type === 'summary' && key === 'quantile') || (isHistogram(family) && key === 'le')
    if (seen.has(key!)) return `duplicate label names for metric "${family.name}"`
    if (!isPart) seen.add(key!)
    const escape = badEscape(value)
    if (escape !== null) return escape
    if (decoded(value) === null) return `invalid label value "${shown(value)}"`
    // Go's ParseFloat accepts hexadecimal floats (with `p`) and underscores, but the text format does not
    if (isPart && (/[pP_]/.test(value) || parseGoFloat(value) === null))
      return `expected float as value for '${key}' label, got "${shown(value)}"`
  }
  return null
}

function isHistogram({ type }: Family): boolean {
  return type === 'histogram' || type === 'gaugehistogram'
}

/**
 * Reads the labels between the braces, without decoding them. A quoted metric name appears as a label without a value.
 */
function readLabels(line: string, from: number): Result<[name: string, value: string | undefined][]> {
  const labels: [string, string | undefined][] = []
  label.lastIndex = from
  for (let match = label.exec(line); match !== null; match = label.exec(line)) {
    labels.push([match[1]!, match[2]])
    // a scrape accepts labels without a comma between them
    if (match[3] === undefined)
      return failure(
        `unexpected end of ${match[2] === undefined ? 'metric name' : 'label value'} "${shown(match[2] ?? match[1]!)}"`,
      )
    if (match[3] !== ',') break
  }
  return success(labels)
}

/** Decodes a name, which may be quoted. Null if it is not UTF-8. */
function nameOf(written: string): string | null {
  if (!written.startsWith('"')) return decoded(written)
  return decoded(written.slice(1, -1).replace(/\\(.)/g, (_, char: string) => (char === 'n' ? '\n' : char)))
}

function badName(kind: 'metric' | 'label', name: string | null, written: string, utf8Names: boolean): string | null {
  const isGood =
    name !== null &&
    name !== '' &&
    (utf8Names || (kind === 'metric' ? isLegacyMetricName(name) : isLegacyLabelName(name)))
  return isGood ? null : `invalid ${kind} name ${written.startsWith('"') ? shown(written) : `"${shown(written)}"`}`
}

function badEscape(text: string): string | null {
  const escapes = text.match(/\\./g) ?? []
  const bad = escapes.find((escape) => !/[\\n"]/.test(escape[1]!))
  return bad === undefined ? null : `invalid escape sequence '${shown(bad)}'`
}

/** Decodes bytes, given as one character each. Null if they are not UTF-8. */
function decoded(bytes: string): string | null {
  if (!/[\x80-\xff]/.test(bytes)) return bytes
  try {
    return utf8.decode(Buffer.from(bytes, 'latin1'))
  } catch {
    return null
  }
}

/** Formats bytes for messages, with invalid UTF-8 as numbers. */
function shown(bytes: string): string {
  return decoded(bytes) ?? bytes.replace(/[\x80-\xff]/g, (char) => `\\x${char.charCodeAt(0).toString(16)}`)
}

// Interprets plain (unquoted) scalars as YAML 1.1, like go-yaml, which Prometheus uses.
import type { YamlNode, YamlScalar } from './tree.ts'

/** The value of a scalar. Integers are bigints, so that those beyond 2^53 stay exact. */
export type Resolved =
  | Readonly<{ tag: '!!null' }>
  | Readonly<{ tag: '!!bool'; value: boolean }>
  | Readonly<{ tag: '!!int'; value: bigint }>
  | Readonly<{ tag: '!!float'; value: number }>
  | Readonly<{ tag: '!!str' | '!!timestamp'; value: string }>

const typeTags = ['!!bool', '!!int', '!!float', '!!timestamp']
const nullTexts = ['', '~', 'null', 'Null', 'NULL']
const booleans = new Map<string, boolean>([
  ...['y', 'Y', 'yes', 'Yes', 'YES', 'on', 'On', 'ON', 'true', 'True', 'TRUE'].map((text) => [text, true] as const),
  ...['n', 'N', 'no', 'No', 'NO', 'off', 'Off', 'OFF', 'false', 'False', 'FALSE'].map((text) => [text, false] as const),
])
const specialFloats = new Map<string, number>([
  ...['.nan', '.NaN', '.NAN'].map((text) => [text, NaN] as const),
  ...['.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF'].map((text) => [text, Infinity] as const),
  ...['-.inf', '-.Inf', '-.INF'].map((text) => [text, -Infinity] as const),
])

export function isNull(node: YamlNode): boolean {
  if (node.kind !== 'scalar') return false
  return node.tag === '!!null' || (node.tag === '' && node.plain && nullTexts.includes(node.text))
}

export function resolveScalar(node: YamlScalar): Resolved {
  if (isNull(node)) return { tag: '!!null' }
  // An empty tag means that the file has none
  const isTyped = node.tag === '' ? node.plain : typeTags.includes(node.tag)
  if (!isTyped) return { tag: '!!str', value: node.text }
  return resolvePlain(node.text)
}

/** Marks text from the environment. It is a tag, so that it survives when a tree is printed and parsed again. */
export const expandedTag = '!expanded'

/** For settings that need a number or a boolean. Only these interpret text from the environment. */
export function resolveTyped(node: YamlScalar): Resolved {
  return node.tag === expandedTag ? resolvePlain(node.text) : resolveScalar(node)
}

/** The value of unquoted text. */
export function resolvePlain(text: string): Resolved {
  if (nullTexts.includes(text)) return { tag: '!!null' }
  const boolean = booleans.get(text)
  if (boolean !== undefined) return { tag: '!!bool', value: boolean }
  const special = specialFloats.get(text)
  if (special !== undefined) return { tag: '!!float', value: special }

  if (!/^[-+.0-9]/.test(text)) return { tag: '!!str', value: text }
  if (timestamp.test(text)) return { tag: '!!timestamp', value: text }

  const numberText = text.startsWith('.') ? text : text.replaceAll('_', '')
  const int = parseInteger(numberText)
  if (int !== null) return { tag: '!!int', value: int }
  if (floatPattern.test(numberText)) {
    const value = Number(numberText)
    if (Number.isFinite(value)) return { tag: '!!float', value }
  }
  return { tag: '!!str', value: text }
}

const floatPattern = /^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$/
/** Groups: the sign, and the digits with their prefix: hexadecimal, binary, octal or decimal. */
const integerPattern = /^([-+]?)(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9][0-9]*)$/
const uint64Max = 2n ** 64n - 1n
const int64Min = -(2n ** 63n)
const timestamp = /^\d{4}-\d{1,2}-\d{1,2}([Tt ]\d{1,2}:\d{1,2}:\d{1,2}(\.\d+)?(Z|[-+]\d{2}:\d{2})?)?$/

/**
 * Parses an integer like Go's strconv with base 0: 0x, 0o, 0b, and octal with a 0 at the start. Null if it does not fit
 * into 64 bits.
 */
function parseInteger(text: string): bigint | null {
  const match = integerPattern.exec(text)
  if (match === null) return null

  const [, sign, digits] = match
  // BigInt knows all these prefixes, except for the bare 0 of an octal number
  const magnitude = BigInt(digits!.replace(/^0(?=\d)/, '0o'))
  const value = sign === '-' ? -magnitude : magnitude
  return value >= int64Min && value <= uint64Max ? value : null
}

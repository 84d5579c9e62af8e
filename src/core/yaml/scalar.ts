// Interprets plain (unquoted) scalars as YAML 1.1, like go-yaml, which Prometheus uses.
import type { YamlNode, YamlScalar } from './tree.ts'

/** The value of a scalar. Integers are bigints, so that those beyond 2^53 stay exact. */
export type Resolved =
  | Readonly<{ tag: '!!null' }>
  | Readonly<{ tag: '!!bool'; value: boolean }>
  | Readonly<{ tag: '!!int'; value: bigint }>
  | Readonly<{ tag: '!!float'; value: number }>
  | Readonly<{ tag: '!!str' | '!!timestamp'; value: string }>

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
  const resolvable = node.tag === '' ? node.plain : ['!!bool', '!!int', '!!float', '!!timestamp'].includes(node.tag)
  if (!resolvable) return { tag: '!!str', value: node.text }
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
  const truth = booleans.get(text)
  if (truth !== undefined) return { tag: '!!bool', value: truth }
  const special = specialFloats.get(text)
  if (special !== undefined) return { tag: '!!float', value: special }

  if (!/^[-+.0-9]/.test(text)) return { tag: '!!str', value: text }
  if (timestamp.test(text)) return { tag: '!!timestamp', value: text }

  const plain = text.startsWith('.') ? text : text.replaceAll('_', '')
  const int = parseInteger(plain)
  if (int !== null) return { tag: '!!int', value: int }
  if (/^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$/.test(plain)) {
    const value = Number(plain)
    if (Number.isFinite(value)) return { tag: '!!float', value }
  }
  return { tag: '!!str', value: text }
}

const timestamp = /^\d{4}-\d{1,2}-\d{1,2}([Tt ]\d{1,2}:\d{1,2}:\d{1,2}(\.\d+)?(Z|[-+]\d{2}:\d{2})?)?$/

/**
 * Parses an integer like Go's strconv with base 0: 0x, 0o, 0b, and octal with a 0 at the start. Null if it does not fit
 * into 64 bits.
 */
function parseInteger(text: string): bigint | null {
  const match = /^([-+]?)(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9][0-9]*)$/.exec(text)
  if (match === null) return null

  const [, sign, digits] = match
  // BigInt knows all these prefixes, except for the bare 0 of an octal number
  const size = BigInt(digits!.replace(/^0(?=\d)/, '0o'))
  if (size > 0xffffffffffffffffn || (sign === '-' && size > 0x8000000000000000n)) return null
  return sign === '-' ? -size : size
}

// Prints a YAML tree in flow style on one line, so that parsing the text gives the same values.
// Scalars keep their spelling: only a schema knows whether `yes` or `1.10` is text.
import { unicodeEscape } from '../base/escapes.ts'
import { expandedTag, resolveScalar } from './scalar.ts'
import type { YamlNode } from './tree.ts'

export function printFlow(node: YamlNode): string {
  if (node.kind === 'list') return `[${node.items.map(printFlow).join(', ')}]`
  if (node.kind === 'map') {
    const pairs = node.pairs.map(({ key, value }) => `${printFlow(key)}: ${printFlow(value)}`)
    return `{${pairs.join(', ')}}`
  }

  // Text from an environment variable keeps the tag that marks it as such
  if (node.tag === expandedTag) return `${expandedTag} ${printJson(node.text)}`
  const { tag } = resolveScalar(node)
  if (tag === '!!null') return 'null'
  return tag === '!!str' || tag === '!!timestamp' ? printJson(node.text) : node.text
}

/** Prints JSON that is also valid YAML. YAML refuses some control characters, and reads others as line ends. */
export function printJson(value: unknown): string {
  return JSON.stringify(value).replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, unicodeEscape)
}

// Expands nested structures of the configuration whose strings are templates: a webhook's custom payload, PagerDuty's
// details, and Jira's fields.
import { resolveScalar } from '../../../core/yaml/scalar.ts'
import { parseYaml } from '../../../core/yaml/tree.ts'
import type { YamlNode } from '../../../core/yaml/tree.ts'
import type { Texts } from './texts.ts'

/**
 * Executes all templates in a structure and returns it ready for JSON.stringify. The output of a template is parsed as
 * YAML, so that `"{{ len .Alerts }}"` becomes a number and JSON an object; strings in that output are not executed
 * again. Keys are in the order Go writes them. @see alertmanager template.DeepCopyWithTemplate
 */
export function expandStructure(value: unknown, texts: Texts): unknown {
  if (typeof value === 'string') return typed(texts.body(value))
  if (typeof value === 'bigint') return exactly(String(value))
  if (Array.isArray(value)) return value.map((item) => expandStructure(item, texts))
  if (typeof value !== 'object' || value === null) return value
  return sorted(Object.entries(value).map(([key, inner]) => [texts.required(key), expandStructure(inner, texts)]))
}

/**
 * Makes JSON.stringify write an integer that is too large for a double, such as a Discord id, with all its digits. On
 * runtimes without `JSON.rawJSON`, it becomes a string.
 */
function exactly(digits: string): unknown {
  const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown }
  return rawJSON === undefined ? digits : rawJSON(digits)
}

/** Reviver for JSON.parse. Newer runtimes pass it the source text of a number. */
function exactIntegers(this: unknown, _: string, value: unknown, context?: Readonly<{ source?: string }>): unknown {
  const isInexact = typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value)
  return isInexact && /^-?\d+$/.test(context?.source ?? '') ? exactly(context!.source!) : value
}

/** Parses the output of a template as a YAML value. Output that is not valid YAML stays a string. */
function typed(text: string): unknown {
  // most structured outputs are JSON, which may be long and is parsed faster than YAML
  if (/^\s*[[{]/.test(text)) {
    try {
      // The reviver is slow, and only an integer of 16 digits or more can be too large for a double
      return withSortedKeys(/\d{16}/.test(text) ? JSON.parse(text, exactIntegers) : JSON.parse(text))
    } catch {
      // not JSON, but a list or map in YAML's own syntax
    }
  }
  const { root, problems } = parseYaml(text, '')
  if (problems.length > 0) return text
  // text that YAML reads as null, although it is neither empty nor written as null, stays as it is
  if (
    root.kind === 'scalar' &&
    resolveScalar(root).tag === '!!null' &&
    !/^\s*(?:~|null|Null|NULL)?\s*(?:#.*)?$/.test(text)
  )
    return text
  return root.kind === 'scalar' && isText(root) ? unquoted(text) : plain(root)
}

/** Unquotes a string that `toJson` has written, such as `"123"`. Any other text stays as it is. */
function unquoted(text: string): string {
  if (!/^\s*"/.test(text)) return text
  try {
    return JSON.parse(text) as string
  } catch {
    return text
  }
}

/** Whether a scalar is a string. Dates count as strings. */
function isText(node: YamlNode): boolean {
  return node.kind === 'scalar' && ['!!str', '!!timestamp'].includes(resolveScalar(node).tag)
}

/** Converts a YAML node to a value for JSON.stringify. */
function plain(node: YamlNode): unknown {
  if (node.kind === 'list') return node.items.map(plain)
  // JSON allows only strings as keys
  if (node.kind === 'map')
    return sorted(node.pairs.filter(({ key }) => isText(key)).map(({ key, value }) => [key.text, plain(value)]))
  const resolved = resolveScalar(node)
  if (resolved.tag === '!!null') return null
  if (resolved.tag !== '!!int') return resolved.value
  return Number.isSafeInteger(Number(resolved.value)) ? Number(resolved.value) : exactly(String(resolved.value))
}

function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys)
  // Objects without a prototype come from `JSON.rawJSON` (see `exactly`), and must stay unchanged
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) === null) return value
  return sorted(Object.entries(value).map(([key, inner]) => [key, withSortedKeys(inner)]))
}

function sorted(entries: [string, unknown][]): Record<string, unknown> {
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)))
}

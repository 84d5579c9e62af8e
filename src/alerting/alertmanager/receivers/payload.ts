// Expands nested structures of the configuration whose strings are templates: a webhook's custom payload, PagerDuty's
// details, and Jira's fields.
import { resolveScalar } from '../../../core/yaml/scalar.ts'
import { parseYaml } from '../../../core/yaml/tree.ts'
import type { YamlNode } from '../../../core/yaml/tree.ts'
import { objectWithSortedKeys } from './key-order.ts'
import type { Texts } from './texts.ts'

/**
 * Executes all templates in a structure and returns it ready for JSON.stringify. The output of a template is parsed as
 * YAML, so that `"{{ len .Alerts }}"` becomes a number and JSON an object; strings in that output are not executed
 * again. Keys are in the order Go writes them. @see alertmanager template.DeepCopyWithTemplate
 */
export function expandStructure(value: unknown, texts: Texts): unknown {
  if (typeof value === 'string') return parseOutput(texts.body(value))
  if (typeof value === 'bigint') return rawInteger(String(value))
  if (Array.isArray(value)) return value.map((item) => expandStructure(item, texts))
  if (typeof value !== 'object' || value === null) return value
  return objectWithSortedKeys(
    Object.entries(value).map(([key, inner]) => [texts.required(key), expandStructure(inner, texts)]),
  )
}

/** Makes JSON.stringify write an integer that is too large for a double, such as a Discord id, with all its digits. */
const rawInteger = (digits: string): unknown => JSON.rawJSON(digits)

/** Reviver for JSON.parse, which passes it the source text of a number. */
function reviveLargeInteger(
  this: unknown,
  _key: string,
  value: unknown,
  context?: Readonly<{ source?: string }>,
): unknown {
  const isInexact = typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value)
  const source = context?.source ?? ''
  return isInexact && /^-?\d+$/.test(source) ? rawInteger(source) : value
}

/** Nothing, or one of YAML's spellings of null, optionally followed by a comment. */
const writtenAsNull = /^\s*(?:~|null|Null|NULL)?\s*(?:#.*)?$/

/** Parses the output of a template as a YAML value. Output that is not valid YAML stays a string. */
function parseOutput(text: string): unknown {
  // most structured outputs are JSON, which may be long and is parsed faster than YAML
  const startsLikeJson = /^\s*[[{]/.test(text)
  if (startsLikeJson) {
    try {
      // The reviver is slow, and only an integer of 16 digits or more can be too large for a double
      return withSortedKeys(/\d{16}/.test(text) ? JSON.parse(text, reviveLargeInteger) : JSON.parse(text))
    } catch {
      // not JSON, but a list or map in YAML's own syntax
    }
  }

  const noFileName = ''
  const { root, problems } = parseYaml(text, noFileName)
  if (problems.length > 0) return text
  // text that YAML reads as null, although it is neither empty nor written as null, stays as it is
  const isNull = root.kind === 'scalar' && resolveScalar(root).tag === '!!null'
  if (isNull && !writtenAsNull.test(text)) return text
  return isText(root) ? unquoted(text) : toJsonValue(root)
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
function toJsonValue(node: YamlNode): unknown {
  if (node.kind === 'list') return node.items.map(toJsonValue)
  if (node.kind === 'map') {
    // JSON allows only strings as keys
    const pairs = node.pairs.filter(({ key }) => isText(key))
    return objectWithSortedKeys(pairs.map(({ key, value }) => [key.text, toJsonValue(value)]))
  }

  const resolved = resolveScalar(node)
  if (resolved.tag === '!!null') return null
  if (resolved.tag !== '!!int') return resolved.value
  return Number.isSafeInteger(Number(resolved.value)) ? Number(resolved.value) : rawInteger(String(resolved.value))
}

function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys)
  // Objects without a prototype come from `JSON.rawJSON` (see `rawInteger`), and must stay unchanged
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) === null) return value
  return objectWithSortedKeys(Object.entries(value).map(([key, inner]) => [key, withSortedKeys(inner)]))
}

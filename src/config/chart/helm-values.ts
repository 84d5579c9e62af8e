// Reads, merges and prints values as Helm does. Its YAML is version 1.1, in which `no` is a boolean.
import { PromhiveError } from '../../core/base/errors.ts'
import { DumpMap, printYaml, type Dump } from '../../core/schema/dump.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { resolveScalar } from '../../core/yaml/scalar.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'

export type Values = Record<string, unknown>

/** The position before a line that begins with `---`. */
const beforeDocumentMarker = /^(?=---(?:\s|$))/m
/** A line that is not blank, a comment or a directive. */
const lineWithContent = /^[ \t]*[^\s#%]/m
/** Matches every `{{`, and the rest of the action only if that is one literal in quotes or backticks. */
const templateAction = /\{\{(?:\s*(?:"([^"\\\n]*)"|`([^`]*)`)\s*\}\})?/g

export const isMap = (value: unknown): value is Values =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/**
 * The documents of a values file, merged.
 * @throws PromhiveError CONFIG_INVALID with the position of the first problem.
 */
export function readValues(text: string, file: string): Values {
  let values: Values = {}
  let linesBefore = 0
  for (const document of text.split(beforeDocumentMarker)) {
    // Text before the first `---` may have only comments and directives, which is not a document
    const value = lineWithContent.test(document) ? readYaml(document, file, linesBefore) : null
    if (isMap(value)) values = mergeValues(values, value)
    else if (value !== null)
      throw new PromhiveError('CONFIG_INVALID', `${file}:${linesBefore + 1}: values must be a map of keys`)
    linesBefore += document.split(/\r\n?|\n/).length - 1
  }
  return values
}

/**
 * Parses one YAML document.
 * @param linesBefore the number of lines that precede the document in its file, for error messages.
 * @throws PromhiveError CONFIG_INVALID
 */
export function readYaml(text: string, file: string, linesBefore = 0): unknown {
  const { root, problems } = parseYaml(text, file)
  const [problem] = problems
  if (problem === undefined) return toValue(root)

  const hasPosition = problem.line !== 0
  const line = hasPosition ? problem.line + linesBefore : problem.line
  throw new PromhiveError('CONFIG_INVALID', printProblem({ ...problem, line }))
}

/** If a map repeats a key, the last value wins. Integers that are too large for a number become bigints. */
function toValue(node: YamlNode): unknown {
  if (node.kind === 'list') return node.items.map(toValue)
  if (node.kind === 'map')
    return Object.fromEntries(node.pairs.map(({ key, value }) => [String(toValue(key)), toValue(value)]))
  const scalar = resolveScalar(node)
  if (scalar.tag === '!!null') return null
  const isSafeInteger = scalar.tag === '!!int' && Number.isSafeInteger(Number(scalar.value))
  return isSafeInteger ? Number(scalar.value) : scalar.value
}

/** Maps are merged key by key; all else is replaced, also by null. */
export function mergeValues(base: Values, overrides: Values): Values {
  const merged = Object.entries(overrides).map(([key, value]): [string, unknown] => {
    const baseValue = Object.hasOwn(base, key) ? base[key] : undefined
    return [key, isMap(baseValue) && isMap(value) ? mergeValues(baseValue, value) : value]
  })
  return { ...base, ...Object.fromEntries(merged) }
}

export const printValues = (values: Values): string => printYaml(toDump(values))

/** Converts a value to the form that `printYaml` takes. */
function toDump(value: unknown): Dump {
  if (Array.isArray(value)) return value.map(toDump)
  if (isMap(value)) return new DumpMap(Object.entries(value).map(([key, child]) => [key, toDump(child)]))
  // Integers become bigints, because a number is printed as a float: a million would be 1e+06
  return Number.isSafeInteger(value) ? BigInt(value as number) : ((value ?? null) as Dump)
}

/**
 * Replaces the actions of a Helm template that only print a literal, which is how values escape the braces of other
 * templates: {{ "{{" }} or {{`…`}}. `isComplete` is false if other actions remain, which only the chart that the values
 * were written for can evaluate.
 */
export function expandLiterals(value: unknown): Readonly<{ value: unknown; isComplete: boolean }> {
  let isComplete = true
  const expand = (item: unknown): unknown => {
    if (Array.isArray(item)) return item.map(expand)
    if (isMap(item)) return Object.fromEntries(Object.entries(item).map(([key, child]) => [key, expand(child)]))
    if (typeof item !== 'string') return item
    return item.replace(templateAction, (action, quoted?: string, backticked?: string) => {
      const literal = quoted ?? backticked
      if (literal === undefined) isComplete = false
      return literal ?? action
    })
  }
  const expanded = expand(value)
  return { value: expanded, isComplete }
}

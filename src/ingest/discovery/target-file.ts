// Parses the target groups of discovery files and HTTP responses, as JSON or YAML:
// `[{ "targets": ["host:port"], "labels": { "name": "value" } }]`
// Wrong types and unknown fields are errors. In YAML, any plain scalar is accepted as text (`port: 9100`), as in Go's
// decoder.
// Source: prometheus discovery/targetgroup.
import { limits } from '../../core/base/limits.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeJsonText, decodeText, parseJsonText } from '../../core/base/text-file.ts'
import { isUtf8Name, labelsFrom } from '../../core/model/labels.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import { isNull } from '../../core/yaml/scalar.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import type { YamlNode } from '../../core/yaml/tree.ts'

/** A parsed JSON or YAML value. Numbers and booleans come only from JSON, and no field accepts them. */
type Plain = string | number | boolean | null | readonly Plain[] | ReadonlyMap<string, Plain>

/**
 * @param source returns the name that identifies the group with this index.
 * @throws PromhiveError DISCOVERY that names the invalid group and the problem.
 */
export function parseTargetGroups(
  bytes: Uint8Array,
  format: 'json' | 'yaml',
  source: (index: number) => string,
): TargetGroup[] {
  if (bytes.length > limits.configBytesMax) throw invalidGroups(`${bytes.length} bytes, limit ${limits.configBytesMax}`)
  let value: Plain
  try {
    value = format === 'json' ? fromJson(parseJsonText(decodeJsonText(bytes))) : fromYaml(decodeText(bytes))
  } catch (thrown) {
    const [firstLine] = messageOf(thrown).split('\n')
    throw invalidGroups(firstLine!)
  }
  if (value === null) return []
  if (!isList(value)) throw invalidGroups('expected a list of target groups')
  return value.map((group, i) => parseGroup(group, i, source(i), format))
}

function parseGroup(group: Plain, index: number, source: string, format: 'json' | 'yaml'): TargetGroup {
  if (group === null) throw invalidGroups(`nil target group item found (index ${index})`)
  if (!(group instanceof Map)) throw invalidGroups(`group ${index}: expected a map with targets and labels`)

  let targets: Plain = null
  let labels: Plain = null
  for (const [writtenKey, value] of group as ReadonlyMap<string, Plain>) {
    const key = format === 'json' ? writtenKey.toLowerCase() : writtenKey // Go's JSON decoder ignores the case
    if (key === 'targets') targets = value
    else if (key === 'labels') labels = value
    else throw invalidGroups(`group ${index}: unknown field ${JSON.stringify(writtenKey)}`)
  }
  if (targets !== null && !isList(targets)) throw invalidGroups(`group ${index}: targets is not a list`)
  if (labels !== null && !(labels instanceof Map)) throw invalidGroups(`group ${index}: labels is not a map`)

  const targetLabels = (targets ?? []).map((target, targetIndex) => {
    const address = requireText(target, () => `group ${index}: target ${targetIndex}`)
    return labelsFrom([['__address__', address]])
  })
  const labelPairs: [string, string][] = []
  for (const [name, value] of (labels ?? []) as Iterable<[string, Plain]>) {
    if (!isUtf8Name(name)) throw invalidGroups(`group ${index}: ${JSON.stringify(name)} is not a valid label name`)
    labelPairs.push([name, requireText(value, () => `group ${index}: label ${name}`)])
  }
  return { source, targets: targetLabels, labels: labelsFrom(labelPairs) }
}

/** Null counts as ''. `describe` names the value, and is called only for an error. */
function requireText(value: Plain, describe: () => string): string {
  if (value !== null && typeof value !== 'string') throw invalidGroups(`${describe()} is not a string`)
  return value ?? ''
}

function isList(value: Plain): value is readonly Plain[] {
  return Array.isArray(value)
}

function fromJson(value: unknown): Plain {
  if (Array.isArray(value)) return value.map(fromJson)
  if (typeof value === 'object' && value !== null)
    return new Map(Object.entries(value).map(([key, child]) => [key, fromJson(child)]))
  return value as string | number | boolean | null
}

function fromYaml(text: string): Plain {
  const noFileName = ''
  const { root, problems, place } = parseYaml(text, noFileName)
  const [problem] = problems
  if (problem !== undefined) throw new Error(`line ${problem.line}: ${problem.message}`)

  const fromNode = (node: YamlNode): Plain => {
    if (isNull(node)) return null
    if (node.kind === 'scalar') return node.text
    if (node.kind === 'list') return node.items.map(fromNode)
    const entries = new Map<string, Plain>()
    for (const { key, value } of node.pairs) {
      if (entries.has(key.text))
        throw new Error(`line ${place(key.at).line}: key ${JSON.stringify(key.text)} already set in map`)
      entries.set(key.text, fromNode(value))
    }
    return entries
  }
  return fromNode(root)
}

function invalidGroups(reason: string): PromhiveError {
  return new PromhiveError('DISCOVERY', `cannot read target groups: ${reason}`)
}

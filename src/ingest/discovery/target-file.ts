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
 * @throws PromhiveError DISCOVERY that names the invalid group and the problem. `source(i)` is the source of group i.
 */
export function parseTargetGroups(
  bytes: Uint8Array,
  format: 'json' | 'yaml',
  source: (index: number) => string,
): TargetGroup[] {
  if (bytes.length > limits.configBytesMax) throw bad(`${bytes.length} bytes, limit ${limits.configBytesMax}`)
  let value: Plain
  try {
    value = format === 'json' ? fromJson(parseJsonText(decodeJsonText(bytes))) : fromYaml(decodeText(bytes))
  } catch (thrown) {
    throw bad(messageOf(thrown).split('\n')[0]!)
  }
  if (value === null) return []
  if (!isList(value)) throw bad('expected a list of target groups')
  return value.map((group, i) => parseGroup(group, i, source(i), format))
}

function parseGroup(group: Plain, index: number, source: string, format: 'json' | 'yaml'): TargetGroup {
  if (group === null) throw bad(`nil target group item found (index ${index})`)
  if (!(group instanceof Map)) throw bad(`group ${index}: expected a map with targets and labels`)
  let targets: Plain = null
  let labels: Plain = null
  for (const [written, value] of group as ReadonlyMap<string, Plain>) {
    const key = format === 'json' ? written.toLowerCase() : written // Go's JSON decoder ignores the case
    if (key === 'targets') targets = value
    else if (key === 'labels') labels = value
    else throw bad(`group ${index}: unknown field ${JSON.stringify(written)}`)
  }
  if (targets !== null && !isList(targets)) throw bad(`group ${index}: targets is not a list`)
  if (labels !== null && !(labels instanceof Map)) throw bad(`group ${index}: labels is not a map`)
  return {
    source,
    targets: (targets ?? []).map((target, t) =>
      labelsFrom([['__address__', textOf(target, () => `group ${index}: target ${t}`)]]),
    ),
    labels: labelsFrom(
      Array.from((labels ?? new Map()) as ReadonlyMap<string, Plain>, ([name, value]): [string, string] => {
        if (!isUtf8Name(name)) throw bad(`group ${index}: ${JSON.stringify(name)} is not a valid label name`)
        return [name, textOf(value, () => `group ${index}: label ${name}`)]
      }),
    ),
  }
}

function textOf(value: Plain, what: () => string): string {
  if (value !== null && typeof value !== 'string') throw bad(`${what()} is not a string`)
  return value ?? ''
}

function isList(value: Plain): value is readonly Plain[] {
  return Array.isArray(value)
}

function fromJson(value: unknown): Plain {
  if (Array.isArray(value)) return value.map(fromJson)
  if (typeof value === 'object' && value !== null)
    return new Map(Object.entries(value).map(([key, inner]) => [key, fromJson(inner)]))
  return value as string | number | boolean | null
}

function fromYaml(text: string): Plain {
  const { root, problems, place } = parseYaml(text, '')
  if (problems[0] !== undefined) throw new Error(`line ${problems[0].line}: ${problems[0].message}`)
  const fromNode = (node: YamlNode): Plain => {
    if (isNull(node)) return null
    if (node.kind === 'scalar') return node.text
    if (node.kind === 'list') return node.items.map(fromNode)
    const out = new Map<string, Plain>()
    for (const { key, value } of node.pairs) {
      if (out.has(key.text))
        throw new Error(`line ${place(key.at).line}: key ${JSON.stringify(key.text)} already set in map`)
      out.set(key.text, fromNode(value))
    }
    return out
  }
  return fromNode(root)
}

function bad(why: string): PromhiveError {
  return new PromhiveError('DISCOVERY', `cannot read target groups: ${why}`)
}

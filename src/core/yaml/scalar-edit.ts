// Replaces keys and values in the text of a YAML file where they are written. Unlike the edits of text-edit.ts, this
// can rename a key, and a change to an anchored value also applies to its aliases.
import type { YamlPath } from './text-edit.ts'
import type { YamlNode, YamlScalar } from './tree.ts'

/** `path` leads to the map that has the pair. */
export type ScalarPair = Readonly<{ path: YamlPath; key: YamlScalar; value: YamlScalar }>

/** The pairs at any depth whose values are scalars. A pair that aliases repeat is listed once. */
export function pairsIn(root: YamlNode): ScalarPair[] {
  const pairs = new Map<YamlScalar, ScalarPair>()
  const visited = new Set<YamlNode>()
  const visit = (node: YamlNode, path: YamlPath): void => {
    if (node.kind === 'scalar' || visited.has(node)) return
    visited.add(node)
    if (node.kind === 'list') return node.items.forEach((item, index) => visit(item, [...path, index]))
    for (const { key, value } of node.pairs) {
      if (value.kind === 'scalar') pairs.getOrInsert(key, { path, key, value })
      else visit(value, [...path, key.text])
    }
  }
  visit(root, [])
  return [...pairs.values()]
}

const quotedScalar = /"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'/sy

/** The end of a scalar in the text that it was parsed from. Null for a block, and for a plain text of several lines. */
export function endOf(text: string, { at, plain, text: value }: YamlScalar): number | null {
  if (plain) return text.startsWith(value, at) ? at + value.length : null
  quotedScalar.lastIndex = at
  return quotedScalar.test(text) ? quotedScalar.lastIndex : null
}

/** @param replacements the new YAML for scalars of `text`. Those without an `endOf` stay. */
export function replaceScalars(text: string, replacements: ReadonlyMap<YamlScalar, string>): string {
  let edited = text
  for (const [scalar, yaml] of [...replacements].sort(([a], [b]) => b.at - a.at)) {
    const end = endOf(text, scalar)
    if (end !== null) edited = edited.slice(0, scalar.at) + yaml + edited.slice(end)
  }
  return edited
}

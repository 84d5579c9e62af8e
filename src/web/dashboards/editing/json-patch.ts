// Rewrites a JSON text so that it has a new value. Everything that is equal in both values keeps its bytes: the order
// of keys, the spelling of numbers and strings, whitespace, and a byte order mark. New parts get the text's indentation
// and line ends.
import { createScanner, parseTree, type Node } from 'jsonc-parser'
import { PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import type { Json } from '../json.ts'

/** `indent` is one level of indentation; '' if the text is on a single line. */
type Source = Readonly<{ text: string; indent: string; newline: string }>
/** A member of an object or an item of a list, and the index that it had in the text, if any. */
type Child = Readonly<{ text: string; was?: number }>

/** @param text must be valid JSON. @throws PromhiveError TOO_LARGE if it is nested too deeply. */
export function patched(text: string, value: unknown): string {
  const start = text.startsWith('\uFEFF') ? 1 : 0
  const json = text.slice(start)
  checkDepth(json)
  const root = parseTree(json)!
  const source = {
    text: json,
    indent: /\n([ \t]+)\S/.exec(json)?.[1] ?? '',
    newline: json.includes('\r\n') ? '\r\n' : '\n',
  }
  return text.slice(0, start + root.offset) + rewritten(source, root, JSON.parse(json), value) + json.slice(endOf(root))
}

/** Checks the nesting depth. Must be called before any recursive function. @throws PromhiveError TOO_LARGE. */
export function checkDepth(json: string): void {
  const scanner = createScanner(json, true)
  for (let depth = 0; scanner.getPosition() < json.length;) {
    scanner.scan()
    const first = json[scanner.getTokenOffset()]
    if (first === '}' || first === ']') depth--
    else if ((first === '{' || first === '[') && ++depth > limits.dashboardDepthMax)
      throw new PromhiveError(
        'TOO_LARGE',
        `cannot edit the dashboard: it is nested deeper than ${limits.dashboardDepthMax} levels`,
      )
  }
}

const endOf = ({ offset, length }: Node): number => offset + length
const isObject = (value: unknown): value is Json => typeof value === 'object' && value !== null && !Array.isArray(value)
const keysOf = (value: Json): string[] => Object.keys(value).filter((key) => value[key] !== undefined)
const has = (value: Json, key: string): boolean => Object.hasOwn(value, key) && value[key] !== undefined

function isEqual(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((one, i) => isEqual(one, b[i]))
  if (!isObject(a) || !isObject(b)) return a === b
  const keys = keysOf(a)
  return keys.length === keysOf(b).length && keys.every((key) => has(b, key) && isEqual(a[key], b[key]))
}

/** The text of `node`, changed from the value `before` to `after`. Unchanged parts keep their text. */
function rewritten(source: Source, node: Node, before: unknown, after: unknown): string {
  if (isEqual(before, after)) return source.text.slice(node.offset, endOf(node))
  let children: readonly Child[] = []
  if ((node.children?.length ?? 0) > 0) {
    if (Array.isArray(before) && Array.isArray(after)) children = itemsOf(source, node.children!, before, after)
    else if (isObject(before) && isObject(after)) children = membersOf(source, node.children!, before, after)
  }
  return children.length === 0 ? printed(source, node, after) : joined(source, node, children)
}

const idOf = (item: unknown): number | undefined =>
  isObject(item) && typeof item['id'] === 'number' ? item['id'] : undefined

/**
 * Rewrites the items of a list. Each new item is paired with an old one: by `id` if that is unique, and otherwise by
 * position, where an unchanged tail of the list is counted from the end.
 */
function itemsOf(
  source: Source,
  nodes: readonly Node[],
  before: readonly unknown[],
  after: readonly unknown[],
): readonly Child[] {
  const common = Math.min(before.length, after.length)
  let head = 0
  let tail = 0
  while (head < common && isEqual(before[head], after[head])) head++
  while (head + tail < common && isEqual(before.at(-1 - tail), after.at(-1 - tail))) tail++
  const byId = Map.groupBy(before.keys(), (i) => idOf(before[i]))
  byId.delete(undefined)
  return after.map((value, i) => {
    // The index of the old item at this position; -1 for an item that was inserted
    const position = i >= after.length - tail ? i + before.length - after.length : i < before.length - tail ? i : -1
    const sameId = byId.get(idOf(value)) ?? []
    const was = sameId.length === 1 ? sameId[0]! : position
    return was < 0
      ? { text: printed(source, nodes[0]!, value) }
      : { text: rewritten(source, nodes[was]!, before[was], value), was }
  })
}

function membersOf(source: Source, nodes: readonly Node[], before: Json, after: Json): readonly Child[] {
  const { text } = source
  const members = nodes.map(({ children }) => ({ key: children![0]!, value: children![1]! }))
  // If a key occurs several times, its last value counts
  const last = new Map(members.map(({ key }, i) => [key.value as string, i]))
  const kept = members.flatMap(({ key, value }, was): Child[] => {
    const name = key.value as string
    if (!has(after, name)) return []
    const own =
      last.get(name) === was
        ? rewritten(source, value, before[name], after[name])
        : text.slice(value.offset, endOf(value))
    return [{ text: text.slice(key.offset, value.offset) + own, was }]
  })
  const colon = text.slice(endOf(members[0]!.key), members[0]!.value.offset)
  const added = keysOf(after).filter((name) => !last.has(name))
  return [
    ...kept,
    ...added.map((name) => ({ text: JSON.stringify(name) + colon + printed(source, nodes[0]!, after[name]) })),
  ]
}

/** Joins the new children with the node's original brackets, commas and whitespace. */
function joined({ text, indent }: Source, node: Node, children: readonly Child[]): string {
  const nodes = node.children!
  const opening = text.slice(node.offset, nodes[0]!.offset)
  const separatorBefore = (i: number): string => text.slice(endOf(nodes[i - 1]!), nodes[i]!.offset)
  // The separator for new children. With only one old child, it copies the whitespace after the opening bracket
  const usual = nodes.length > 1 ? separatorBefore(1) : `,${opening.slice(1) || (indent === '' ? '' : ' ')}`
  // A child keeps the separator that preceded it. New children, and the one that used to be first, had none
  const parts = children.map(
    ({ text: own, was = 0 }, i) => (i === 0 ? '' : was > 0 ? separatorBefore(was) : usual) + own,
  )
  return opening + parts.join('') + text.slice(endOf(nodes.at(-1)!), endOf(node))
}

/** Prints a value with the indentation of the line in which `beside` begins. */
function printed({ text, indent, newline }: Source, beside: Node, value: unknown): string {
  const json = JSON.stringify(value, null, indent)
  if (!json.includes('\n')) return json
  const line = text.slice(text.lastIndexOf('\n', beside.offset) + 1, beside.offset)
  return json.replaceAll('\n', newline + /^[ \t]*/.exec(line)![0])
}

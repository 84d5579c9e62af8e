// Rewrites a JSON text so that it has a new value. Everything that is equal in both values keeps its bytes: the order
// of keys, the spelling of numbers and strings, whitespace, and a byte order mark. New parts get the text's indentation
// and line ends.
import { createScanner, parseTree, type Node } from 'jsonc-parser'
import { PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import type { Json } from '../json.ts'

/** `indent` is one level of indentation; '' if the text is on a single line. */
type Source = Readonly<{ text: string; indent: string; newline: string }>
/** The new text of an object's member or a list's item. A child that is not in the old text has no `oldIndex`. */
type Child = Readonly<{ text: string; oldIndex?: number }>

/** @param text must be valid JSON. @throws PromhiveError TOO_LARGE if it is nested too deeply. */
export function patched(text: string, value: unknown): string {
  const bomLength = text.startsWith('\uFEFF') ? 1 : 0
  const json = text.slice(bomLength)
  checkDepth(json)

  const root = parseTree(json)!
  const [, firstIndent = ''] = /\n([ \t]+)\S/.exec(json) ?? []
  const source = {
    text: json,
    indent: firstIndent,
    newline: json.includes('\r\n') ? '\r\n' : '\n',
  }

  const prefix = text.slice(0, bomLength + root.offset)
  const suffix = json.slice(endOf(root))
  return prefix + rewriteNode(source, root, JSON.parse(json), value) + suffix
}

/** Checks the nesting depth. Must be called before any recursive function. @throws PromhiveError TOO_LARGE. */
export function checkDepth(json: string): void {
  const skipsWhitespace = true
  const scanner = createScanner(json, skipsWhitespace)
  let depth = 0
  while (scanner.getPosition() < json.length) {
    scanner.scan()
    const firstCharacter = json[scanner.getTokenOffset()]
    if (firstCharacter === '}' || firstCharacter === ']') depth--
    else if (firstCharacter === '{' || firstCharacter === '[') depth++

    if (depth > limits.dashboardDepthMax)
      throw new PromhiveError(
        'TOO_LARGE',
        `cannot edit the dashboard: it is nested deeper than ${limits.dashboardDepthMax} levels`,
      )
  }
}

const endOf = ({ offset, length }: Node): number => offset + length
const isObject = (value: unknown): value is Json => typeof value === 'object' && value !== null && !Array.isArray(value)
const definedKeys = (value: Json): string[] => Object.keys(value).filter((key) => value[key] !== undefined)
const hasDefined = (value: Json, key: string): boolean => Object.hasOwn(value, key) && value[key] !== undefined

function isEqual(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isEqual(item, b[i]))
  if (!isObject(a) || !isObject(b)) return a === b
  const keys = definedKeys(a)
  return keys.length === definedKeys(b).length && keys.every((key) => hasDefined(b, key) && isEqual(a[key], b[key]))
}

/** The text of `node`, changed from the value `before` to `after`. Unchanged parts keep their text. */
function rewriteNode(source: Source, node: Node, before: unknown, after: unknown): string {
  if (isEqual(before, after)) return source.text.slice(node.offset, endOf(node))

  let children: readonly Child[] = []
  if ((node.children?.length ?? 0) > 0) {
    if (Array.isArray(before) && Array.isArray(after)) children = rewriteItems(source, node.children!, before, after)
    else if (isObject(before) && isObject(after)) children = rewriteMembers(source, node.children!, before, after)
  }
  return children.length === 0 ? printValue(source, node, after) : joinChildren(source, node, children)
}

const idOf = (item: unknown): number | undefined =>
  isObject(item) && typeof item['id'] === 'number' ? item['id'] : undefined

/**
 * Rewrites the items of a list. Each new item is paired with an old one: by `id` if that is unique, and otherwise by
 * position, where an unchanged tail of the list is counted from the end.
 */
function rewriteItems(
  source: Source,
  nodes: readonly Node[],
  before: readonly unknown[],
  after: readonly unknown[],
): readonly Child[] {
  const commonLength = Math.min(before.length, after.length)
  let equalHeadLength = 0
  let equalTailLength = 0
  while (equalHeadLength < commonLength && isEqual(before[equalHeadLength], after[equalHeadLength])) equalHeadLength++
  while (
    equalHeadLength + equalTailLength < commonLength &&
    isEqual(before.at(-1 - equalTailLength), after.at(-1 - equalTailLength))
  )
    equalTailLength++

  const oldIndexesById = Map.groupBy(before.keys(), (i) => idOf(before[i]))
  oldIndexesById.delete(undefined)

  // Null for an item that was inserted
  const oldIndexByPosition = (newIndex: number): number | null => {
    const isInEqualTail = newIndex >= after.length - equalTailLength
    if (isInEqualTail) return newIndex + before.length - after.length
    return newIndex < before.length - equalTailLength ? newIndex : null
  }

  return after.map((value, newIndex) => {
    const withSameId = oldIndexesById.get(idOf(value)) ?? []
    const oldIndex = withSameId.length === 1 ? withSameId[0]! : oldIndexByPosition(newIndex)
    if (oldIndex === null) return { text: printValue(source, nodes[0]!, value) }
    return { text: rewriteNode(source, nodes[oldIndex]!, before[oldIndex], value), oldIndex }
  })
}

/** Rewrites the members of an object. Old ones keep their order, and new ones follow them. */
function rewriteMembers(source: Source, nodes: readonly Node[], before: Json, after: Json): readonly Child[] {
  const { text } = source
  const members = nodes.map(({ children }) => {
    const [key, value] = children!
    return { key: key!, value: value! }
  })
  // If a key occurs several times, its last value counts, and the earlier ones keep their text
  const lastIndexByName = new Map(members.map(({ key }, i) => [key.value as string, i]))

  const oldMembers = members.flatMap(({ key, value }, oldIndex): Child[] => {
    const name = key.value as string
    if (!hasDefined(after, name)) return []
    const valueText =
      lastIndexByName.get(name) === oldIndex
        ? rewriteNode(source, value, before[name], after[name])
        : text.slice(value.offset, endOf(value))
    return [{ text: text.slice(key.offset, value.offset) + valueText, oldIndex }]
  })

  // New members copy the spacing around the first member's colon
  const colon = text.slice(endOf(members[0]!.key), members[0]!.value.offset)
  const newMembers = definedKeys(after)
    .filter((name) => !lastIndexByName.has(name))
    .map((name) => ({ text: JSON.stringify(name) + colon + printValue(source, nodes[0]!, after[name]) }))
  return [...oldMembers, ...newMembers]
}

/** Joins the new children with the node's original brackets, commas and whitespace. */
function joinChildren({ text, indent }: Source, node: Node, children: readonly Child[]): string {
  const nodes = node.children!
  const opening = text.slice(node.offset, nodes[0]!.offset)
  const closing = text.slice(endOf(nodes.at(-1)!), endOf(node))
  const separatorBefore = (oldIndex: number): string => text.slice(endOf(nodes[oldIndex - 1]!), nodes[oldIndex]!.offset)

  // With only one old child, there is no separator to copy. The whitespace after the opening bracket serves instead
  const spacing = opening.slice(1) || (indent === '' ? '' : ' ')
  const defaultSeparator = nodes.length > 1 ? separatorBefore(1) : `,${spacing}`

  const parts = children.map(({ text: childText, oldIndex }, newIndex) => {
    if (newIndex === 0) return childText
    // A child keeps the separator that preceded it. New children, and the one that used to be first, had none
    const hadSeparator = oldIndex !== undefined && oldIndex > 0
    return (hadSeparator ? separatorBefore(oldIndex) : defaultSeparator) + childText
  })
  return opening + parts.join('') + closing
}

/** Prints a value with the indentation of the line in which `beside` begins. */
function printValue({ text, indent, newline }: Source, beside: Node, value: unknown): string {
  const json = JSON.stringify(value, null, indent)
  if (!json.includes('\n')) return json
  const line = text.slice(text.lastIndexOf('\n', beside.offset) + 1, beside.offset)
  const [lineIndent] = /^[ \t]*/.exec(line)!
  return json.replaceAll('\n', newline + lineIndent)
}

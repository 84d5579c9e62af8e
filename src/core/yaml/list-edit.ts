// Changes or removes one item of a list in a YAML text, and keeps the comments of the others.
import { isAlias, isMap, isNode, isScalar, isSeq, parseDocument, visit, type Document, type YAMLMap } from 'yaml'
import type { Steps } from '../base/steps.ts'
import { strictYaml } from './go-dialect.ts'
import { listItems } from './list-items.ts'

/** The keys that lead to a value in nested maps. */
export type KeyPath = readonly string[]

/**
 * Copies the first item of the list `key` in `source` to a position of that list in `text`. The position after the last
 * item appends it. Null if that is not possible, for example because the replaced item has an anchor that others use.
 * @param changedPaths the paths of the only values in which the new item differs from the old one. The other values
 * keep their spelling and comments. With null, the whole item is replaced.
 */
export function* withListItem(
  text: string,
  key: string,
  index: number,
  source: string,
  changedPaths: readonly KeyPath[] | null,
): Steps<string | null> {
  if (changedPaths?.length === 0) return text
  // In this rewriting of the text every value is on one line, so that the indentation shows where the items are
  const strict = yield* strictYaml(text)
  const items = yield* listItems(strict, key)
  const position = Math.min(index, items.length - 1)
  const item = items[position]
  if (item === undefined) return editWholeDocument(text, key, index, source, changedPaths)

  // Parsing and printing a document cannot be done in steps. So edit a small document with only one item: the replaced
  // one, or the last one when appending
  const itemStart = strict.originalAt(item.start)
  const lines = withoutTrailingEmptyLines(text.slice(itemStart, strict.originalAt(item.end)))
  const edited = editWholeDocument(`${key}:\n${lines}`, key, index - position, source, changedPaths)
  if (edited === null) return null

  // The library indents items by two spaces. Restores the file's own indentation, and removes the line with the key
  const indented = edited.replaceAll('\n  ', `\n${' '.repeat(item.column)}`).slice(`${key}:\n`.length)
  const textThroughItem = text.slice(0, itemStart) + indented
  const result = textThroughItem + text.slice(itemStart + lines.length)

  // A block scalar at the end of the item would take in an indented comment that follows
  const strictResult = yield* strictYaml(result)
  const strictThroughItem = yield* strictYaml(textThroughItem)
  const isIntact = strictResult.text.startsWith(strictThroughItem.text)
  return isIntact ? result : editWholeDocument(text, key, index, source, changedPaths)
}

/**
 * Removes an item of the list `key`, with the comment lines directly above it. Null if there is no such item, or if it
 * has an anchor that others use.
 */
export function* withoutListItem(text: string, key: string, index: number): Steps<string | null> {
  const strict = yield* strictYaml(text)
  const item = (yield* listItems(strict, key))[index]
  if (item === undefined) {
    const document = parseDocument(text, { schema: 'failsafe' })
    return isSeq(document.get(key)) && document.deleteIn([key, index]) ? printed(document) : null
  }

  const linesBefore = text.slice(0, strict.originalAt(item.start)).split(/(?<=\n)/)
  // A line that is indented further may be the end of a block scalar
  const ownComment = `${' '.repeat(item.column)}#`
  while (linesBefore.at(-1)!.startsWith(ownComment)) linesBefore.pop()
  return linesBefore.join('') + text.slice(strict.originalAt(item.end))
}

/** Removes the empty lines at the end, unless a block scalar has a `+` in its header: they may then be its value. */
function withoutTrailingEmptyLines(lines: string): string {
  const keepsFinalLineEnds = /[|>]\d?\+/.test(lines)
  if (keepsFinalLineEnds) return lines
  const lastLineEnd = lines.indexOf('\n', lines.trimEnd().length)
  return lastLineEnd === -1 ? lines : lines.slice(0, lastLineEnd + 1)
}

/** Does the work of `withListItem` in one step, by parsing and printing the whole text. */
function editWholeDocument(
  text: string,
  key: string,
  index: number,
  source: string,
  changedPaths: readonly KeyPath[] | null,
): string | null {
  // In this schema all scalars are texts, so they are printed as they were written
  const document = parseDocument(text, { schema: 'failsafe' })
  const list = document.get(key)
  const item = parseDocument(source, { schema: 'failsafe' }).getIn([key, 0])
  if (!isSeq(list) || !isNode(item) || index > list.items.length) return null

  const replaced = list.items[index]
  if (changedPaths !== null && isSelfContained(replaced) && isSelfContained(item))
    for (const path of changedPaths) copyValue(item, replaced, path)
  else {
    if (isNode(replaced)) item.commentBefore = replaced.commentBefore ?? null
    list.items[index] = item
  }

  return printed(document)
}

function printed(document: Document): string | null {
  try {
    return document.toString({ lineWidth: 0 })
  } catch {
    return null // for example, an alias has lost its anchor
  }
}

/** Whether this is a map without anchors, aliases and merge keys, so that each value is in one place. */
function isSelfContained(map: unknown): map is YAMLMap {
  if (!isMap(map)) return false
  let isShared = false
  visit(map, {
    Node(_, node) {
      isShared ||= isAlias(node) || node.anchor !== undefined || (isScalar(node) && node.value === '<<')
    },
  })
  return !isShared
}

function copyValue(from: YAMLMap, to: YAMLMap, path: KeyPath): void {
  const parent = path.slice(0, -1)
  // A key without a value, such as `labels:`, is not a map yet
  if (parent.length > 0 && !isMap(to.getIn(parent))) to.deleteIn(parent)

  const keepScalarNode = true
  const value = from.getIn(path, keepScalarNode)
  const oldValue = to.getIn(path, keepScalarNode)
  if (isNode(value) && isNode(oldValue)) value.comment ??= oldValue.comment ?? null

  // A new key is copied as a node, so that it keeps its quotes
  const siblings = parent.length === 0 ? from : from.getIn(parent)
  const pair = isMap(siblings)
    ? siblings.items.find(({ key }) => isScalar(key) && key.value === path.at(-1))
    : undefined
  if (pair !== undefined) to.setIn([...parent, pair.key], value)
  else if (oldValue !== undefined) to.deleteIn(path)
}

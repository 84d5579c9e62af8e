// Changes one item of a list in a YAML text, and keeps the comments of the others.
import { isNode, isSeq, parseDocument } from 'yaml'

/**
 * Copies the first item of the list `key` in `source` to a position of that list in `text`. The position after the last item appends it.
 * Null if that is not possible, for example because the replaced item has an anchor that others use.
 */
export function withListItem(text: string, key: string, index: number, source: string): string | null {
  // In this schema all scalars are texts, so they are printed as they were written
  const document = parseDocument(text, { schema: 'failsafe' })
  const list = document.get(key)
  const item = parseDocument(source, { schema: 'failsafe' }).getIn([key, 0])
  if (!isSeq(list) || !isNode(item) || index > list.items.length) return null
  const replaced = list.items[index]
  if (isNode(replaced)) item.commentBefore = replaced.commentBefore ?? null
  list.items[index] = item
  try {
    return document.toString({ lineWidth: 0 })
  } catch {
    return null
  }
}

// Finds the items of a list at the top level without parsing them, so that only the changed ones of a long list need to
// be parsed. In a strict text (go-dialect.ts), each scalar and each collection in brackets is on one line. So the
// indentation alone shows where an item ends.
import { sha256Hex } from '../base/digests.ts'
import type { Steps } from '../base/steps.ts'
import type { StrictYaml } from './go-dialect.ts'

/** The whole lines of an item in a strict text, without the comments after it. `column` is that of its dash, from 0. */
export type ItemLines = { readonly start: number; end: number; readonly column: number }

const linesPerStep = 1_000

/** Empty if the list is missing or in brackets, or if its items may depend on other parts of the text. */
export function* listItems({ text, isSimple }: StrictYaml, key: string): Steps<readonly ItemLines[]> {
  // Only in a simple text, which is one document without anchors, aliases and tags, are the items independent
  if (!isSimple) return []
  // The line with the key, which has nothing else but a comment
  const keyLine = new RegExp(String.raw`(?:^|\n)${key}:(?: +#[^\n]*| *\r?)\n`).exec(text)
  if (keyLine === null) return []

  const items: ItemLines[] = []
  const indentation = / */y
  let end = keyLine.index + keyLine[0].length
  for (let lineCount = 1; end < text.length; lineCount++) {
    if (lineCount % linesPerStep === 0) yield
    const start = end
    const lineFeed = text.indexOf('\n', start)
    end = lineFeed === -1 ? text.length : lineFeed + 1

    indentation.lastIndex = start
    indentation.test(text)
    const contentStart = indentation.lastIndex
    const isEmptyOrComment = contentStart === end || '#\r\n'.includes(text[contentStart]!)
    if (isEmptyOrComment) continue

    const column = contentStart - start
    const lastItem = items.at(-1)
    if (lastItem !== undefined && column > lastItem.column) {
      lastItem.end = end
      continue
    }
    const isInListColumn = lastItem === undefined || column === lastItem.column
    if (isInListColumn && /^-[ \r\n]/.test(text.slice(contentStart, contentStart + 2))) {
      items.push({ start, end, column })
      continue
    }

    // The list ends at the next top-level key. Anything else is left to the parser
    const isTopLevelKey = /[a-z]/.test(text[start]!)
    return isTopLevelKey ? items : []
  }
  return items
}

/** The items that the caller has parsed before, in the top-level list `key`. Equal digests mean equal values. */
export type KnownItems = Readonly<{ key: string; has: (digest: string) => boolean }>

/** Removes the known items from the text. `digests` has an entry for every item of the list, in order. */
export function* withoutKnownItems(
  strict: StrictYaml,
  knownItems: KnownItems,
): Steps<Readonly<{ text: string; digests: readonly string[] }>> {
  const digests: string[] = []
  const parts: string[] = []
  let copiedUntil = 0
  for (const { start, end } of yield* listItems(strict, knownItems.key)) {
    yield
    const digest = sha256Hex(strict.text.slice(start, end))
    digests.push(digest)
    if (!knownItems.has(digest)) continue
    parts.push(strict.text.slice(copiedUntil, start))
    copiedUntil = end
  }
  return { text: [...parts, strict.text.slice(copiedUntil)].join(''), digests }
}

// Finds the items of a list at the top level without parsing them, so that only the changed ones of a long list need to
// be parsed. In a strict text (go-dialect.ts), each scalar and each collection in brackets is on one line. So the
// indentation alone shows where an item ends.
import { hexOf, sha256 } from '../base/digests.ts'
import type { Steps } from '../base/steps.ts'
import type { StrictYaml } from './go-dialect.ts'

/** The whole lines of an item in a strict text, without the comments after it. `column` is that of its dash, from 0. */
export type ItemLines = { readonly start: number; end: number; readonly column: number }

const linesPerStep = 1_000

/** Empty if the list is missing or in brackets, or if its items may depend on other parts of the text. */
export function* listItems({ text, isSimple }: StrictYaml, key: string): Steps<readonly ItemLines[]> {
  // A simple text is one document without anchors, aliases and tags
  const header = isSimple ? new RegExp(String.raw`(?:^|\n)${key}:(?: +#[^\n]*| *\r?)\n`).exec(text) : null
  if (header === null) return []
  const items: ItemLines[] = []
  const indentation = / */y
  for (let start = header.index + header[0].length, end = 0, lines = 1; start < text.length; start = end, lines++) {
    if (lines % linesPerStep === 0) yield
    end = text.indexOf('\n', start) + 1 || text.length
    indentation.lastIndex = start
    indentation.test(text)
    const at = indentation.lastIndex
    // Skips empty lines and comments
    if (at === end || '#\r\n'.includes(text[at]!)) continue
    const column = at - start
    const last = items.at(-1)
    if (last !== undefined && column > last.column) last.end = end
    else if (column === (last?.column ?? column) && /^-[ \r\n]/.test(text.slice(at, at + 2)))
      items.push({ start, end, column })
    // The list ends at the next top-level key. Anything else is left to the parser
    else return /[a-z]/.test(text[start]!) ? items : []
  }
  return items
}

/** `key` names a list at the top level. Items with the same digest have the same value. */
export type KnownItems = Readonly<{ key: string; has: (digest: string) => boolean }>

/** Removes the known items from the text. `digests` has an entry for every item of the list, in order. */
export function* withoutKnownItems(
  strict: StrictYaml,
  known: KnownItems,
): Steps<Readonly<{ text: string; digests: readonly string[] }>> {
  const digests: string[] = []
  const parts: string[] = []
  let copied = 0
  for (const { start, end } of yield* listItems(strict, known.key)) {
    yield
    const digest = hexOf(sha256(strict.text.slice(start, end)))
    digests.push(digest)
    if (!known.has(digest)) continue
    parts.push(strict.text.slice(copied, start))
    copied = end
  }
  return { text: [...parts, strict.text.slice(copied)].join(''), digests }
}

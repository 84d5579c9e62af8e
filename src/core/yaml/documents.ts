// Runs the parser of the `yaml` package in steps. Its lexer and parser are incremental, but its composer takes a whole
// document at once. So the finished items of open lists are taken from the parser, and composed as small documents. An
// alias stands in for them:
//
//   - a              - *‹a, b›
//   - b      ──▶     - c
//   - c              - d…
//   - d…
//
// This also saves garbage collection: the tokens of those items, which are many times larger than the text, become
// garbage before the collector has to move them.
import { Composer, isAlias, isSeq, Lexer, Parser } from 'yaml'
import type { CST, Document, Node, YAMLError, YAMLSeq } from 'yaml'
import { appendAll } from '../base/append-all.ts'
import type { Steps } from '../base/steps.ts'

export type FirstDocument = Readonly<{
  /** Its lists must be read with `itemsOf`. */
  contents: Node | null
  errors: readonly YAMLError[]
  /** The number of documents in the text. */
  count: number
  itemsOf: (list: YAMLSeq) => readonly unknown[]
}>

type ListToken = CST.BlockSequence | CST.FlowCollection

const options = {
  schema: 'failsafe',
  resolveKnownTags: false,
  uniqueKeys: false,
  prettyErrors: false,
  logLevel: 'silent',
} as const
/** The parser may still move comments between the last items of a list. */
const openItems = 2
/**
 * Only this many open levels are searched for lists. Deeper nesting is refused later anyway, and searching all levels
 * in each step would take quadratic time.
 */
const levelsMax = 128

/**
 * Null if the text has no document.
 * @param lexemesPerStep the default takes about a millisecond.
 * @throws RangeError if the text is nested too deeply.
 */
export function* firstDocument(text: string, lexemesPerStep = 1_000): Steps<FirstDocument | null> {
  const parser = new Parser()
  const composer = new Composer(options)
  const lists = new ComposedLists()
  const documents: Document.Parsed[] = []
  // With a %TAG directive, lists are not divided: items composed on their own would lack the prefixes that it defines
  let mayDivide = true
  // Whether the parser is still in the first document, whose errors are the only ones reported
  let isFirst = true
  const compose = (token: CST.Token): void => {
    if (token.type === 'directive' && token.source.startsWith('%TAG')) mayDivide = false
    if (token.type === 'document') isFirst = false
    appendAll(documents, [...composer.next(token)])
  }
  const errors: YAMLError[] = []
  let lexemes = 0
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) compose(token)
    if (++lexemes % lexemesPerStep !== 0) continue
    for (const token of mayDivide ? parser.stack.slice(0, levelsMax) : []) {
      const found = isList(token) ? lists.takeFinished(token) : []
      if (isFirst) appendAll(errors, found)
    }
    yield
  }
  for (const token of parser.end()) compose(token)
  appendAll(documents, [...composer.end()])
  const [first] = documents
  if (first === undefined) return null
  return {
    contents: first.contents,
    errors: errors.length === 0 ? first.errors : [...errors, ...first.errors].sort((a, b) => a.pos[0] - b.pos[0]),
    count: documents.length,
    itemsOf: (list) => lists.itemsOf(list),
  }
}

function isList(token: CST.Token): token is ListToken {
  return token.type === 'block-seq' || (token.type === 'flow-collection' && token.start.type === 'flow-seq-start')
}

/** The first items of lists, which have been composed already. */
class ComposedLists {
  /** The composed items of each list, by the name of its alias. The name has a space, so no real alias can equal it. */
  readonly #items = new Map<string, unknown[]>()

  itemsOf({ items }: YAMLSeq): readonly unknown[] {
    const composed = isAlias(items[0]) ? this.#items.get(items[0].source) : undefined
    return composed?.concat(items.slice(1)) ?? items
  }

  /** Replaces the finished items of an open list by an alias. Returns their errors. */
  takeFinished(list: ListToken): readonly YAMLError[] {
    const name = `list ${list.offset}`
    const earlier = this.#items.get(name)
    // After an earlier call, the list begins with the alias, which is not a real item
    const skipped = earlier === undefined ? 0 : 1
    if (list.items.length <= skipped + openItems) return []
    const { contents, errors } = composeAlone(list, list.items.splice(0, list.items.length - openItems))
    const items = earlier ?? []
    if (isSeq(contents)) appendAll(items, contents.items.slice(skipped))
    this.#items.set(name, items)
    // Some errors are reported where the previous item ends
    const end = (items.at(-1) as Node | undefined)?.range?.[2] ?? list.offset
    const { indent } = list
    const dash: CST.SourceToken[] =
      list.type === 'block-seq' ? [{ type: 'seq-item-ind', offset: end, indent, source: '-' }] : []
    list.items.unshift({
      start: dash,
      value: { type: 'alias', offset: end - name.length - 1, indent, source: `*${name}` },
    })
    return errors
  }
}

/** Composes some items of a list as a document that has only these. */
function composeAlone(list: ListToken, items: CST.CollectionItem[]): Document.Parsed {
  const { offset, indent } = list
  const end = list.type === 'flow-collection' && { end: [{ type: 'flow-seq-end', offset, indent, source: ']' }] }
  // A parser completes the items of a list only when it closes the list
  const closing = new Parser()
  closing.stack.push({ type: 'document', offset, start: [] }, { ...list, items, ...end } as ListToken)
  return [...new Composer(options).compose(closing.end())][0]!
}

// Runs the parser of the `yaml` package in steps, between which other work can run. The package has three stages: the
// lexer makes lexemes of the text, the parser makes a tree of tokens, and the composer makes a document. The first two
// are incremental, but the composer takes a whole document at once. So the finished items of lists that are still open
// are taken from the parser, and composed as small documents. A YAML alias stands in for them:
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
/** The last items of an open list stay with the parser, which may still move comments between them. */
const unfinishedItems = 2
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
  let isInFirstDocument = true
  const compose = (token: CST.Token): void => {
    if (token.type === 'directive' && token.source.startsWith('%TAG')) mayDivide = false
    if (token.type === 'document') isInFirstDocument = false
    appendAll(documents, [...composer.next(token)])
  }
  const earlyErrors: YAMLError[] = []
  const composeFinishedItems = (): void => {
    for (const openList of parser.stack.slice(0, levelsMax).filter(isList)) {
      const errors = lists.takeFinished(openList)
      if (isInFirstDocument) appendAll(earlyErrors, errors)
    }
  }

  let lexemeCount = 0
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) compose(token)
    lexemeCount++
    if (lexemeCount % lexemesPerStep !== 0) continue
    if (mayDivide) composeFinishedItems()
    yield
  }
  for (const token of parser.end()) compose(token)
  appendAll(documents, [...composer.end()])

  const [first] = documents
  if (first === undefined) return null
  return {
    contents: first.contents,
    errors: earlyErrors.length === 0 ? first.errors : [...earlyErrors, ...first.errors].sort(byOffset),
    count: documents.length,
    itemsOf: (list) => lists.itemsOf(list),
  }
}

function byOffset({ pos: [aStart] }: YAMLError, { pos: [bStart] }: YAMLError): number {
  return aStart - bStart
}

function isList(token: CST.Token): token is ListToken {
  return token.type === 'block-seq' || (token.type === 'flow-collection' && token.start.type === 'flow-seq-start')
}

/** The first items of lists, which have been composed already. */
class ComposedLists {
  /** The composed items of each list, by the name of its alias. The name has a space, so no real alias can equal it. */
  readonly #itemsByAlias = new Map<string, unknown[]>()

  /** All items of a list: those that its alias stands for, if it has one, and then the others. */
  itemsOf({ items }: YAMLSeq): readonly unknown[] {
    const composed = isAlias(items[0]) ? this.#itemsByAlias.get(items[0].source) : undefined
    return composed?.concat(items.slice(1)) ?? items
  }

  /** Replaces the finished items of an open list by an alias. Returns their errors. */
  takeFinished(list: ListToken): readonly YAMLError[] {
    const aliasName = `list ${list.offset}`
    const earlierItems = this.#itemsByAlias.get(aliasName)
    // After an earlier call, the list begins with the alias, which is not a real item
    const aliasCount = earlierItems === undefined ? 0 : 1
    if (list.items.length <= aliasCount + unfinishedItems) return []

    const finishedItems = list.items.splice(0, list.items.length - unfinishedItems)
    const { contents, errors } = composeAlone(list, finishedItems)
    const items = earlierItems ?? []
    if (isSeq(contents)) appendAll(items, contents.items.slice(aliasCount))
    this.#itemsByAlias.set(aliasName, items)

    // The alias must end where the last composed item ends, because some errors of the next item are reported there
    const lastItem = items.at(-1) as Node | undefined
    const [, , end = list.offset] = lastItem?.range ?? []
    const { indent } = list
    const source = `*${aliasName}`
    const dash: CST.SourceToken[] =
      list.type === 'block-seq' ? [{ type: 'seq-item-ind', offset: end, indent, source: '-' }] : []
    list.items.unshift({ start: dash, value: { type: 'alias', offset: end - source.length, indent, source } })
    return errors
  }
}

/** Composes some items of a list as a document that has only these. */
function composeAlone(list: ListToken, items: CST.CollectionItem[]): Document.Parsed {
  const { offset, indent } = list
  const closingBracket = { type: 'flow-seq-end', offset, indent, source: ']' }
  const partialList = { ...list, items, ...(list.type === 'flow-collection' && { end: [closingBracket] }) } as ListToken

  // A parser completes the items of a list only when it closes the list. So a new one gets the list, and ends at once
  const parser = new Parser()
  parser.stack.push({ type: 'document', offset, start: [] }, partialList)
  const [document] = [...new Composer(options).compose(parser.end())]
  return document!
}

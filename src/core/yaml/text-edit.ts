// Edits a YAML file that a person maintains. Only the lines of the edited value change, so comments, order, quotes,
// indentation and line ends stay as they are. Printing a parsed document again would not keep these.
//
// Each edit is verified: the new text must parse to the old data with exactly that edit. This refuses whatever the
// splicing gets wrong, such as a change to a value that an alias repeats elsewhere.
// tidy: node: the comparison depends only on its arguments
import { isDeepStrictEqual } from 'node:util'
import { isCollection, isMap, isNode, isPair, isScalar, isSeq, parseDocument, stringify, visit } from 'yaml'
import type { Node, Pair, YAMLMap, YAMLSeq } from 'yaml'
import { failure, success, type Result } from '../base/result.ts'
import { finishSteps } from '../base/steps.ts'
import { strictYaml } from './go-dialect.ts'
import { isNull } from './scalar.ts'
import { parseYaml, type YamlNode } from './tree.ts'

/** The keys of maps and the indexes of lists that lead to a value. */
export type YamlPath = readonly (string | number)[]

/** `yaml` is the text of the new value, not indented. It may have comments. `printYaml` makes it of data. */
export type YamlEdit =
  /** Replaces a value, or adds its key at the end of the map. Missing maps on the path are created. */
  | Readonly<{ kind: 'set'; path: YamlPath; yaml: string }>
  /**
   * Adds an item to the list at `path`, by default at its end. A missing list is created. If `yaml` has aliases of the
   * file's anchors, `expanded` has their values instead.
   */
  | Readonly<{ kind: 'insert'; path: YamlPath; yaml: string; index?: number; expanded?: string }>
  /** Removes a key or an item. The comments above it stay. */
  | Readonly<{ kind: 'remove'; path: YamlPath }>

/** The content of a file, with aliases and merge keys resolved. Numbers and booleans are texts too. */
export type YamlData = string | null | YamlData[] | { [key: string]: YamlData }

/** Quotes the texts that YAML 1.1 would read as something else. Each value is on one line. */
export const printYaml = (data: unknown): string =>
  stringify(data, {
    version: '1.1',
    lineWidth: 0,
    blockQuote: false,
    doubleQuotedAsJSON: true,
    aliasDuplicateObjects: false,
  })

/** The problem never quotes the text, which may have secrets. */
export function readYamlData(text: string): Result<YamlData> {
  const { root, problems } = parseYaml(text, '')
  const [problem] = problems
  return problem === undefined ? success(dataOf(root)) : failure(`line ${problem.line}: ${problem.message}`)
}

/** Applies the edits in order: the path of each refers to the result of those before it. */
export function editYaml(original: string, edits: readonly YamlEdit[]): Result<string> {
  let text = original
  for (const edit of edits) {
    const before = readYamlData(text)
    if (before.problem !== null) return before

    const edited = new Layout(text).apply(edit)
    const isExact = edited !== null && isDeepStrictEqual(readYamlData(edited).value, editedData(before.value, edit))
    if (!isExact) return failure(`${edit.path.join('.')} uses an anchor, an alias or an unusual layout`)
    text = edited
  }
  return success(text)
}

function dataOf(node: YamlNode): YamlData {
  if (node.kind === 'list') return node.items.map(dataOf)
  if (node.kind === 'map') return Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, dataOf(value)]))
  return isNull(node) ? null : node.text
}

/** What the edit means. Undefined if its path does not fit the data. */
function editedData(data: YamlData, edit: YamlEdit): unknown {
  const [step, ...rest] = edit.path
  if (step === undefined) {
    if (edit.kind === 'remove') return undefined
    const { value } = readYamlData((edit.kind === 'insert' && edit.expanded) || edit.yaml)
    if (edit.kind === 'set') return value
    const items = data ?? []
    return Array.isArray(items) ? items.toSpliced(edit.index ?? items.length, 0, value) : undefined
  }

  const isRemoved = edit.kind === 'remove' && rest.length === 0
  const editedChild = (child: YamlData = null): unknown => editedData(child, { ...edit, path: rest })
  if (typeof data === 'string') return undefined
  if (Array.isArray(data)) {
    const index = Number(step)
    const items: unknown[] = data
    return isRemoved ? items.toSpliced(index, 1) : items.toSpliced(index, 1, editedChild(data[index]))
  }
  const entries = new Map(Object.entries(data ?? {}))
  const child = entries.get(String(step))
  entries.delete(String(step))
  return Object.fromEntries(isRemoved ? entries : [...entries, [step, editedChild(child)]])
}

type Collection = YAMLMap | YAMLSeq
/** A pair of a map, or an item of a list with its dash. The offsets are those of the file. */
type Entry = Readonly<{ key: string | number; value: unknown; start: number; end: number }>

const indentation = '  '

/** Knows where the values of one text are, and splices it. */
class Layout {
  readonly #text: string
  readonly #lineEnd: string
  readonly #root: Node | null
  readonly #originalAt: (at: number) => number

  constructor(text: string) {
    const strict = finishSteps(strictYaml(text))
    this.#text = text
    this.#lineEnd = /\r\n?|\n/.exec(text)?.[0] ?? '\n'
    this.#root = parseDocument(strict.text, { schema: 'failsafe', keepSourceTokens: true, uniqueKeys: false }).contents
    this.#originalAt = (at) => strict.originalAt(at)
  }

  /** Null if the path leads through something that cannot be edited. */
  apply(edit: YamlEdit): string | null {
    const { path } = edit
    const asValue = edit.kind === 'remove' ? '' : edit.kind === 'insert' ? itemText(edit.yaml) : edit.yaml
    if (!isCollection(this.#root)) return this.#addLines(this.#text.length, nestedText(path, asValue), 0)

    let collection: Collection = this.#root
    for (const [depth, step] of path.entries()) {
      const entries = this.#entriesOf(collection)
      const entry = entries.find(({ key }) => key === step)
      const rest = path.slice(depth + 1)
      if (entry === undefined) {
        if (edit.kind === 'remove' || !isMap(collection)) return null
        return this.#insert(collection, entries.length, nestedText([step, ...rest], asValue))
      }

      if (rest.length === 0 && edit.kind === 'set') return this.#replace(collection, entry, asValue)
      if (rest.length === 0 && edit.kind === 'remove') return this.#remove(collection, entry)
      if (!isCollection(entry.value) || entry.value.items.length === 0)
        return this.#replace(collection, entry, nestedText(rest, asValue))

      const removesOnlyEntry = edit.kind === 'remove' && rest.length === 1 && entry.value.items.length === 1
      if (removesOnlyEntry) return this.#replace(collection, entry, isMap(entry.value) ? '{}' : '[]')
      collection = entry.value
    }
    return edit.kind === 'insert' ? this.#insert(collection, edit.index ?? collection.items.length, asValue) : null
  }

  #entriesOf(collection: Collection): Entry[] {
    const { srcToken } = collection
    const dashes =
      srcToken?.type === 'block-seq'
        ? srcToken.items.flatMap(({ start }) => start.filter(({ type }) => type === 'seq-item-ind'))
        : []
    return collection.items.map((item, index) => {
      const { key, value } = isPair(item) ? (item as Pair) : { key: null, value: item }
      const start = this.#originalAt(dashes[index]?.offset ?? ((key ?? value) as Node | null)?.range?.[0] ?? 0)
      // Without a value, the entry ends after its colon or dash
      const indicatorEnd = key === null ? start + 1 : this.#text.indexOf(':', this.#endOf(key) ?? start) + 1
      return { key: isScalar(key) ? String(key.value) : index, value, start, end: this.#endOf(value) ?? indicatorEnd }
    })
  }

  /** The end of a value's last character, without comments and line ends. Null for an absent value. */
  #endOf(node: unknown): number | null {
    if (isCollection(node) && !node.flow) return this.#entriesOf(node).at(-1)!.end
    const [start = 0, end = 0] = (isNode(node) && node.range) || []
    if (start === end) return null
    // `strictYaml` replaces a block scalar together with its last line end, so only the offset after that is exact
    const isBlockScalar = this.#originalAt(end) === this.#originalAt(start)
    return this.#text.slice(0, this.#originalAt(isBlockScalar ? end + 1 : end)).trimEnd().length
  }

  /** @param lines one entry in block style. */
  #insert(collection: Collection, index: number, lines: string): string | null {
    const entries = this.#entriesOf(collection)
    const previous = entries[index - 1]
    const next = entries[index]
    if (collection.flow) {
      const entry = flowText(lines).slice(1, -1)
      if (next !== undefined) return this.#splice(next.start, next.start, `${entry}, `)
      if (previous !== undefined) return this.#splice(previous.end, previous.end, `, ${entry}`)
      const afterBracket = this.#originalAt(collection.range![0]) + 1
      return this.#splice(afterBracket, afterBracket, entry)
    }

    const column = this.#columnOf(entries[0]!.start)
    if (previous === undefined)
      return next === undefined ? null : this.#addLines(this.#aboveComments(next.start), lines, column)
    return this.#addLines(this.#belowComments(previous.end, column), lines, column)
  }

  #replace(collection: Collection, { key, value, start, end }: Entry, yaml: string): string {
    const lines = typeof key === 'number' ? itemText(yaml) : nestedText([key], yaml)
    if (collection.flow) return this.#splice(start, end, flowText(lines).slice(1, -1))

    const [firstLine, ...otherLines] = lines.split('\n')
    // A single line keeps the spelling of its key
    const valueStart = isScalar(value) && value.source !== '' ? this.#originalAt(value.range![0]) : null
    if (otherLines.length === 0 && valueStart !== null) return this.#splice(valueStart, end, yaml.trim())

    // A comment after the old value stays in the first line
    const restOfLine = this.#text.slice(end, this.#endOfLine(end))
    const margin = ' '.repeat(this.#columnOf(start))
    const newLines = [firstLine + restOfLine, ...otherLines.map((line) => indent(line, margin))]
    return this.#splice(start, this.#endOfLine(end), newLines.join(this.#lineEnd))
  }

  #remove(collection: Collection, { key, start, end }: Entry): string {
    const entries = this.#entriesOf(collection)
    const index = entries.findIndex((entry) => entry.key === key)
    const lineStart = start - this.#columnOf(start)
    const hasOwnLines = !collection.flow && this.#text.slice(lineStart, start).trim() === ''
    if (hasOwnLines) return this.#splice(lineStart, this.#startOfNextLine(end), '')

    const next = entries[index + 1]
    return next === undefined
      ? this.#splice(entries[index - 1]?.end ?? start, end, '')
      : this.#splice(start, next.start, '')
  }

  /** The start of the comment lines that are directly above an entry, and so describe it. */
  #aboveComments(entryStart: number): number {
    let at = entryStart - this.#columnOf(entryStart)
    while (at > 0) {
      const lineEnd = at - this.#lineEnd.length
      const lineStart = lineEnd - this.#columnOf(lineEnd)
      if (!this.#text.slice(lineStart, lineEnd).trimStart().startsWith('#')) break
      at = lineStart
    }
    return at
  }

  /** The start of the line after an entry, and after the comments that are indented as a part of it. */
  #belowComments(entryEnd: number, column: number): number {
    let at = this.#startOfNextLine(entryEnd)
    while (this.#text.slice(at, this.#endOfLine(at)).search(/(?<=^\s*)#/) > column) at = this.#startOfNextLine(at)
    return at
  }

  /** @param at the start of a line, or the end of the text. */
  #addLines(at: number, lines: string, column: number): string {
    const lacksLineEnd = this.#columnOf(at) > 0
    const added = lines.split('\n').map((line) => indent(line, ' '.repeat(column)) + this.#lineEnd)
    return this.#splice(at, at, (lacksLineEnd ? this.#lineEnd : '') + added.join(''))
  }

  #splice(start: number, end: number, replacement: string): string {
    return this.#text.slice(0, start) + replacement + this.#text.slice(end)
  }

  #columnOf(at: number): number {
    const before = this.#text.slice(0, at)
    return at - Math.max(before.lastIndexOf('\n'), before.lastIndexOf('\r')) - 1
  }

  #endOfLine(at: number): number {
    return at + this.#text.slice(at).search(/[\r\n]|$/)
  }

  #startOfNextLine(at: number): number {
    const end = this.#endOfLine(at)
    return Math.min(end + (this.#text.startsWith('\r\n', end) ? 2 : 1), this.#text.length)
  }
}

const indent = (line: string, margin: string): string => (line === '' ? '' : margin + line)

/** A value as an item of a list in block style. Comments at its beginning come before the dash. */
function itemText(yaml: string): string {
  const lines = yaml.trimEnd().split('\n')
  const first = lines.findIndex((line) => !line.startsWith('#'))
  return lines
    .map((line, index) => (index < first ? line : index === first ? `- ${line}` : indent(line, indentation)))
    .join('\n')
}

/** A value within maps that have only these keys. */
function nestedText(keys: YamlPath, yaml: string): string {
  return keys.reduceRight<string>((inner, key) => {
    const { contents } = parseDocument(inner)
    const isBlock = (isMap(contents) || isSeq(contents)) && !contents.flow
    const value = isBlock ? ['', ...inner.split('\n')].map((line) => indent(line, indentation)).join('\n') : ` ${inner}`
    return `${printYaml(key).trimEnd()}:${value}`
  }, yaml.trimEnd())
}

/** A collection on one line, within brackets or braces and without its comments. */
function flowText(yaml: string): string {
  const document = parseDocument(yaml, { schema: 'failsafe' })
  document.commentBefore = document.comment = null
  visit(document, {
    Node(_, node) {
      node.commentBefore = node.comment = null
      node.spaceBefore = false
      if (isCollection(node)) node.flow = true
      else if (isScalar(node) && String(node.value).includes('\n')) node.type = 'QUOTE_DOUBLE'
    },
  })
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true }).trimEnd()
}

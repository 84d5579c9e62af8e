// Parses YAML into a small tree. Each node has its position, aliases are shared nodes,
// and scalars are texts until a schema interprets them.
// The dialect is that of Prometheus' parser (YAML 1.1 as in go-yaml): only the first document is read, and `<<` merges.
//
// Functions that return `Steps` are generators, which yield so that a large file does not block the thread.
import { isAlias, isCollection, isMap, isScalar } from 'yaml'
import type { Node, Scalar, YAMLError, YAMLMap, YAMLSeq } from 'yaml'
import { limits } from '../base/limits.ts'
import { hiddenCharacter } from '../base/hidden-characters.ts'
import { messageOf } from '../base/errors.ts'
import { finishSteps, type Steps } from '../base/steps.ts'
import { firstDocument, type FirstDocument } from './documents.ts'
import { maskedLine, type Excerpt } from './excerpt.ts'
import { strictYaml } from './go-dialect.ts'
import { withoutKnownItems, type KnownItems } from './list-items.ts'

/**
 * `plain`: neither quoted nor a block. In all nodes, `at` is the offset in the file, and `tag` is '' if there is none.
 */
export type YamlScalar = Readonly<{
  kind: 'scalar'
  text: string
  plain: boolean
  tag: string
  at: number
  /** The environment variables that --config.expand-env has inserted into the text. */
  variables?: readonly string[]
}>
export type YamlPair = Readonly<{ key: YamlScalar; value: YamlNode }>
export type YamlMap = Readonly<{ kind: 'map'; pairs: readonly YamlPair[]; tag: string; at: number }>
export type YamlList = Readonly<{ kind: 'list'; items: readonly YamlNode[]; tag: string; at: number }>
export type YamlNode = YamlScalar | YamlMap | YamlList

/**
 * Line and column begin at 1; 0 if the problem concerns the whole file.
 * `path` is '' for a problem of syntax.
 */
export type YamlProblem = Readonly<{ file: string; line: number; column: number; path: string; message: string }> &
  Explanation

/** For a person who edits the file: the line to correct, and what to do. */
type Explanation = Readonly<{ excerpt?: Excerpt; hint?: string }>

export type YamlTree = Readonly<{
  /** A null scalar if the document is empty or could not be parsed. */
  root: YamlNode
  /** Number of documents in the file. Only the first one is read. */
  documents: number
  problems: readonly YamlProblem[]
  /**
   * With the `known` argument of `parseYamlSteps`: a digest for each item of that list, parsed or left out, by which
   * the caller finds the items that it already has.
   */
  itemDigests: readonly string[]
  /** Line and column of an offset, which both begin at 1. */
  place(at: number): { line: number; column: number }
  /** Explains a problem at an offset. */
  explanation(at: number, hint?: string): Explanation
}>

/** Limits the nesting of maps and lists. */
const depthMax = 100
const syntaxProblemsMax = 20
const lineCharactersMax = 4_096
const nodesPerStep = 1_000

const nullAt = (at: number): YamlScalar => ({ kind: 'scalar', text: '', plain: true, tag: '', at })

/**
 * `version` is that of go-yaml. In version 3, an explicit key wins over a merged one, wherever it is; in version 2,
 * the later of the two wins.
 */
export function parseYaml(text: string, file: string, version: 2 | 3 = 2): YamlTree {
  return finishSteps(parseYamlSteps(text, file, version))
}

/**
 * @param known items of a top-level list that the caller already has, and that are not parsed again. If any are left
 * out, the positions in the tree are wrong.
 */
export function* parseYamlSteps(text: string, file: string, version: 2 | 3 = 2, known?: KnownItems): Steps<YamlTree> {
  const problems: YamlProblem[] = []
  const place = placesIn(text)
  const explanation: YamlTree['explanation'] = (at, hint) => {
    const { line, column } = place(at)
    const shown = maskedLine(restOfLine(text, at - column + 1))
    return { ...(shown.trim() !== '' && { excerpt: { line, text: shown } }), ...(hint !== undefined && { hint }) }
  }
  const report = (at: number, message: string, explained: Explanation = {}): void =>
    void problems.push({ file, ...place(at), path: '', message, ...explained })
  /** A tree without content, with the problems so far and this number of documents. */
  const empty = (documents: number): YamlTree => ({
    root: nullAt(0),
    documents,
    problems,
    place,
    explanation,
    itemDigests: [],
  })

  if (text.length > limits.configBytesMax) {
    problems.push({
      file,
      line: 0,
      column: 0,
      path: '',
      message: `file has ${text.length} characters, limit ${limits.configBytesMax}`,
    })
    return empty(0)
  }

  const control = notAllowed.exec(text)
  if (control !== null) {
    report(
      control.index,
      `yaml: control characters are not allowed${control[0] === '\0' ? ': is this UTF-16 without a byte-order mark?' : ''}`,
    )
    return empty(1)
  }

  // Rewrites go-yaml's dialect into YAML that the library accepts. `strict.originalAt` maps offsets back to the file
  const strict = yield* strictYaml(text)
  const remaining = known === undefined ? { text: strict.text, digests: [] } : yield* withoutKnownItems(strict, known)
  let document: FirstDocument | null
  try {
    document = yield* firstDocument(remaining.text)
  } catch (thrown) {
    // A RangeError is a stack overflow in the library
    const why = thrown instanceof RangeError ? 'exceeded max depth' : messageOf(thrown)
    problems.push({ file, line: 0, column: 0, path: '', message: `yaml: ${why}` })
    return empty(0)
  }
  if (document === null) return empty(0)

  // The rewriting has noted suspicious places (doubts). One that is a certain error, or is within a line of the
  // library's first error, is reported instead of the library's errors
  const firstError = document.errors[0]
  if (firstError !== undefined) {
    const { line } = place(strict.originalAt(firstError.pos[0]))
    const cause = strict.doubts.find((doubt) => doubt.certain || Math.abs(place(doubt.at).line - line) <= 1)
    if (cause !== undefined) {
      report(cause.at, `yaml: ${cause.message}`, explanation(cause.at))
      return empty(document.count)
    }
  }

  // A quote that is not closed runs until the next one, where the parser then fails
  const explainSyntax = (error: YAMLError, at: number): Explanation => {
    const quote = strict.longQuotes.find(({ start, end }) => start <= at && place(end).line >= place(at).line)
    if (quote === undefined) return explanation(at, isOfIndentation(error) ? indentationHint : undefined)
    return explanation(quote.start, `the quote that opens in line ${place(quote.start).line} is not closed there`)
  }

  for (const error of document.errors) {
    const at = strict.originalAt(error.pos[0])
    const { line } = place(at)
    // one problem for each line, because others are usually consequences
    if (problems.length >= syntaxProblemsMax || line === problems.at(-1)?.line) continue
    const lineStart = text.lastIndexOf('\n', at - 1) + 1
    const hint = hintFor(text.slice(lineStart).split('\n', 1)[0]!.replace(/\r$/, ''))
    report(at, `yaml: ${syntaxMessage(error)}${hint}`, error === firstError ? explainSyntax(error, at) : {})
  }
  if (problems.length > 0) return empty(document.count)

  const root = yield* convertDocument(document, strict.originalAt, version, report)
  return root === null || problems.length > 0
    ? empty(document.count)
    : { root, documents: document.count, problems, place, explanation, itemDigests: remaining.digests }
}

/** The parser's message without the text that it quotes, which may be a password that begins with `|` or the like. */
function syntaxMessage({ message }: YAMLError): string {
  if (message.startsWith('Maximum call stack')) return 'exceeded max depth'
  return message.replace(/(extra characters|Not a YAML token|token in YAML \w+|Could not resolve tag): .*/s, '$1')
}

const indentationHint =
  'check the indentation of this line and its neighbours: the keys of one section must begin in the same column. ' +
  'A value that contains a colon and a space needs quotes'

function isOfIndentation({ code, message }: YAMLError): boolean {
  const isMissingIndicator = code === 'MISSING_CHAR' && /without - indicator|Implicit map keys/.test(message)
  return isMissingIndicator || ['BAD_INDENT', 'BLOCK_AS_IMPLICIT_KEY', 'MULTILINE_IMPLICIT_KEY'].includes(code)
}

/** Only the beginning of a very long line, such as that of a file in JSON. */
const restOfLine = (text: string, at: number): string =>
  text.slice(at, at + lineCharactersMax).split(/[\r\n\u0085\u2028\u2029]/, 1)[0]!

/** A likely cause of a syntax error in this line, to append to the message. */
function hintFor(line: string): string {
  return (
    hiddenCharacter(line) ||
    (line.includes('${env:') ? ' (within [ ] and { }, a value with ${env:…} needs quotes)' : '')
  )
}

type Report = (at: number, message: string) => void
/** A node, and its size in nodes if every alias were written out. */
type Converted = Readonly<{ node: YamlNode; size: number }>

/**
 * Converts the parser's nodes and resolves aliases. Null after a problem that ends the conversion.
 * @param originalAt converts an offset of the parser to one in the file.
 */
function* convertDocument(
  { contents, itemsOf }: FirstDocument,
  originalAt: (at: number) => number,
  version: 2 | 3,
  report: Report,
): Steps<YamlNode | null> {
  /** `converted` is null while the anchor's node is being converted. */
  const anchors = new Map<string, { converted: Converted | null }>()
  /** The nodes that are spelled out in the file, without those that aliases repeat. */
  let written = 0
  let visited = 0
  /** Thrown to end the conversion after a problem has been reported. */
  const stop = new Error('stop')
  const fail = (at: number, message: string): never => {
    report(at, message)
    throw stop
  }

  /** The node's offset in the file, or `at` if it has none. Also enforces the limit of depth. */
  const offsetOf = (node: Node, at: number, depth: number): number => {
    const start = node.range?.[0]
    const offset = start === undefined ? at : originalAt(start)
    return depth > depthMax ? fail(offset, `yaml: more than ${depthMax} lists and maps within each other`) : offset
  }

  /** Converts a scalar or an alias. This is no generator, because one for each of these many nodes would be slow. */
  const convertLeaf = (node: Node | null, at: number, depth: number): Converted => {
    if (node === null) return { node: nullAt(at), size: 1 }
    const offset = offsetOf(node, at, depth)
    if (isAlias(node)) {
      const { converted } = anchors.get(node.source) ?? fail(offset, `yaml: unknown anchor '${node.source}' referenced`)
      return converted ?? fail(offset, `yaml: anchor '${node.source}' value contains itself`)
    }
    written++
    const converted = { node: isScalar(node) ? scalarOf(node, offset, report) : nullAt(offset), size: 1 }
    if (node.anchor !== undefined) anchors.set(node.anchor, { converted })
    return converted
  }

  function* collection(node: YAMLMap | YAMLSeq, at: number, depth: number): Steps<Converted> {
    const offset = offsetOf(node, at, depth)
    const anchor: { converted: Converted | null } = { converted: null }
    if (node.anchor !== undefined) anchors.set(node.anchor, anchor)
    written++
    const tag = shortTag(node.tag)

    // The children of a map are its keys and values in turn
    const children = (
      isMap(node) ? node.items.flatMap(({ key, value }) => [key, value]) : itemsOf(node)
    ) as readonly (Node | null)[]
    const items: YamlNode[] = []
    const pairs: YamlPair[] = []
    /** In a map, the key that waits for its value. */
    let key: YamlNode | null = null
    let size = 1
    for (const child of children) {
      const fallbackOffset: number = key?.at ?? offset
      const converted: Converted = isCollection(child)
        ? yield* collection(child, fallbackOffset, depth + 1)
        : convertLeaf(child, fallbackOffset, depth + 1)
      size += converted.size
      if (!isMap(node)) items.push(converted.node)
      else if (key === null) key = converted.node
      else {
        if (key.kind === 'scalar') pairs.push({ key, value: converted.node })
        else report(key.at, `yaml: invalid map key: a ${key.kind}`)
        key = null
      }
      if (++visited % nodesPerStep === 0) yield
    }

    const made: YamlNode = isMap(node)
      ? { kind: 'map', pairs: merged(pairs, version, report), tag: tag === '!!map' ? '' : tag, at: offset }
      : { kind: 'list', items, tag: tag === '!!seq' ? '' : tag, at: offset }
    return (anchor.converted = { node: made, size })
  }

  try {
    const { node, size } = isCollection(contents) ? yield* collection(contents, 0, 0) : convertLeaf(contents, 0, 0)
    if (hasExcessiveAliasing(size, size - written)) report(0, 'yaml: document contains excessive aliasing')
    return node
  } catch (thrown) {
    if (thrown !== stop) report(0, `yaml: ${thrown instanceof RangeError ? 'exceeded max depth' : messageOf(thrown)}`)
    return null
  }
}

/**
 * go-yaml's guard against documents that aliases blow up. Aliases may make up 99% of the nodes of a small document. The
 * limit falls linearly to 10% for large ones.
 * @param size the number of nodes with all aliases written out, of which `repeated` come from aliases.
 */
function hasExcessiveAliasing(size: number, repeated: number): boolean {
  const allowed = size <= 400_000 ? 0.99 : size >= 4_000_000 ? 0.1 : 0.99 - (0.89 * (size - 400_000)) / 3_600_000
  return repeated > 100 && size > 1000 && repeated / size > allowed
}

function scalarOf(node: Scalar, at: number, report: Report): YamlScalar {
  const tag = shortTag(node.tag)
  const text = (node.value as string | null) ?? ''
  const decoded = tag === '!!binary' ? decodeBinary(text) : text
  if (decoded === null) report(at, 'yaml: !!binary value contains invalid base64 data')
  return { kind: 'scalar', text: decoded ?? '', plain: node.type === undefined || node.type === 'PLAIN', tag, at }
}

/** Replaces `<<` by the pairs that it refers to. Equal keys are resolved like in go-yaml. */
function merged(pairs: YamlPair[], version: 2 | 3, report: Report): YamlPair[] {
  if (!pairs.some(({ key }) => isMerge(key))) return pairs

  const out: YamlPair[] = []
  /** The index in `out` of each key that a merge has added. Any later pair replaces such a key. */
  const mergedKeys = new Map<string, number>()
  const add = (pair: YamlPair, { fromMerge }: Readonly<{ fromMerge: boolean }>): void => {
    const index = mergedKeys.get(pair.key.text)
    if (index !== undefined) {
      out[index] = pair
      if (!fromMerge) mergedKeys.delete(pair.key.text)
      return
    }

    // A merged pair replaces an earlier explicit one only in version 2
    const explicitIndex = fromMerge ? out.findIndex(({ key }) => key.text === pair.key.text) : -1
    if (explicitIndex >= 0) {
      if (version === 2) out[explicitIndex] = pair
    } else {
      if (fromMerge) mergedKeys.set(pair.key.text, out.length)
      out.push(pair)
    }
  }

  for (const pair of pairs) {
    if (!isMerge(pair.key)) {
      add(pair, { fromMerge: false })
      continue
    }
    // The first map of a list wins, so it is added last
    const sources = pair.value.kind === 'list' ? pair.value.items.toReversed() : [pair.value]
    for (const source of sources) {
      if (source.kind === 'map') for (const inner of source.pairs) add(inner, { fromMerge: true })
      else report(source.at, 'yaml: map merge requires map or sequence of maps as the value')
    }
  }
  return out
}

/** Characters that go-yaml refuses everywhere. */
// oxlint-disable-next-line no-control-regex
const notAllowed = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]/

/** Returns a function that finds the line and column of an offset, with the line ends of go-yaml. */
function placesIn(text: string): YamlTree['place'] {
  let starts: number[] | null = null
  return (at) => {
    starts ??= [0, ...text.matchAll(/\r\n?|[\n\u0085\u2028\u2029]/g).map((end) => end.index + end[0].length)]
    let low = 1
    let high = starts.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (starts[middle]! <= at) low = middle + 1
      else high = middle
    }
    return { line: low, column: at - starts[low - 1]! + 1 }
  }
}

/**
 * Decodes base64 to text. Invalid UTF-8 bytes become single surrogates, which names and values must not have.
 * Null if the text is not base64.
 */
function decodeBinary(text: string): string | null {
  const packed = text.replace(/[\r\n]/g, '')
  if (packed.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(packed)) return null
  const bytes = Uint8Array.from(atob(packed), (char) => char.charCodeAt(0))
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    return Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join('')
  }
}

function isMerge(key: YamlScalar): boolean {
  return key.text === '<<' && (key.plain || key.tag === '!!merge')
}

function shortTag(tag: string | undefined): string {
  const prefix = 'tag:yaml.org,2002:'
  return tag === undefined ? '' : tag.startsWith(prefix) ? `!!${tag.slice(prefix.length)}` : tag
}

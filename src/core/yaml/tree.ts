// Parses YAML into a small tree. Each node has its position, aliases are shared nodes,
// and scalars are texts until a schema interprets them.
// The dialect is that of Prometheus' parser (YAML 1.1 as in go-yaml): only the first document is read, and `<<` merges.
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
   * With `knownItems` of `parseYamlSteps`: a digest for each item of that list, parsed or left out, by which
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

export function parseYaml(text: string, file: string): YamlTree {
  return finishSteps(parseYamlSteps(text, file))
}

/**
 * @param version that of go-yaml. In version 3, an explicit key wins over a merged one, wherever it is; in version 2,
 * the later of the two wins.
 * @param knownItems items of a top-level list that the caller already has, and that are not parsed again. If any are
 * left out, the positions in the tree are wrong.
 */
export function* parseYamlSteps(
  text: string,
  file: string,
  version: 2 | 3 = 2,
  knownItems?: KnownItems,
): Steps<YamlTree> {
  const problems: YamlProblem[] = []
  const place = positionFinder(text)
  const explanation: YamlTree['explanation'] = (at, hint) => {
    const { line, column } = place(at)
    const lineStart = at - column + 1
    const masked = maskedLine(restOfLine(text, lineStart))
    return { ...(masked.trim() !== '' && { excerpt: { line, text: masked } }), ...(hint !== undefined && { hint }) }
  }
  const report = (at: number, message: string, explained: Explanation = {}): void => {
    problems.push({ file, ...place(at), path: '', message, ...explained })
  }
  const reportForFile = (message: string): void => {
    problems.push({ file, line: 0, column: 0, path: '', message })
  }
  /** A tree without content, with the problems so far. */
  const emptyTree = ({ documents }: Pick<YamlTree, 'documents'>): YamlTree => ({
    root: nullAt(0),
    documents,
    problems,
    place,
    explanation,
    itemDigests: [],
  })

  if (text.length > limits.configBytesMax) {
    reportForFile(`file has ${text.length} characters, limit ${limits.configBytesMax}`)
    return emptyTree({ documents: 0 })
  }

  const control = controlCharacter.exec(text)
  if (control !== null) {
    const advice = text[control.index] === '\0' ? ': is this UTF-16 without a byte-order mark?' : ''
    report(control.index, `yaml: control characters are not allowed${advice}`)
    return emptyTree({ documents: 1 })
  }

  // Rewrites go-yaml's dialect into YAML that the library accepts. `strict.originalAt` maps offsets back to the file
  const strict = yield* strictYaml(text)
  const remaining =
    knownItems === undefined ? { text: strict.text, digests: [] } : yield* withoutKnownItems(strict, knownItems)
  let document: FirstDocument | null
  try {
    document = yield* firstDocument(remaining.text)
  } catch (thrown) {
    reportForFile(failureMessage(thrown))
    return emptyTree({ documents: 0 })
  }
  if (document === null) return emptyTree({ documents: 0 })

  // The rewriting has noted suspicious places. One that is a certain error, or is within a line of the library's first
  // error, is reported instead of the library's errors
  const firstError = document.errors[0]
  if (firstError !== undefined) {
    const { line } = place(strict.originalAt(errorOffset(firstError)))
    const cause = strict.suspicions.find(({ at, certain }) => certain || Math.abs(place(at).line - line) <= 1)
    if (cause !== undefined) {
      report(cause.at, `yaml: ${cause.message}`, explanation(cause.at))
      return emptyTree({ documents: document.count })
    }
  }

  // A quote that is not closed runs until the next one, where the parser then fails
  const explainSyntax = (error: YAMLError, at: number): Explanation => {
    const quote = strict.longQuotes.find(({ start, end }) => start <= at && place(end).line >= place(at).line)
    if (quote === undefined) return explanation(at, isIndentationError(error) ? indentationHint : undefined)
    return explanation(quote.start, `the quote that opens in line ${place(quote.start).line} is not closed there`)
  }

  for (const error of document.errors) {
    const at = strict.originalAt(errorOffset(error))
    const { line } = place(at)
    // Reports one problem for each line, because others are usually consequences
    if (problems.length >= syntaxProblemsMax || line === problems.at(-1)?.line) continue
    const lineStart = text.lastIndexOf('\n', at - 1) + 1
    const [lineText] = text.slice(lineStart).split('\n', 1)
    const cause = likelyCause(lineText!.replace(/\r$/, ''))
    report(at, `yaml: ${syntaxMessage(error)}${cause}`, error === firstError ? explainSyntax(error, at) : {})
  }
  if (problems.length > 0) return emptyTree({ documents: document.count })

  const root = yield* convertDocument(document, strict.originalAt, version, report)
  return root === null || problems.length > 0
    ? emptyTree({ documents: document.count })
    : { root, documents: document.count, problems, place, explanation, itemDigests: remaining.digests }
}

const errorOffset = ({ pos: [start] }: YAMLError): number => start

/** A RangeError is a stack overflow, which too deep a nesting has caused. */
const failureMessage = (thrown: unknown): string =>
  `yaml: ${thrown instanceof RangeError ? 'exceeded max depth' : messageOf(thrown)}`

/** The parser's message without the text that it quotes, which may be a password that begins with `|` or the like. */
function syntaxMessage({ message }: YAMLError): string {
  if (message.startsWith('Maximum call stack')) return 'exceeded max depth'
  return message.replace(/(extra characters|Not a YAML token|token in YAML \w+|Could not resolve tag): .*/s, '$1')
}

const indentationHint =
  'check the indentation of this line and its neighbours: the keys of one section must begin in the same column. ' +
  'A value that contains a colon and a space needs quotes'

function isIndentationError({ code, message }: YAMLError): boolean {
  const isMissingIndicator = code === 'MISSING_CHAR' && /without - indicator|Implicit map keys/.test(message)
  return isMissingIndicator || ['BAD_INDENT', 'BLOCK_AS_IMPLICIT_KEY', 'MULTILINE_IMPLICIT_KEY'].includes(code)
}

/** Only the beginning of a very long line, such as that of a file in JSON. */
const restOfLine = (text: string, at: number): string =>
  text.slice(at, at + lineCharactersMax).split(/[\r\n\u0085\u2028\u2029]/, 1)[0]!

/** A likely cause of a syntax error in this line, to append to the message; '' if none is found. */
function likelyCause(line: string): string {
  const invisibleCharacter = hiddenCharacter(line)
  if (invisibleCharacter !== '') return invisibleCharacter
  return line.includes('${env:') ? ' (within [ ] and { }, a value with ${env:…} needs quotes)' : ''
}

/** Thrown to end a conversion after a problem has been reported. */
const stopSignal = new Error('stop')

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
  let writtenNodes = 0
  let visitedNodes = 0
  const fail = (at: number, message: string): never => {
    report(at, message)
    throw stopSignal
  }

  /** The node's offset in the file, or `at` if it has none. Fails if the node is nested too deeply. */
  const checkedOffset = (node: Node, at: number, depth: number): number => {
    const start = node.range?.[0]
    const offset = start === undefined ? at : originalAt(start)
    return depth > depthMax ? fail(offset, `yaml: more than ${depthMax} lists and maps within each other`) : offset
  }

  /** Converts a scalar or an alias. This is no generator, because one for each of these many nodes would be slow. */
  const convertLeaf = (node: Node | null, at: number, depth: number): Converted => {
    if (node === null) return { node: nullAt(at), size: 1 }
    const offset = checkedOffset(node, at, depth)
    if (isAlias(node)) {
      const { converted } = anchors.get(node.source) ?? fail(offset, `yaml: unknown anchor '${node.source}' referenced`)
      return converted ?? fail(offset, `yaml: anchor '${node.source}' value contains itself`)
    }
    writtenNodes++
    const converted = { node: isScalar(node) ? convertScalar(node, offset, report) : nullAt(offset), size: 1 }
    if (node.anchor !== undefined) anchors.set(node.anchor, { converted })
    return converted
  }

  function* convertCollection(node: YAMLMap | YAMLSeq, at: number, depth: number): Steps<Converted> {
    const offset = checkedOffset(node, at, depth)
    const anchor: { converted: Converted | null } = { converted: null }
    if (node.anchor !== undefined) anchors.set(node.anchor, anchor)
    writtenNodes++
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
        ? yield* convertCollection(child, fallbackOffset, depth + 1)
        : convertLeaf(child, fallbackOffset, depth + 1)
      size += converted.size
      if (!isMap(node)) items.push(converted.node)
      else if (key === null) key = converted.node
      else {
        if (key.kind === 'scalar') pairs.push({ key, value: converted.node })
        else report(key.at, `yaml: invalid map key: a ${key.kind}`)
        key = null
      }
      visitedNodes++
      if (visitedNodes % nodesPerStep === 0) yield
    }

    const result: YamlNode = isMap(node)
      ? { kind: 'map', pairs: resolveMerges(pairs, version, report), tag: tag === '!!map' ? '' : tag, at: offset }
      : { kind: 'list', items, tag: tag === '!!seq' ? '' : tag, at: offset }
    anchor.converted = { node: result, size }
    return anchor.converted
  }

  const fileStart = 0
  const rootDepth = 0
  try {
    const { node, size } = isCollection(contents)
      ? yield* convertCollection(contents, fileStart, rootDepth)
      : convertLeaf(contents, fileStart, rootDepth)
    if (hasExcessiveAliasing(size, size - writtenNodes)) report(fileStart, 'yaml: document contains excessive aliasing')
    return node
  } catch (thrown) {
    if (thrown !== stopSignal) report(fileStart, failureMessage(thrown))
    return null
  }
}

/** go-yaml's guard against documents that aliases blow up. */
const aliasLimits = {
  /** Documents with no more nodes, or no more repeated nodes, than these are always accepted. */
  harmless: { nodes: 1000, repeatedNodes: 100 },
  /** The share of nodes that may come from aliases. It falls linearly between these two sizes. */
  small: { nodes: 400_000, share: 0.99 },
  large: { nodes: 4_000_000, share: 0.1 },
}

/** @param size the number of nodes with all aliases written out, of which `repeated` come from aliases. */
function hasExcessiveAliasing(size: number, repeated: number): boolean {
  const { harmless } = aliasLimits
  if (size <= harmless.nodes || repeated <= harmless.repeatedNodes) return false
  return repeated / size > allowedAliasShare(size)
}

function allowedAliasShare(size: number): number {
  const { small, large } = aliasLimits
  if (size <= small.nodes) return small.share
  if (size >= large.nodes) return large.share
  return small.share - ((small.share - large.share) * (size - small.nodes)) / (large.nodes - small.nodes)
}

function convertScalar(node: Scalar, at: number, report: Report): YamlScalar {
  const tag = shortTag(node.tag)
  const text = (node.value as string | null) ?? ''
  const decoded = tag === '!!binary' ? decodeBinary(text) : text
  if (decoded === null) report(at, 'yaml: !!binary value contains invalid base64 data')
  return { kind: 'scalar', text: decoded ?? '', plain: node.type === undefined || node.type === 'PLAIN', tag, at }
}

/** Replaces `<<` by the pairs that it refers to. Equal keys are resolved like in go-yaml. */
function resolveMerges(pairs: YamlPair[], version: 2 | 3, report: Report): YamlPair[] {
  if (!pairs.some(({ key }) => isMerge(key))) return pairs

  const result: YamlPair[] = []
  /** The index in `result` of each key that a merge has added. Any later pair replaces such a key. */
  const mergedKeys = new Map<string, number>()
  const add = (pair: YamlPair, { fromMerge }: Readonly<{ fromMerge: boolean }>): void => {
    const index = mergedKeys.get(pair.key.text)
    if (index !== undefined) {
      result[index] = pair
      if (!fromMerge) mergedKeys.delete(pair.key.text)
      return
    }

    // A merged pair replaces an earlier explicit one only in version 2
    const explicitIndex = fromMerge ? result.findIndex(({ key }) => key.text === pair.key.text) : -1
    if (explicitIndex >= 0) {
      if (version === 2) result[explicitIndex] = pair
    } else {
      if (fromMerge) mergedKeys.set(pair.key.text, result.length)
      result.push(pair)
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
      if (source.kind === 'map') for (const mergedPair of source.pairs) add(mergedPair, { fromMerge: true })
      else report(source.at, 'yaml: map merge requires map or sequence of maps as the value')
    }
  }
  return result
}

/** Characters that go-yaml refuses everywhere. */
// oxlint-disable-next-line no-control-regex
const controlCharacter = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]/

/** Returns a function that finds the line and column of an offset, with the line ends of go-yaml. */
function positionFinder(text: string): YamlTree['place'] {
  let lineStarts: number[] | null = null
  return (at) => {
    lineStarts ??= [0, ...text.matchAll(/\r\n?|[\n\u0085\u2028\u2029]/g).map((end) => end.index + end[0].length)]
    // A binary search for the number of lines that start at or before the offset
    let low = 1
    let high = lineStarts.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (lineStarts[middle]! <= at) low = middle + 1
      else high = middle
    }
    return { line: low, column: at - lineStarts[low - 1]! + 1 }
  }
}

/**
 * Decodes base64 to text. Invalid UTF-8 bytes become single surrogates, which names and values must not have.
 * Null if the text is not base64.
 */
function decodeBinary(text: string): string | null {
  const base64 = text.replace(/[\r\n]/g, '')
  if (base64.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(base64)) return null
  const bytes = Uint8Array.from(atob(base64), (char) => char.charCodeAt(0))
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
  if (tag === undefined) return ''
  return tag.startsWith(prefix) ? `!!${tag.slice(prefix.length)}` : tag
}

// Prints a configuration as YAML in exactly the layout of go-yaml v2, because users and tools compare the output of
// /api/v1/status/config.
import { finishSteps, type Steps } from '../base/steps.ts'
import { resolvePlain } from '../yaml/scalar.ts'

type Scalar = string | number | bigint | boolean | null
/** A value to print. */
export type Dump = Scalar | readonly Dump[] | FlowList | DumpMap
/** A list that is printed on one line: `[a, b]`. */
export class FlowList {
  readonly items: readonly string[]
  constructor(items: readonly string[]) {
    this.items = items
  }
}
export class DumpMap {
  readonly entries: readonly (readonly [string, Dump])[]
  constructor(entries: readonly (readonly [string, Dump])[]) {
    this.entries = entries
  }
}

/** Long texts and flow lists are broken into lines once they pass this column. */
const widthMax = 80
const indentStep = 2
/** The indentation of what surrounds the root, so that the entries of the root begin in column 0. */
const rootIndent = -indentStep

/** Whether a node is the whole document, a value in a map, or an item of a list. */
type Placement = 'root' | 'value' | 'item'

/** `printYamlSteps` yields after writing this many parts, so that other work can run. */
const partsPerStep = 2_000

export function printYaml(root: Dump): string {
  return finishSteps(printYamlSteps(root))
}

export function* printYamlSteps(root: Dump): Steps<string> {
  const writer = new Writer()
  yield* writer.writeNode(root, rootIndent, 'root')
  return writer.finish()
}

class Writer {
  /** Joined at the end, because a text that was built with `+=` keeps an object for each part. */
  readonly #parts: string[] = []
  #yieldAtParts = partsPerStep
  #column = 0

  finish(): string {
    if (this.#column > 0) this.#write('\n')
    return this.#parts.join('')
  }

  #write(text: string): void {
    this.#parts.push(text)
    const lastLineFeed = text.lastIndexOf('\n')
    this.#column = lastLineFeed < 0 ? this.#column + text.length : text.length - lastLineFeed - 1
  }

  #newLine(indent: number): void {
    if (this.#column > 0) this.#write('\n')
    this.#write(' '.repeat(Math.max(0, indent)))
  }

  /** @param indent the indentation of the surrounding map or list. */
  *writeNode(value: Dump, indent: number, placement: Placement): Steps {
    if (value instanceof FlowList) return this.#writeFlowList(value.items, indent, placement)
    if (value instanceof DumpMap) return yield* this.#writeMap(value, indent, placement)
    if (isList(value)) return yield* this.#writeList(value, indent, placement)
    if (placement !== 'root') this.#write(' ')
    this.#writeScalar(value, indent, 'block')
  }

  *#writeMap(map: DumpMap, indent: number, placement: Placement): Steps {
    if (map.entries.length === 0) return this.#write(placement === 'root' ? '{}' : ' {}')
    const innerIndent = indent + indentStep
    for (const [i, [key, value]] of map.entries.entries()) {
      if (placement === 'item' && i === 0) this.#write(' ')
      else this.#newLine(innerIndent)
      this.#writeScalar(key, innerIndent, 'key')
      this.#write(':')
      yield* this.writeNode(value, innerIndent, 'value')
    }
  }

  *#writeList(list: readonly Dump[], indent: number, placement: Placement): Steps {
    if (list.length === 0) return this.#write(placement === 'root' ? '[]' : ' []')
    const innerIndent = placement === 'value' ? indent : indent + indentStep // lists in maps are not indented
    for (const [i, item] of list.entries()) {
      if (placement === 'item' && i === 0) this.#write(' ')
      else this.#newLine(innerIndent)
      this.#write('-')
      yield* this.writeNode(item, innerIndent, 'item')
      if (this.#parts.length < this.#yieldAtParts) continue
      this.#yieldAtParts = this.#parts.length + partsPerStep
      yield
    }
  }

  #writeFlowList(items: readonly string[], indent: number, placement: Placement): void {
    if (placement !== 'root') this.#write(' ')
    this.#write('[')
    items.forEach((item, i) => {
      if (i > 0) this.#write(',')
      if (this.#column > widthMax) this.#newLine(indent + indentStep)
      else if (i > 0) this.#write(' ')
      this.#writeScalar(item, indent, 'flow')
    })
    this.#write(']')
  }

  /** @param position whether the scalar is a key, an item of a list in brackets (`flow`), or anything else. */
  #writeScalar(value: Scalar, indent: number, position: 'key' | 'block' | 'flow'): void {
    if (typeof value === 'number') return this.#write(printFloat(value))
    if (typeof value !== 'string') return this.#write(String(value))
    // Without quotes, a text such as `true` or `12` would be read as another type
    const readsAsText = resolvePlain(value).tag === '!!str'
    // The fast path, for keys and names
    if (readsAsText && /^\w+$/.test(value)) return this.#write(value)

    const innerIndent = indent + indentStep
    const mayBreak = position !== 'key'
    const styles = possibleStyles(value)
    if (value.includes('\n')) {
      if (styles.literalBlock && position === 'block') return this.#writeLiteralBlock(value, innerIndent)
      return this.#writeDoubleQuoted(value, innerIndent, mayBreak)
    }
    if (!readsAsText || base60Number.test(value)) return this.#writeDoubleQuoted(value, innerIndent, mayBreak)

    const canBePlain = position === 'flow' ? styles.plainInFlow : styles.plainInBlock
    const isEmptyKey = value === '' && position === 'key'
    if (canBePlain && !isEmptyKey) return this.#writeWrapped(value, innerIndent, mayBreak)
    if (!styles.singleQuoted) return this.#writeDoubleQuoted(value, innerIndent, mayBreak)

    this.#write("'")
    this.#writeWrapped(value.replaceAll("'", "''"), innerIndent, mayBreak)
    this.#write("'")
  }

  /** Writes text that is broken at single spaces when the line is full. */
  #writeWrapped(text: string, indent: number, mayBreak: boolean): void {
    if (!mayBreak || this.#column + text.length <= widthMax) return this.#write(text)
    let pendingText = ''
    for (let i = 0; i < text.length; i++) {
      const isLineFull = this.#column + pendingText.length > widthMax
      if (!isLineFull || !isSingleInnerSpace(text, i)) {
        pendingText += text[i]
        continue
      }
      this.#write(pendingText)
      pendingText = ''
      this.#newLine(indent)
    }
    this.#write(pendingText)
  }

  /** Writes text in double quotes, with escapes. */
  #writeDoubleQuoted(text: string, indent: number, mayBreak: boolean): void {
    this.#write('"')
    let followsSpace = false
    let pendingText = ''
    const chars = Array.from(text)
    for (const [i, char] of chars.entries()) {
      if (char === ' ') {
        const isInner = i > 0 && i < chars.length - 1
        const isLineFull = this.#column + pendingText.length > widthMax
        if (mayBreak && isLineFull && isInner && !followsSpace) {
          this.#write(pendingText)
          this.#newLine(indent)
          // A space at the beginning of a line must be escaped
          pendingText = chars[i + 1] === ' ' ? '\\' : ''
        } else {
          pendingText += char
        }
        followsSpace = true
        continue
      }
      pendingText += escapeCharacter(char)
      followsSpace = false
    }
    this.#write(`${pendingText}"`)
  }

  /** Writes a block after `|`. The header has the indentation if needed, and says whether final line ends are kept. */
  #writeLiteralBlock(text: string, indent: number): void {
    const indentIndicator = /^[ \n]/.test(text) ? String(indentStep) : ''
    this.#write(`|${indentIndicator}${chompingIndicator(text)}\n`)
    for (const [line] of text.matchAll(/[^\n]*\n|[^\n]+$/g))
      this.#write(line === '\n' ? line : ' '.repeat(indent) + line)
  }
}

/** YAML 1.1 would read a text such as `1:30` as a number in base 60. */
const base60Number = /^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/

function isSingleInnerSpace(text: string, index: number): boolean {
  if (text[index] !== ' ' || index === 0 || index === text.length - 1) return false
  return text[index - 1] !== ' ' && text[index + 1] !== ' '
}

/** `-` removes the final line end of a block, and `+` keeps all. Without an indicator, exactly one is kept. */
function chompingIndicator(text: string): string {
  if (!text.endsWith('\n')) return '-'
  return text === '\n' || text.endsWith('\n\n') ? '+' : ''
}

function isList(value: Dump): value is readonly Dump[] {
  return Array.isArray(value)
}

const escapeLetters: Readonly<Record<string, string>> = {
  '\0': '0',
  '\x07': 'a',
  '\b': 'b',
  '\t': 't',
  '\n': 'n',
  '\v': 'v',
  '\f': 'f',
  '\r': 'r',
  '\x1b': 'e',
  '"': '"',
  '\\': '\\',
  '\x85': 'N',
  '\xa0': '_',
  '\u2028': 'L',
  '\u2029': 'P',
}

function escapeCharacter(char: string): string {
  const letter = Object.hasOwn(escapeLetters, char) ? escapeLetters[char] : undefined
  // The no-break space has a letter, but is printed as it is
  if (letter !== undefined && char !== '\xa0') return `\\${letter}`
  if (isPrintable(char)) return char

  const code = char.codePointAt(0)!
  const hex = code.toString(16).toUpperCase()
  if (code <= 0xff) return `\\x${hex.padStart(2, '0')}`
  if (code <= 0xffff) return `\\u${hex.padStart(4, '0')}`
  return `\\U${hex.padStart(8, '0')}`
}

/**
 * Whether libyaml considers the character printable. It reads U+2028 and U+2029 as line breaks, so these are escaped
 * too.
 */
function isPrintable(char: string): boolean {
  const code = char.codePointAt(0)!
  return (
    code === 0x0a ||
    (code >= 0x20 && code <= 0x7e) ||
    (code >= 0xa0 && code <= 0xd7ff && code !== 0x2028 && code !== 0x2029) ||
    (code >= 0xe000 && code <= 0xfffd && code !== 0xfeff) ||
    (code >= 0x10000 && code <= 0x10ffff)
  )
}

/** The YAML styles that can represent a text. Plain is without quotes, and flow is within brackets. */
type Styles = Readonly<{ plainInBlock: boolean; plainInFlow: boolean; singleQuoted: boolean; literalBlock: boolean }>

function possibleStyles(text: string): Styles {
  if (text === '') return { plainInBlock: true, plainInFlow: false, singleQuoted: true, literalBlock: false }

  const startsWithDocumentMarker = /^(---|\.\.\.)/.test(text)
  const startsWithIndicator = /^[#,[\]{}&*!|>'"%@`]/.test(text) || /^[-?:](\s|$)/.test(text)
  const looksLikeKeyOrComment = /.:(\s|$)/s.test(text) || /\s#/.test(text)
  const hasSyntax = startsWithDocumentMarker || startsWithIndicator || looksLikeKeyOrComment
  const hasFlowSyntax = /[,?[\]{}:]/.test(text)

  const hasUnprintable = Array.from(text).some((char) => !isPrintable(char))
  const hasOuterSpace = text.startsWith(' ') || text.endsWith(' ')
  const hasSpaceAfterBreak = text.includes('\n ')
  const hasSpaceBeforeBreak = text.includes(' \n')
  const canBePlain = !hasSyntax && !hasUnprintable && !hasOuterSpace && !text.includes('\n')
  return {
    plainInBlock: canBePlain,
    plainInFlow: canBePlain && !hasFlowSyntax,
    singleQuoted: !hasSpaceAfterBreak && !hasSpaceBeforeBreak && !hasUnprintable,
    literalBlock: !hasSpaceBeforeBreak && !hasUnprintable && !text.endsWith(' '),
  }
}

/** Formats like Go's shortest format: with an exponent below 1e-4 and from 1e21. */
function printFloat(value: number): string {
  if (Number.isNaN(value)) return '.nan'
  if (!Number.isFinite(value)) return value > 0 ? '.inf' : '-.inf'
  if (value !== 0 && Math.abs(value) < 1e-4) {
    const [digits, negativeExponent] = value.toExponential().split('e-')
    return `${digits}e-${negativeExponent!.padStart(2, '0')}`
  }
  return String(value)
}

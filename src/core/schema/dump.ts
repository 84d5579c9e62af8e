// Prints a configuration as YAML in exactly the layout of go-yaml v2, because users and tools compare the output of
// /api/v1/status/config.
import { finishSteps, type Steps } from '../base/steps.ts'
import { resolvePlain } from '../yaml/scalar.ts'

export type Dump = string | number | bigint | boolean | null | readonly Dump[] | FlowList | DumpMap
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

/** `printYamlSteps` yields after writing this many parts, so that other work can run. */
const partsPerStep = 2_000

export function printYaml(root: Dump): string {
  return finishSteps(printYamlSteps(root))
}

export function* printYamlSteps(root: Dump): Steps<string> {
  const writer = new Writer()
  yield* writer.node(root, -2, 'root')
  return writer.done()
}

class Writer {
  /** Joined at the end, because a text that was built with `+=` keeps an object for each part. */
  readonly #parts: string[] = []
  #stepEnd = partsPerStep
  #column = 0

  done(): string {
    if (this.#column > 0) this.#write('\n')
    return this.#parts.join('')
  }
  #write(text: string): void {
    this.#parts.push(text)
    const line = text.lastIndexOf('\n')
    this.#column = line < 0 ? this.#column + text.length : text.length - line - 1
  }
  #newLine(indent: number): void {
    if (this.#column > 0) this.#write('\n')
    this.#write(' '.repeat(Math.max(0, indent)))
  }
  /** @param indent the indentation of the surrounding map or list; -2 at the root. */
  *node(value: Dump, indent: number, where: 'root' | 'value' | 'item'): Steps {
    if (value instanceof FlowList) return this.#flow(value.items, indent, where)
    if (value instanceof DumpMap) return yield* this.#map(value, indent, where)
    if (isList(value)) return yield* this.#list(value, indent, where)
    if (where !== 'root') this.#write(' ')
    this.#scalar(value, indent, 'block')
  }
  *#map(map: DumpMap, indent: number, where: 'root' | 'value' | 'item'): Steps {
    if (map.entries.length === 0) return this.#write(where === 'root' ? '{}' : ' {}')
    const inner = indent + 2
    for (const [i, [key, value]] of map.entries.entries()) {
      if (where === 'item' && i === 0) this.#write(' ')
      else this.#newLine(inner)
      this.#scalar(key, inner, 'key')
      this.#write(':')
      yield* this.node(value, inner, 'value')
    }
  }
  *#list(list: readonly Dump[], indent: number, where: 'root' | 'value' | 'item'): Steps {
    if (list.length === 0) return this.#write(where === 'root' ? '[]' : ' []')
    const inner = where === 'value' ? indent : indent + 2 // lists in maps are not indented
    for (const [i, item] of list.entries()) {
      if (where === 'item' && i === 0) this.#write(' ')
      else this.#newLine(inner)
      this.#write('-')
      yield* this.node(item, inner, 'item')
      if (this.#parts.length < this.#stepEnd) continue
      this.#stepEnd = this.#parts.length + partsPerStep
      yield
    }
  }
  #flow(items: readonly string[], indent: number, where: 'root' | 'value' | 'item'): void {
    if (where !== 'root') this.#write(' ')
    this.#write('[')
    items.forEach((item, i) => {
      if (i > 0) this.#write(',')
      if (this.#column > widthMax) this.#newLine(indent + 2)
      else if (i > 0) this.#write(' ')
      this.#scalar(item, indent, 'flow')
    })
    this.#write(']')
  }
  #scalar(value: string | number | bigint | boolean | null, indent: number, position: 'key' | 'block' | 'flow'): void {
    if (typeof value !== 'string')
      return this.#write(value === null ? 'null' : typeof value === 'number' ? printFloat(value) : String(value))
    const resolved = resolvePlain(value)
    // The fast path, for keys and names
    if (resolved.tag === '!!str' && /^\w+$/.test(value)) return this.#write(value)

    const isKey = position === 'key'
    const inFlow = position === 'flow'
    const facts = analyse(value)
    // YAML 1.1 would read a text such as `1:30` as a number in base 60
    const canBePlain = resolved.tag === '!!str' && !/^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/.test(value)
    if (value.includes('\n')) {
      if (facts.block && !inFlow && !isKey) this.#literal(value, indent + 2)
      else this.#double(value, indent + 2, !isKey)
    } else if (!canBePlain) {
      this.#double(value, indent + 2, !isKey)
    } else if ((inFlow ? facts.flowPlain : facts.blockPlain) && !(value === '' && (inFlow || isKey))) {
      this.#folded(value, indent + 2, !isKey)
    } else if (facts.single) {
      this.#write("'")
      this.#folded(value.replaceAll("'", "''"), indent + 2, !isKey)
      this.#write("'")
    } else {
      this.#double(value, indent + 2, !isKey)
    }
  }
  /** Writes text that is broken at single spaces when the line is full. */
  #folded(text: string, indent: number, mayBreak: boolean): void {
    if (!mayBreak || this.#column + text.length <= widthMax) return this.#write(text)
    let run = ''
    for (let i = 0; i < text.length; i++) {
      const breaks =
        text[i] === ' ' &&
        i > 0 &&
        i < text.length - 1 &&
        text[i - 1] !== ' ' &&
        text[i + 1] !== ' ' &&
        this.#column + run.length > widthMax
      if (!breaks) {
        run += text[i]
        continue
      }
      this.#write(run)
      run = ''
      this.#newLine(indent)
    }
    this.#write(run)
  }
  /** Writes text in double quotes, with escapes. */
  #double(text: string, indent: number, mayBreak: boolean): void {
    this.#write('"')
    let spaces = false
    let run = ''
    const chars = Array.from(text)
    for (const [i, char] of chars.entries()) {
      if (char === ' ') {
        if (mayBreak && !spaces && this.#column + run.length > widthMax && i > 0 && i < chars.length - 1) {
          this.#write(run)
          run = ''
          this.#newLine(indent)
          if (chars[i + 1] === ' ') run += '\\'
        } else {
          run += char
        }
        spaces = true
        continue
      }
      run += escaped(char)
      spaces = false
    }
    this.#write(`${run}"`)
  }
  /** Writes a block after `|`. The header has the indentation if needed, and says whether final line ends are kept. */
  #literal(text: string, indent: number): void {
    const hint = /^[ \n]/.test(text) ? '2' : ''
    const chomp = !text.endsWith('\n') ? '-' : text === '\n' || text.endsWith('\n\n') ? '+' : ''
    this.#write(`|${hint}${chomp}\n`)
    for (const [line] of text.matchAll(/[^\n]*\n|[^\n]+$/g))
      this.#write(line === '\n' ? line : ' '.repeat(indent) + line)
  }
}

function isList(value: Dump): value is readonly Dump[] {
  return Array.isArray(value)
}

const short: Readonly<Record<string, string>> = {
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

function escaped(char: string): string {
  const letter = Object.hasOwn(short, char) ? short[char] : undefined
  if (letter !== undefined && (char !== '\xa0' || !isPrintable(char))) return `\\${letter}`
  if (isPrintable(char) && char !== '\ufeff') return char
  const code = char.codePointAt(0)!
  const hex = code.toString(16).toUpperCase()
  return code <= 0xff
    ? `\\x${hex.padStart(2, '0')}`
    : code <= 0xffff
      ? `\\u${hex.padStart(4, '0')}`
      : `\\U${hex.padStart(8, '0')}`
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

/** The YAML styles that can represent a text. */
function analyse(text: string): { blockPlain: boolean; flowPlain: boolean; single: boolean; block: boolean } {
  if (text === '') return { blockPlain: true, flowPlain: false, single: true, block: false }
  // `flow` and `block` become true if the text has characters that need quotes inside or outside of brackets
  let flow = /^(---|\.\.\.)/.test(text)
  let block = flow
  if (/^[#,[\]{}&*!|>'"%@`]/.test(text) || /^-(\s|$)/.test(text)) flow = block = true
  if (/^[?:]/.test(text)) {
    flow = true
    if (/^.(\s|$)/.test(text)) block = true
  }
  if (/.[,?[\]{}:]/s.test(text)) flow = true
  if (/.:(\s|$)/s.test(text) || /\s#/.test(text)) flow = block = true
  const special = Array.from(text).some((char) => !isPrintable(char))
  const edge = /^[ \n]|[ \n]$/.test(text)
  const breakSpace = /\n /.test(text)
  const spaceBreak = / \n/.test(text)
  const plain = !edge && !breakSpace && !spaceBreak && !special && !text.includes('\n')
  return {
    blockPlain: plain && !block,
    flowPlain: plain && !flow,
    single: !breakSpace && !spaceBreak && !special,
    block: !spaceBreak && !special && !text.endsWith(' '),
  }
}

/** Formats like Go's shortest format: with an exponent below 1e-4 and from 1e21. */
function printFloat(value: number): string {
  if (Number.isNaN(value)) return '.nan'
  if (!Number.isFinite(value)) return value > 0 ? '.inf' : '-.inf'
  if (value !== 0 && Math.abs(value) < 1e-4) {
    const [digits, power] = value.toExponential().split('e')
    return `${digits}e-${power!.slice(1).padStart(2, '0')}`
  }
  return String(value)
}

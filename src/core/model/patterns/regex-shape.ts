// Recognizes simple patterns, which most matchers have (literals, alternations, `.`, `.*`, `.+`, small classes),
// without the RE2 engine. They can be tested with string operations, and looked up in an index. All other patterns have
// no shape, and are left to RE2. A shape is the list of a pattern's alternatives, each in a form that is easy to test.
import { appendAll } from '../../base/append-all.ts'
import { groupByDots, type DottedGroup, type DottedLiteral } from './dotted-literals.ts'

/**
 * An alternative of a pattern: literals with wildcards between them. gaps[i] is before literals[i], the last gap behind
 * the last literal.
 */
export type Glob = Readonly<{
  literals: readonly string[]
  /** literals.length + 1 entries: `none` is no wildcard, `any` is `.*`, `some` is `.+`. */
  gaps: readonly Gap[]
}>
export type Gap = 'none' | 'any' | 'some'

/** The alternatives of an anchored pattern. A value matches if one of them does. */
export type Shape = Readonly<{
  /** Alternatives that are plain values. */
  literals: readonly string[]
  globs: readonly Glob[]
  /** Alternatives whose only wildcards are single dots. */
  dotted: readonly DottedGroup[]
  /**
   * Whether the case of ASCII letters is ignored (the pattern starts with `(?i)`). All literals are then lower-case
   * ASCII.
   */
  foldCase: boolean
}>

/** The most globs in a shape. Prefixes do not count, because they are tested together. */
const globsMax = 4096
/** Limit of the alternatives of one `a|b|…`, once expanded. Beyond any limit here, a pattern is left to RE2. */
const alternativesMax = 100_000
/** Combinations of consecutive groups: `(a|b)(c|d|e)` has six. */
const productMax = 1024
/** Groups of alternatives with dots in the same places. All IPv4 addresses together have 81. */
const dottedGroupsMax = 256
/** Texts and wildcards in one alternative. */
const partsMax = 64
/** Nesting of groups. */
const depthMax = 20
/** The text of all alternatives together. Combining groups repeats the text around them. */
const charactersMax = 2 << 20

/** A concatenation: text and wildcards, in order. The gap `one` is a single dot. */
type Sequence = readonly (Readonly<{ text: string }> | Readonly<{ gap: 'any' | 'some' | 'one' }>)[]

/** @returns the shape of `^(?s:source)$`, or null if the pattern is not simple. */
export function regexShape(source: string): Shape | null {
  if (source.length > 1 << 20 || !source.isWellFormed()) return null
  const shape = plainShape(source) ?? parsedShape(source)
  return shape !== null && shape.dotted.length <= dottedGroupsMax ? shape : null
}

function parsedShape(source: string): Shape | null {
  const flags = /^\(\?(s|i|si|is)\)/.exec(source)
  const foldCase = flags !== null && flags[1]!.includes('i')
  const reader = new ShapeReader(source, flags === null ? 0 : flags[0].length)
  // 0 is the nesting depth: outside of all groups
  const sequences = reader.alternation(0)
  if (sequences === null || reader.at !== source.length) return null

  const lengthOf = (sequence: Sequence): number =>
    sequence.reduce((sum, part) => sum + ('text' in part ? part.text.length : 0), 0)
  if (sequences.reduce((sum, sequence) => sum + lengthOf(sequence), 0) > charactersMax) return null

  const literals: string[] = []
  const globs: Glob[] = []
  const dotted: DottedLiteral[] = []
  for (const sequence of sequences) {
    const texts = foldCase ? null : toDotted(sequence)
    if (texts !== null) {
      dotted.push(texts)
      continue
    }
    if (foldCase && !sequence.every((part) => !('text' in part) || ascii.test(part.text))) return null
    const glob = toGlob(sequence, foldCase)
    if (glob === null) return null
    if (glob.gaps.every((gap) => gap === 'none')) literals.push(glob.literals.join(''))
    else globs.push(glob)
  }
  return globs.filter((glob) => !isPrefix(glob)).length > globsMax
    ? null
    : { literals, globs, dotted: groupByDots(dotted), foldCase }
}

/** `literal.*` or `literal.+` */
export const isPrefix = ({ literals, gaps }: Glob): boolean => literals.length === 1 && gaps[0] === 'none'

/**
 * Text with which every matching value of an anchored pattern starts, as far as this is easy to see; '' if it is
 * unknown. For patterns without a shape, such as `node-[0-9]+.*`.
 */
export function regexPrefix(source: string): string {
  if (hasTopLevelBar(source)) return ''
  let prefix = ''
  let last = ''
  let at = source.startsWith('^') ? 1 : 0
  for (;;) {
    const char = literalAt(source, at)
    if (char === null) break
    prefix += last
    last = char.text
    at = char.to
  }

  // A repetition may make the last character optional
  const next = source[at]
  const optional = next === '*' || next === '?' || next === '{'
  return optional ? prefix : prefix + last
}

/** The fast path for `a|b.c|d`, with no other special characters. Null for any other pattern. */
function plainShape(source: string): Shape | null {
  if (/[\\+*?()[\]{}^$]/.test(source)) return null
  const literals: string[] = []
  const dotted: DottedLiteral[] = []
  for (const text of source.split('|')) {
    if (text.includes('.')) dotted.push(text.split('.', partsMax + 1))
    else literals.push(text)
  }
  if (dotted.length > alternativesMax || dotted.some(({ length }) => length > partsMax)) return null
  return { literals, globs: [], dotted: groupByDots(dotted), foldCase: false }
}

// oxlint-disable-next-line no-control-regex
const ascii = /^[\x00-\x7f]*$/
const special = '\\.+*?()|[]{}^$'

/** The literal character or escaped punctuation at this offset, or null. */
function literalAt(source: string, at: number): { text: string; to: number } | null {
  if (at >= source.length) return null
  if (source[at] === '\\') {
    const escaped = source[at + 1]
    // Only punctuation, because letters and digits after a backslash have other meanings
    return escaped !== undefined && /[!-/:-@[-`{-~]/.test(escaped) ? { text: escaped, to: at + 2 } : null
  }
  if (special.includes(source[at]!)) return null
  const text = String.fromCodePoint(source.codePointAt(at)!)
  return { text, to: at + text.length }
}

/** Whether there is a `|` outside of all groups. Also true if this is hard to tell. */
function hasTopLevelBar(source: string): boolean {
  let depth = 0
  for (let i = 0; i < source.length; i++) {
    const c = source[i]
    if (c === '\\') {
      if (source[i + 1] === 'Q') return true
      i++
    } else if (c === '[') {
      // Skip the character class. A leading `]` is literal, and `[:alpha:]` does not end the class.
      i++
      if (source[i] === '^') i++
      if (source[i] === ']') i++
      while (i < source.length && source[i] !== ']') {
        if (source[i] === '\\') i++
        else if (source[i] === '[' && source[i + 1] === ':') {
          const close = source.indexOf(':]', i + 2)
          if (close > 0) i = close + 1
        }
        i++
      }
    } else if (c === '(') {
      if (source[i + 1] === '?' && source[i + 2] !== ':' && source[i + 2] !== 'P') return true // flags
      depth++
    } else if (c === ')') depth--
    else if (c === '|' && depth === 0) return true
  }
  return false
}

/** Expands a pattern into its alternatives: `a(b|c).*` gives `ab.*` and `ac.*`. Null means that it is not simple. */
class ShapeReader {
  readonly source: string
  at: number
  constructor(source: string, at: number) {
    this.source = source
    this.at = at
  }

  /** Parses `a|b|c` up to a closing parenthesis or the end. Null if it is not simple. */
  alternation(depth: number): Sequence[] | null {
    const out: Sequence[] = []
    for (;;) {
      const branch = this.#concatenation(depth)
      if (branch === null) return null
      appendAll(out, branch)
      if (out.length > alternativesMax) return null
      if (this.source[this.at] !== '|') return out
      this.at++
    }
  }

  #concatenation(depth: number): Sequence[] | null {
    // The whole pattern is anchored anyway, so `^` and `$` have no effect at the ends of an alternative
    if (depth === 0 && this.source[this.at] === '^') this.at++
    // Begins with one empty alternative. Each piece then extends every alternative by each of its own
    let sequences: Sequence[] = [[]]
    for (;;) {
      const c = this.source[this.at]
      if (c === undefined || c === '|' || c === ')') return sequences
      if (c === '$') {
        this.at++
        const next = this.source[this.at]
        return depth === 0 && (next === undefined || next === '|') ? sequences : null
      }
      const piece = this.#piece(depth)
      if (piece === null) return null
      if (sequences.length > 1 && piece.length > 1 && sequences.length * piece.length > productMax) return null
      const joined: Sequence[] = []
      for (const sequence of sequences) for (const more of piece) joined.push(join(sequence, more))
      if (joined.some(({ length }) => length > partsMax)) return null
      sequences = joined
    }
  }

  /** Parses an atom with its repetition. */
  #piece(depth: number): Sequence[] | null {
    const c = this.source[this.at]!
    if (c === '.') {
      const repeat = this.source[this.at + 1]
      if (!isRepeat(repeat)) {
        this.at++
        return [[{ gap: 'one' }]]
      }
      if (repeat !== '*' && repeat !== '+') return null
      this.at += 2
      if (this.source[this.at] === '?') this.at++ // a lazy repetition matches the same values
      return isRepeat(this.source[this.at]) ? null : [[{ gap: repeat === '*' ? 'any' : 'some' }]]
    }

    const atom = c === '(' ? this.#group(depth) : c === '[' ? this.#class() : this.#literal()
    if (atom === null) return null
    const repeat = this.source[this.at]
    // An optional atom adds the empty alternative. Other repetitions are not expanded.
    if (repeat === '?') {
      this.at++
      if (this.source[this.at] === '?') this.at++
      return isRepeat(this.source[this.at]) ? null : [[], ...atom]
    }
    return isRepeat(repeat) ? null : atom
  }

  #group(depth: number): Sequence[] | null {
    if (depth >= depthMax) return null
    this.at++
    if (this.source[this.at] === '?') {
      if (this.source[this.at + 1] !== ':') return null
      this.at += 2
    }
    const inner = this.alternation(depth + 1)
    if (inner === null || this.source[this.at] !== ')') return null
    this.at++
    return inner
  }

  /** Parses `[abc]` or `[a-c0-9]`: ASCII letters, digits and a few other characters, not negated. */
  #class(): Sequence[] | null {
    const found = /\[([A-Za-z0-9_ .:/-]+)\]/y
    found.lastIndex = this.at
    const text = found.exec(this.source)?.[1]
    if (text === undefined) return null
    const chars = new Set<string>()
    for (let i = 0; i < text.length; i++) {
      // A hyphen that is neither at an end nor part of a range, as in `[a-c-e]`
      if (text[i] === '-' && i > 0 && i < text.length - 1) return null
      if (text[i + 1] === '-' && i + 2 < text.length) {
        const from = text.charCodeAt(i)
        const to = text.charCodeAt(i + 2)
        if (to < from) return null
        for (let code = from; code <= to; code++) chars.add(String.fromCharCode(code))
        i += 2
      } else chars.add(text[i]!)
    }
    this.at = found.lastIndex
    return Array.from(chars, (char) => [{ text: char }])
  }

  /** Takes plain characters up to the next special one, without the last character if a repetition follows it. */
  #literal(): Sequence[] | null {
    let text = ''
    for (;;) {
      const char = literalAt(this.source, this.at)
      if (char === null || (text !== '' && isRepeat(this.source[char.to]))) break
      text += char.text
      this.at = char.to
    }
    return text === '' ? null : [[{ text }]]
  }
}

/** Concatenates two sequences, and joins neighbouring texts. */
function join(first: Sequence, second: Sequence): Sequence {
  const last = first.at(-1)
  const next = second[0]
  if (last === undefined || next === undefined || !('text' in last) || !('text' in next)) return [...first, ...second]
  return [...first.slice(0, -1), { text: last.text + next.text }, ...second.slice(1)]
}

function isRepeat(c: string | undefined): boolean {
  return c === '*' || c === '+' || c === '?' || c === '{'
}

/** Null unless the sequence has single dots, and no other wildcards. */
function toDotted(sequence: Sequence): DottedLiteral | null {
  const texts = ['']
  for (const part of sequence) {
    if ('text' in part) texts[texts.length - 1] += part.text
    else if (part.gap === 'one') texts.push('')
    else return null
  }
  return texts.length > 1 ? texts : null
}

/**
 * Joins neighbouring texts, and neighbouring wildcards: `.*.+` is `.+`. Null for `.` and `.+.+`, for which there is no
 * `Gap`.
 */
function toGlob(sequence: Sequence, foldCase: boolean): Glob | null {
  const literals: string[] = []
  const gaps: Gap[] = ['none']
  for (const part of sequence) {
    const last = gaps.length - 1
    if ('gap' in part) {
      if (part.gap === 'one' || (gaps[last] === 'some' && part.gap === 'some')) return null
      if (gaps[last] !== 'some') gaps[last] = part.gap
    } else {
      const text = foldCase ? part.text.toLowerCase() : part.text
      if (gaps[last] === 'none' && literals.length > 0) literals[literals.length - 1] += text
      else {
        literals.push(text)
        gaps.push('none')
      }
    }
  }
  return { literals, gaps }
}

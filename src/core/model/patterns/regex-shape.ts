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
const sourceLengthMax = 1 << 20

/** A concatenation: text and wildcards, in order. The gap `one` is a single dot. */
type Sequence = readonly (Readonly<{ text: string }> | Readonly<{ gap: 'any' | 'some' | 'one' }>)[]

/** The alternative that matches only the empty text. */
const emptySequence: Sequence = []

/** @returns the shape of `^(?s:source)$`, or null if the pattern is not simple. */
export function regexShape(source: string): Shape | null {
  if (source.length > sourceLengthMax || !source.isWellFormed()) return null
  const shape = plainShape(source) ?? parsedShape(source)
  return shape !== null && shape.dotted.length <= dottedGroupsMax ? shape : null
}

function parsedShape(source: string): Shape | null {
  const [flagsGroup = '', flags = ''] = /^\(\?(s|i|si|is)\)/.exec(source) ?? []
  const foldCase = flags.includes('i')
  const reader = new ShapeReader(source, flagsGroup.length)
  const sequences = reader.alternation()
  if (sequences === null || reader.offset !== source.length) return null

  const textLength = (sequence: Sequence): number =>
    sequence.reduce((sum, part) => sum + ('text' in part ? part.text.length : 0), 0)
  if (sequences.reduce((sum, sequence) => sum + textLength(sequence), 0) > charactersMax) return null

  const literals: string[] = []
  const globs: Glob[] = []
  const dotted: DottedLiteral[] = []
  for (const sequence of sequences) {
    const texts = foldCase ? null : toDotted(sequence)
    if (texts !== null) {
      dotted.push(texts)
      continue
    }
    if (foldCase && sequence.some((part) => 'text' in part && !asciiOnly.test(part.text))) return null

    const glob = toGlob(sequence, foldCase)
    if (glob === null) return null
    if (glob.gaps.every((gap) => gap === 'none')) literals.push(glob.literals.join(''))
    else globs.push(glob)
  }

  if (globs.filter((glob) => !isPrefix(glob)).length > globsMax) return null
  return { literals, globs, dotted: groupByDots(dotted), foldCase }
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
  let lastCharacter = ''
  let offset = source.startsWith('^') ? 1 : 0
  for (;;) {
    const char = literalAt(source, offset)
    if (char === null) break
    prefix += lastCharacter
    lastCharacter = char.text
    offset = char.to
  }

  // A repetition may make the last character optional
  const next = source[offset]
  const isLastOptional = next === '*' || next === '?' || next === '{'
  return isLastOptional ? prefix : prefix + lastCharacter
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
const asciiOnly = /^[\x00-\x7f]*$/
const specialCharacters = '\\.+*?()|[]{}^$'

/** The literal character or escaped punctuation at this offset, or null. */
function literalAt(source: string, offset: number): { text: string; to: number } | null {
  if (offset >= source.length) return null
  if (source[offset] === '\\') {
    const escaped = source[offset + 1]
    // Only punctuation, because letters and digits after a backslash have other meanings
    const isPunctuation = escaped !== undefined && /[!-/:-@[-`{-~]/.test(escaped)
    return isPunctuation ? { text: escaped, to: offset + 2 } : null
  }
  if (specialCharacters.includes(source[offset]!)) return null
  const text = String.fromCodePoint(source.codePointAt(offset)!)
  return { text, to: offset + text.length }
}

/** Whether there is a `|` outside of all groups. Also true if this is hard to tell. */
function hasTopLevelBar(source: string): boolean {
  let depth = 0
  for (let i = 0; i < source.length; i++) {
    const char = source[i]
    if (char === '\\') {
      // `\Q` begins quoted text
      if (source[i + 1] === 'Q') return true
      i++
    } else if (char === '[') {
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
    } else if (char === '(') {
      const setsFlags = source[i + 1] === '?' && source[i + 2] !== ':' && source[i + 2] !== 'P'
      if (setsFlags) return true
      depth++
    } else if (char === ')') depth--
    else if (char === '|' && depth === 0) return true
  }
  return false
}

/** Expands a pattern into its alternatives: `a(b|c).*` gives `ab.*` and `ac.*`. Null means that it is not simple. */
class ShapeReader {
  readonly source: string
  offset: number
  constructor(source: string, offset: number) {
    this.source = source
    this.offset = offset
  }

  /** Parses `a|b|c` up to a closing parenthesis or the end. `depth` counts the open groups. */
  alternation(depth = 0): Sequence[] | null {
    const out: Sequence[] = []
    for (;;) {
      const branch = this.#concatenation(depth)
      if (branch === null) return null
      appendAll(out, branch)
      if (out.length > alternativesMax) return null
      if (this.source[this.offset] !== '|') return out
      this.offset++
    }
  }

  #concatenation(depth: number): Sequence[] | null {
    // The whole pattern is anchored anyway, so `^` and `$` have no effect at the ends of an alternative
    if (depth === 0 && this.source[this.offset] === '^') this.offset++
    // Each piece has alternatives of its own. Every one of them is appended to every sequence so far
    let sequences: Sequence[] = [emptySequence]
    for (;;) {
      const char = this.source[this.offset]
      if (char === undefined || char === '|' || char === ')') return sequences
      if (char === '$') {
        this.offset++
        const next = this.source[this.offset]
        const endsAlternative = next === undefined || next === '|'
        return depth === 0 && endsAlternative ? sequences : null
      }

      const piece = this.#piece(depth)
      if (piece === null) return null
      if (sequences.length > 1 && piece.length > 1 && sequences.length * piece.length > productMax) return null
      const joined: Sequence[] = []
      for (const sequence of sequences)
        for (const continuation of piece) joined.push(concatenate(sequence, continuation))
      if (joined.some(({ length }) => length > partsMax)) return null
      sequences = joined
    }
  }

  /** Parses an atom with its repetition. */
  #piece(depth: number): Sequence[] | null {
    const char = this.source[this.offset]!
    if (char === '.') {
      const repeat = this.source[this.offset + 1]
      if (!isRepeat(repeat)) {
        this.offset++
        return [[{ gap: 'one' }]]
      }
      if (repeat !== '*' && repeat !== '+') return null
      this.offset += 2
      if (this.source[this.offset] === '?') this.offset++ // a lazy repetition matches the same values
      if (isRepeat(this.source[this.offset])) return null
      return [[{ gap: repeat === '*' ? 'any' : 'some' }]]
    }

    const atom = this.#atom(depth)
    if (atom === null) return null
    const repeat = this.source[this.offset]
    // An optional atom adds the empty alternative. Other repetitions are not expanded.
    if (repeat === '?') {
      this.offset++
      if (this.source[this.offset] === '?') this.offset++
      return isRepeat(this.source[this.offset]) ? null : [emptySequence, ...atom]
    }
    return isRepeat(repeat) ? null : atom
  }

  #atom(depth: number): Sequence[] | null {
    const char = this.source[this.offset]
    if (char === '(') return this.#group(depth)
    if (char === '[') return this.#class()
    return this.#literal()
  }

  #group(depth: number): Sequence[] | null {
    if (depth >= depthMax) return null
    this.offset++
    if (this.source[this.offset] === '?') {
      if (this.source[this.offset + 1] !== ':') return null
      this.offset += 2
    }
    const inner = this.alternation(depth + 1)
    if (inner === null || this.source[this.offset] !== ')') return null
    this.offset++
    return inner
  }

  /** Parses `[abc]` or `[a-c0-9]`: ASCII letters, digits and a few other characters, not negated. */
  #class(): Sequence[] | null {
    const classPattern = /\[([A-Za-z0-9_ .:/-]+)\]/y
    classPattern.lastIndex = this.offset
    const [, text] = classPattern.exec(this.source) ?? []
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
    this.offset = classPattern.lastIndex
    return Array.from(chars, (char) => [{ text: char }])
  }

  /** Takes plain characters up to the next special one, without the last character if a repetition follows it. */
  #literal(): Sequence[] | null {
    let text = ''
    for (;;) {
      const char = literalAt(this.source, this.offset)
      if (char === null || (text !== '' && isRepeat(this.source[char.to]))) break
      text += char.text
      this.offset = char.to
    }
    return text === '' ? null : [[{ text }]]
  }
}

/** Concatenates two sequences, and joins neighbouring texts. */
function concatenate(first: Sequence, second: Sequence): Sequence {
  const last = first.at(-1)
  const next = second[0]
  if (last === undefined || next === undefined || !('text' in last) || !('text' in next)) return [...first, ...second]
  return [...first.slice(0, -1), { text: last.text + next.text }, ...second.slice(1)]
}

function isRepeat(char: string | undefined): boolean {
  return char === '*' || char === '+' || char === '?' || char === '{'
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
    const lastGap = gaps.length - 1
    if ('gap' in part) {
      if (part.gap === 'one' || (gaps[lastGap] === 'some' && part.gap === 'some')) return null
      if (gaps[lastGap] !== 'some') gaps[lastGap] = part.gap
    } else {
      const text = foldCase ? part.text.toLowerCase() : part.text
      if (gaps[lastGap] === 'none' && literals.length > 0) literals[literals.length - 1] += text
      else {
        literals.push(text)
        gaps.push('none')
      }
    }
  }
  return { literals, gaps }
}

// Go's fmt.Sprintf. This file reads the placeholders of a format, and print.ts prints the value of each.
//
// A placeholder is `%`, flags, a width, `.` and a precision, and a letter, called the verb: `%-8.2f`. A width or
// precision of `*` takes its value from an argument. An index such as `[2]` chooses the argument for what follows it.
import { printValue, printVerb, type Flags } from './print.ts'
import { typeName } from './value.ts'

/** As in Go, a larger width or precision is refused. */
const widthMax = 1_000_000

/** Errors are part of the text, as in Go: `%!d(string=x)`, `%!d(MISSING)`, `%!(EXTRA …)`. */
export function sprintf(format: string, args: readonly unknown[]): string {
  return new Formatter(format, args).run()
}

class Formatter {
  readonly #format: string
  readonly #args: readonly unknown[]
  #output = ''
  /** The position in the format. */
  #offset = 0
  #nextArgIndex = 0
  /** Whether the format has chosen an argument by its index. Unused arguments are then no error. */
  #isReordered = false
  /** Whether the current placeholder has an invalid or misplaced index. */
  #hasBadIndex = false
  /** Whether the current placeholder has an index that no `*` has used. */
  #isAfterIndex = false

  constructor(format: string, args: readonly unknown[]) {
    this.#format = format
    this.#args = args
  }

  run(): string {
    for (;;) {
      const percent = this.#format.indexOf('%', this.#offset)
      if (percent === -1) break
      this.#output += this.#format.slice(this.#offset, percent)
      this.#offset = percent + 1
      this.#printPlaceholder()
    }
    this.#output += this.#format.slice(this.#offset)

    const unusedArgs = this.#isReordered ? [] : this.#args.slice(this.#nextArgIndex)
    if (unusedArgs.length > 0) this.#output += `%!(EXTRA ${unusedArgs.map(describeUnused).join(', ')})`
    return this.#output
  }

  /** Reads and prints the placeholder whose `%` has just been read. */
  #printPlaceholder(): void {
    this.#hasBadIndex = false
    this.#isAfterIndex = false
    const flagChars = this.#read(/[-+# 0]*/y)
    this.#readIndex()
    const signedWidth = this.#readWidth()
    const precision = this.#readPrecision()
    if (!this.#isAfterIndex) this.#readIndex()

    const verbCode = this.#format.codePointAt(this.#offset)
    if (verbCode === undefined) {
      this.#output += '%!(NOVERB)'
      return
    }
    const verb = String.fromCodePoint(verbCode)
    this.#offset += verb.length

    if (verb === '%') this.#output += '%'
    else if (this.#hasBadIndex) this.#output += `%!${verb}(BADINDEX)`
    else if (this.#nextArgIndex >= this.#args.length) this.#output += `%!${verb}(MISSING)`
    else this.#output += printVerb(this.#takeArg(), toFlags(flagChars, signedWidth, precision), verb)
  }

  /** Reads an index such as `[2]`, if one follows. Arguments count from 1. */
  #readIndex(): void {
    if (this.#format[this.#offset] !== '[') return
    this.#isReordered = true

    const bracketed = this.#read(/\[[^\]]*\]/y)
    const isUnclosed = bracketed === ''
    if (isUnclosed) {
      this.#hasBadIndex = true
      this.#offset++
      return
    }

    this.#isAfterIndex = true
    const digits = bracketed.slice(1, -1)
    const position = Number(digits)
    const isValid = /^\d+$/.test(digits) && position >= 1 && position <= this.#args.length
    if (isValid) this.#nextArgIndex = position - 1
    else this.#hasBadIndex = true
  }

  /** Null if there is no valid width. Only a width from an argument can be negative. */
  #readWidth(): number | null {
    if (this.#skip('*')) {
      const width = this.#takeNumberArg()
      if (width === null) this.#output += '%!(BADWIDTH)'
      return width
    }

    const digits = this.#read(/\d+/y)
    if (digits === '') return null
    // As in `%[3]2d`
    if (this.#isAfterIndex) this.#hasBadIndex = true
    if (Number(digits) <= widthMax) return Number(digits)
    this.#output += '%!(BADWIDTH)'
    return null
  }

  /** Null if there is no valid precision. A point without digits means 0. */
  #readPrecision(): number | null {
    if (!this.#skip('.')) return null
    // As in `%[3].2d`
    if (this.#isAfterIndex) this.#hasBadIndex = true
    this.#readIndex()

    const precision = this.#skip('*') ? this.#takeNumberArg() : Number(this.#read(/\d*/y))
    if (precision !== null && precision >= 0 && precision <= widthMax) return precision
    this.#output += '%!(BADPREC)'
    return null
  }

  /** The argument for a `*`; null unless it is an integer within the limit. */
  #takeNumberArg(): number | null {
    this.#isAfterIndex = false
    const value = this.#takeArg()
    return typeof value === 'bigint' && value >= -widthMax && value <= widthMax ? Number(value) : null
  }

  #takeArg(): unknown {
    return this.#args[this.#nextArgIndex++]
  }

  /** Advances over what a sticky pattern matches, and returns that text, which is empty if nothing matches. */
  #read(pattern: RegExp): string {
    pattern.lastIndex = this.#offset
    const [text = ''] = pattern.exec(this.#format) ?? []
    this.#offset += text.length
    return text
  }

  /** Advances over a character if it follows. Returns whether it does. */
  #skip(char: string): boolean {
    const follows = this.#format[this.#offset] === char
    if (follows) this.#offset++
    return follows
  }
}

function toFlags(flagChars: string, signedWidth: number | null, precision: number | null): Flags {
  // A negative width has the effect of the flag `-`
  const minus = flagChars.includes('-') || (signedWidth !== null && signedWidth < 0)
  return {
    plus: flagChars.includes('+'),
    minus,
    sharp: flagChars.includes('#'),
    space: flagChars.includes(' '),
    zero: flagChars.includes('0') && !minus,
    width: signedWidth === null ? null : Math.abs(signedWidth),
    precision,
  }
}

function describeUnused(arg: unknown): string {
  return arg === null || arg === undefined ? '<nil>' : `${typeName(arg)}=${printValue(arg)}`
}

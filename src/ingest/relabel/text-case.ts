// Converts to lower and upper case like Go's strings.ToLower and ToUpper, which replace each code point by one other,
// whatever is next to it.
// JavaScript's own functions may write several letters for one (ß → SS), and treat the end of a word differently
// (Σ → ς).

/** İ, which JavaScript lowers to an i and a combining dot. */
const dottedCapitalI = '\u0130'

export function toLowerText(text: string): string {
  if (ascii.test(text)) return text.toLowerCase()
  let out = ''
  for (const letter of text) out += letter === dottedCapitalI ? 'i' : ifSingleCodePoint(letter, letter.toLowerCase())
  return out
}

export function toUpperText(text: string): string {
  if (ascii.test(text)) return text.toUpperCase()
  let out = ''
  for (const letter of text) out += toUpperLetter(letter)
  return out
}

const ascii = /^[\x00-\x7f]*$/

/** Returns `converted` if it is one code point, and otherwise the unchanged letter. */
function ifSingleCodePoint(letter: string, converted: string): string {
  return converted.length === letter.length || Array.from(converted).length === 1 ? converted : letter
}

/** Greek letters with an iota below have a capital of their own, which JavaScript writes as two letters. */
function toUpperLetter(letter: string): string {
  const code = letter.codePointAt(0)!
  // ᾀ to ᾯ: eight small letters alternate with their eight capitals.
  if (code >= 0x1f80 && code <= 0x1faf) return String.fromCodePoint(code | 8)
  // ᾳ, ῃ and ῳ: the capital is nine code points later.
  if (code === 0x1fb3 || code === 0x1fc3 || code === 0x1ff3) return String.fromCodePoint(code + 9)
  return ifSingleCodePoint(letter, letter.toUpperCase())
}

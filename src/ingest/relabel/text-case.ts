// Converts to lower and upper case like Go's strings.ToLower and ToUpper, which replace each code point by one other,
// whatever is next to it.
// JavaScript's own functions may write several letters for one (ß → SS), and treat the end of a word differently (Σ → ς).

export function toLowerText(text: string): string {
  if (ascii.test(text)) return text.toLowerCase()
  let out = ''
  // U+0130 is İ, which JavaScript lowers to an i and a combining dot.
  for (const letter of text) out += letter === '\u0130' ? 'i' : single(letter, letter.toLowerCase())
  return out
}

export function toUpperText(text: string): string {
  if (ascii.test(text)) return text.toUpperCase()
  let out = ''
  for (const letter of text) out += upperOfOne(letter)
  return out
}

const ascii = /^[\x00-\x7f]*$/

/** Returns `changed` if it is one code point, and otherwise the unchanged letter. */
function single(letter: string, changed: string): string {
  return changed.length === letter.length || Array.from(changed).length === 1 ? changed : letter
}

/** Greek letters with an iota below have a capital of their own, which JavaScript writes as two letters. */
function upperOfOne(letter: string): string {
  const code = letter.codePointAt(0)!
  if (code >= 0x1f80 && code <= 0x1faf) return String.fromCodePoint(code | 8)
  if (code === 0x1fb3 || code === 0x1fc3 || code === 0x1ff3) return String.fromCodePoint(code + 9)
  return single(letter, letter.toUpperCase())
}

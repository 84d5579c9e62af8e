// Estimates the memory of a regular expression without compiling it. RE2 copies what is repeated, so `a{1000}` takes as
// much as a thousand characters, and a class such as `\pL` has hundreds of ranges.

/** Memory of one compiled instruction, including the garbage of compiling it. */
const instructionBytes = 500
/**
 * A plain character costs less, because a run of them is one node of the syntax tree. Lists of hosts or pods consist
 * mostly of such characters.
 */
const literalBytes = 200
/** The fixed cost of each pattern. */
const patternBytes = 6_000
/** The cost of a Unicode class, in instructions. */
const unicodeClassSize = 50
/** RE2 refuses more repetitions, also nested ones. */
const repetitionsMax = 1_000

/** The pattern need not be valid. */
export function regexBytes(source: string): number {
  const { count, literals } = countInstructions(source)
  return patternBytes + (count - literals) * instructionBytes + literals * literalBytes
}

/**
 * The memory that repetitions and Unicode classes add, which an estimate by length misses. `text` may be anything that
 * contains patterns, such as a query or a rule file.
 */
export function expansionBytes(text: string): number {
  const hasRepetitionOrUnicodeClass = /\{\d|\\[pP]/.test(text)
  return hasRepetitionOrUnicodeClass ? countInstructions(text).added * instructionBytes : 0
}

/** Matches one token of a pattern. The first alternative that fits applies. */
const tokenPattern = new RegExp(
  [
    /\\[pP](?:\{[\w^]*\}|.)/, // A Unicode class: \p{Greek}, \pL
    /\\x\{\w*\}/, // A code point: \x{41}
    /\\./, // Another escape
    /\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\]){0,1000}\]/, // A class in brackets
    /\{(\d+)(?:,(\d*))?\}/, // A repetition, {min,max}, whose numbers are captured
    /./,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gs',
)
/** Matches a token that is a plain character, or escaped punctuation. */
const literalPattern = /^(?:[\w:/-]|\\\W)$/

/**
 * Estimates the `count` of compiled instructions. Of these, `added` come from repetitions and Unicode classes, and
 * `literals` from plain characters.
 */
function countInstructions(source: string): { count: number; added: number; literals: number } {
  /** The count at the start of each open group. */
  const groupStarts: number[] = []
  let count = 0
  let tokens = 0
  let literals = 0
  /** The instructions of the last character, class or group, which a following repetition would copy. */
  let operandSize = 0

  for (const [text, minText, maxText] of source.matchAll(tokenPattern)) {
    tokens++
    if (literalPattern.test(text)) literals++
    if (minText !== undefined) {
      const copies = Math.min(Math.max(Number(minText), Number(maxText ?? 0), 1), repetitionsMax)
      // In `{min,max}`, copies are optional, so each also needs a branch instruction
      const copySize = maxText ? operandSize + 1 : operandSize
      count += 1 + (copies - 1) * copySize
      operandSize = 0
    } else if (text === '(') {
      groupStarts.push(count)
      count++
    } else if (text === ')') {
      count++
      operandSize = count - (groupStarts.pop() ?? count)
    } else {
      const unicodeClasses = text.length === 1 ? 0 : text.split(/\\[pP]/).length - 1
      count += 1 + unicodeClasses * unicodeClassSize
      // The copies of a class share its ranges, so each is only one instruction
      operandSize = 1
    }
  }
  return { count, added: count - tokens, literals }
}

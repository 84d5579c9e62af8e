// Estimates how much memory a text takes once it is parsed. Its length says little: three bytes of YAML can take two
// kilobytes. So each character that begins or separates values has a weight. The weights are the measured growth of the
// process, including garbage. request-memory.resources.test.ts checks that they are high enough for the worst known
// texts, and low enough for the largest requests of real clients.

/** Returns bytes of memory. */
export type TextCost = (text: Uint8Array) => number
/** Marks are characters with an extra cost: `{ '[:': 150 }` adds 150 bytes for each `[` and each `:`. */
type Marks = Readonly<Record<string, number>>

const [lineFeed, quote, hash, percent, ampersand, apostrophe, backslash, backtick, bar] = Buffer.from('\n"#%&\'\\`|')

/** A table that gives the extra cost of each of the 256 byte values. */
function buildCostTable(marks: Marks): Uint16Array {
  const table = new Uint16Array(256)
  for (const [characters, bytes] of Object.entries(marks))
    for (const byte of Buffer.from(characters)) table[byte] = bytes
  return table
}

/** A cost of `perByte` for each byte of the text, plus that of the marks, wherever they are. */
export function weights(perByte: number, marks: Marks): TextCost {
  const table = buildCostTable(marks)
  return (text) => {
    let bytes = perByte * text.length
    for (let i = 0; i < text.length; i++) bytes += table[text[i]!]!
    return bytes
  }
}

/** Long JSON strings cost more for each byte, because only a full garbage collection frees their copies. */
const longString = { lengthMin: 16 << 10, perByte: 8 }

/** Counts the marks outside of strings: URLs, times and queries are full of them. */
function jsonWeights(perByte: number, marks: Marks): TextCost {
  const table = buildCostTable(marks)
  return (text) => {
    let bytes = perByte * text.length
    for (let i = 0; i < text.length; i++) {
      bytes += table[text[i]!]!
      if (text[i] !== quote) continue

      // Skips the string
      const start = i++
      while (i < text.length && text[i] !== quote) i += text[i] === backslash ? 2 : 1
      if (i - start >= longString.lengthMin) bytes += (i - start) * (longString.perByte - perByte)
    }
    return bytes
  }
}

/** The characters that add a node to a syntax tree of PromQL. */
const queryMarks = buildCostTable({ '(){}[],+-*/%^<>=!@:"\'`': 400 })
/** The cost of each `|` in a string, which begins an alternative of a regular expression. */
const alternativeBytes = 400
/** The cost of each byte of a form. */
const formBytesPerByte = 5
/** The value of a hexadecimal digit, given its ASCII code. The low four bits of `A` and `a` are 1, so letters add 9. */
const hexValue = (digit = 0): number => (digit & 15) + (digit > 0x39 ? 9 : 0)

/**
 * The cost of a URL-encoded form, including the syntax trees of its PromQL queries. Within quotes, only `|` costs
 * extra: Grafana expands variables to regular expressions with many alternatives.
 */
function formCost(text: Uint8Array): number {
  let bytes = formBytesPerByte * text.length
  /** The character that ends the current string or comment; undefined outside of them. */
  let closingByte: number | undefined
  let isEscaped = false
  for (let i = 0; i < text.length; i++) {
    // Each parameter begins outside of strings
    if (text[i] === ampersand) {
      closingByte = undefined
      isEscaped = false
    }

    let byte = text[i]!
    if (byte === percent) {
      // Decodes `%XX`
      byte = ((hexValue(text[i + 1]) << 4) | hexValue(text[i + 2])) & 0xff
      i += 2
    }

    if (closingByte === undefined) {
      bytes += queryMarks[byte]!
      if (byte === hash) closingByte = lineFeed
      else if (byte === quote || byte === apostrophe || byte === backtick) closingByte = byte
    } else if (isEscaped) isEscaped = false
    else if (byte === closingByte) closingByte = undefined
    else if (byte === bar) bytes += alternativeBytes
    else isEscaped = byte === backslash && (closingByte === quote || closingByte === apostrophe)
  }
  return bytes
}

/**
 * The memory that each kind of request body takes while it is parsed and checked. The first argument is the cost of
 * each byte, and the second has the extra costs of marks.
 */
export const parsingCosts = {
  form: formCost,
  multipartForm: weights(5, { '%({[,': 400, '\n': 200 }),
  /** OTLP's JSON is parsed in pieces, so only its conversion to protobuf and its samples stay in memory. */
  otlpJson: jsonWeights(1.5, { ',': 25 }),
  alerts: jsonWeights(4, { '{': 300, '[:': 150, ',': 50 }),
  /**
   * Each object may be a panel, which gets all defaults. Marks in strings count too, because a preview of edits sends
   * its dashboard as a JSON string.
   */
  dashboard: weights(10, { '{': 1_500, '[,:': 200 }),
  yaml: weights(30, { '{[': 1_400, '}],:-?\n': 800, '"\'&*!': 200 }),
} as const

/** The memory that a saved document takes for as long as it is in use. */
export const keepingCosts = {
  text: weights(2, {}),
  /** With syntax trees, templates, and the state of running rules and routes. */
  yaml: weights(8, { ':': 1_500, '({+*/': 700, ',': 200 }),
} as const

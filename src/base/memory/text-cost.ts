// Estimates from the bytes of a text how much memory it takes once it is parsed. Its size says little: three bytes of YAML can take two
// kilobytes. So the characters that begin or separate values have weights, wherever they are. The weights are measured growth of the
// process, with garbage; test/e2e/request-memory.resources.test.ts checks them with the worst known texts.

/** Bytes of memory, by the value of a byte. */
export type TextCost = Uint16Array

/** @param marks what each of the characters in a key costs in addition to `perByte`. */
function weights(perByte: number, marks: Readonly<Record<string, number>>): TextCost {
  const cost = new Uint16Array(256).fill(perByte)
  for (const [characters, bytes] of Object.entries(marks)) for (const byte of Buffer.from(characters)) cost[byte]! += bytes
  return cost
}

/** While a text is parsed and checked. */
export const parsingCosts = {
  /** Includes the syntax tree of a query, whose operators may be escaped. */
  form: weights(5, { '%({[,': 400, '\n': 200 }),
  json: weights(4, { '{[,:': 80 }),
  alerts: weights(8, { '{[,:': 150 }),
  /** Each object may be a panel, which gets all defaults. */
  dashboard: weights(10, { '{': 1_500, '[,:': 200 }),
  yaml: weights(30, { '{[': 1_400, '}],:-?\n': 800, '"\'&*!': 200 }),
  pushedText: weights(12, { '\n': 1_000, '=': 150 }),
  /** 0x22 is the tag of a metric, and 0 an empty family. */
  pushedProtobuf: weights(25, { '\x22': 1_000, '\0': 60 }),
} as const

/** As long as a saved document is in use. */
export const keepingCosts = {
  text: weights(2, {}),
  /** With syntax trees, templates, and the state of running rules and routes. */
  yaml: weights(8, { ':': 1_500, '({+*/': 700, ',': 200 }),
} as const

export function memoryOf(text: Uint8Array, cost: TextCost): number {
  let bytes = 0
  for (let i = 0; i < text.length; i++) bytes += cost[text[i]!]!
  return bytes
}

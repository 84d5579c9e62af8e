// Decodes the escapes of CSS and the entities of HTML, to see a text as a browser does.
import { isUnicodeScalar } from './literals.ts'

const replacementCharacter = '\ufffd'

/** A backslash, followed by up to six hexadecimal digits and an optional white space, or by any one character. */
const cssEscape = /\\(?:([0-9a-fA-F]{1,6})(?:\r\n|[\t\n\f\r ])?|([^]))?/gu

/** Decodes CSS escapes: `\26`, `\000026`, `\&`. */
export function decodeCss(text: string): string {
  return text.replace(cssEscape, (_, hex: string | undefined, char: string | undefined) => {
    if (hex === undefined) return char ?? ''
    const code = parseInt(hex, 16)
    return isUnicodeScalar(code) ? String.fromCodePoint(code) : replacementCharacter
  })
}

const entities: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
  nbsp: '\u00a0',
  sol: '/',
  quest: '?',
  num: '#',
  colon: ':',
  equals: '=',
  lpar: '(',
  rpar: ')',
  lbrace: '{',
  rbrace: '}',
  lcub: '{',
  rcub: '}',
  semi: ';',
  comma: ',',
  Tab: '\t',
  NewLine: '\n',
  grave: '`',
  DiacriticalGrave: '`',
  bsol: '\\',
  lsqb: '[',
  lbrack: '[',
  rsqb: ']',
  rbrack: ']',
  dollar: '$',
  plus: '+',
  excl: '!',
  percnt: '%',
  ast: '*',
  midast: '*',
  commat: '@',
  lowbar: '_',
  UnderBar: '_',
  verbar: '|',
  vert: '|',
  VerticalLine: '|',
  period: '.',
  Hat: '^',
}

/** Matches `&#38;`, `&#x26;` and `&amp;`, also without the semicolon. */
const entity = /&(?:#(\d+);?|#[xX]([0-9a-fA-F]+);?|([a-zA-Z]+);?)/g

/** Decodes the entities that can affect escaping: all ASCII characters by name, and all characters by number. */
export function decodeEntities(text: string): string {
  if (!text.includes('&')) return text
  return text.replace(entity, (whole, decimal?: string, hex?: string, name?: string) => {
    if (name !== undefined) return Object.hasOwn(entities, name) ? entities[name]! : whole
    const code = decimal === undefined ? parseInt(hex!, 16) : parseInt(decimal, 10)
    return code !== 0 && isUnicodeScalar(code) ? String.fromCodePoint(code) : replacementCharacter
  })
}

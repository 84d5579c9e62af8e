// Finds invisible characters, which editors, spreadsheets and chat programs insert.
// Errors must name them, because the text in an error message looks right.

const characterNames: readonly (readonly [character: string, name: string])[] = [
  ['\r', 'a carriage return'],
  ['\u00a0', 'a no-break space'],
  ['\u202f', 'a narrow no-break space'],
  ['\u2007', 'a figure space'],
  ['\u3000', 'an ideographic space'],
  ['\u200b', 'a zero-width space'],
  ['\ufeff', 'a byte-order mark'],
  ['\u00ad', 'a soft hyphen'],
  ['\u2028', 'a line separator'],
]
const hiddenPattern = /[\r\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u2060\u3000\ufeff]/g
const quotedStrings = /"(?:[^"\\]|\\.)*"|'[^']*'/g

/**
 * Names the first invisible character of a line, to be appended to a message:
 * ` (there is a no-break space, U+00A0, in this line)`. '' if there is none outside of quotes.
 */
export function hiddenCharacter(line: string): string {
  const [found] = line.replace(quotedStrings, '').match(hiddenPattern) ?? []
  if (found === undefined) return ''
  if (found === '\r' && line.endsWith('\r')) return ' (the line ends in CR LF instead of LF)'

  const [, name = 'an invisible character'] = characterNames.find(([char]) => char === found) ?? []
  const codePoint = found.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
  return ` (there is ${name}, U+${codePoint}, in this line)`
}

/** Replaces invisible characters by escapes: `\r`, `\u00a0`. */
export function showHidden(text: string): string {
  return text.replace(hiddenPattern, (char) =>
    char === '\r' ? '\\r' : `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

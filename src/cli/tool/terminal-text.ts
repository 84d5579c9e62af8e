// Escapes control characters in text for a terminal. Labels, annotations and comments come from outside, and could
// otherwise rewrite the screen or set the clipboard. Also formats sizes.

/** This form is also valid within a string of JSON. */
const escapeOf = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`

/** For a cell of a table, or another part of one line. */
export const oneLine = (text: string): string => text.replace(/[\t\r\n]/g, ' ').replace(/\p{Cc}/gu, escapeOf)

/** Keeps tabs, line ends, and the colours of json-difference.ts. */
export const forTerminal = (text: string): string =>
  // oxlint-disable-next-line no-control-regex
  text.replace(/(?![\t\n]|\r\n|\x1b\[0(?:;3[123])?m)\p{Cc}/gu, escapeOf)

/** `1.2 GB`. promtool's format lists every byte, which would not suit an estimate. */
export function sizeText(bytes: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
  const power = Math.floor(Math.log10(Math.max(1, bytes)) / 3)
  return `${(bytes / 1000 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]!}`
}

// Escapes control characters in text for a terminal. Labels, annotations and comments come from outside, and could
// otherwise rewrite the screen or set the clipboard. Also formats sizes.
import { unicodeEscape } from '../../core/base/escapes.ts'

/** Escapes text that must stay on one line, such as a table cell. Tabs and line ends become spaces. */
export const oneLine = (text: string): string => text.replace(/[\t\r\n]/g, ' ').replace(/\p{Cc}/gu, unicodeEscape)

/** Any control character, except for tabs, line ends, and the colour codes that json-difference.ts prints. */
// oxlint-disable-next-line no-control-regex
const unsafeControl = /(?![\t\n]|\r\n|\x1b\[0(?:;3[123])?m)\p{Cc}/gu

/** Escapes text that may have several lines. */
export const forTerminal = (text: string): string => text.replace(unsafeControl, unicodeEscape)

/** `1.2 GB`. promtool's format lists every byte, which would not suit an estimate. */
export function sizeText(bytes: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
  const powerOf1000 = Math.floor(Math.log10(Math.max(1, bytes)) / 3)
  const decimals = powerOf1000 === 0 ? 0 : 1
  return `${(bytes / 1000 ** powerOf1000).toFixed(decimals)} ${units[powerOf1000]!}`
}

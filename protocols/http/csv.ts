// Formats tables as CSV for spreadsheets. The web application and the tools share it.

/** A `quantity` is a number that Promhive has formatted, such as `-5 ms`. */
export type CsvCell = string | Readonly<{ quantity: string }>

/** Users can define units, so this excludes all that a formula needs to call a function or a program. */
const negativeQuantity = /^-\p{Sc}?\d[\p{L}\p{N}\p{Sc}%°.,:/ ]*$/u

/** A text that a spreadsheet would interpret as a formula gets an apostrophe. */
function csvCell(cell: CsvCell): string {
  const text = typeof cell === 'string' ? cell : cell.quantity
  const isNumber = !Number.isNaN(Number(text)) || (typeof cell !== 'string' && negativeQuantity.test(text))
  const looksLikeFormula = /^[=+@\t\r-]/.test(text) && !isNumber
  const safeText = looksLikeFormula ? `'${text}` : text
  return `"${safeText.replaceAll('"', '""')}"`
}

export function csvText(rows: readonly (readonly CsvCell[])[]): string {
  return rows.map((cells) => `${cells.map(csvCell).join(',')}\r\n`).join('')
}

// Formats tables as CSV for spreadsheets. The web application and the tools share it.

/** A text that a spreadsheet would interpret as a formula gets an apostrophe. */
function csvCell(text: string): string {
  const looksLikeFormula = /^[=+@\t\r-]/.test(text) && Number.isNaN(Number(text))
  const safeText = looksLikeFormula ? `'${text}` : text
  return `"${safeText.replaceAll('"', '""')}"`
}

export function csvText(rows: readonly (readonly string[])[]): string {
  return rows.map((cells) => `${cells.map(csvCell).join(',')}\r\n`).join('')
}

// Makes the browser save a text as a file, and formats tables as CSV.

/** Gives the browser time to begin the download before the data is released. */
const releaseDelayMs = 1000

export function download(text: string, type: string, name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type }))
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), releaseDelayMs)
}

/** A text that a spreadsheet would interpret as a formula gets an apostrophe. */
function csvCell(text: string): string {
  const looksLikeFormula = /^[=+@\t\r-]/.test(text) && Number.isNaN(Number(text))
  const safeText = looksLikeFormula ? `'${text}` : text
  return `"${safeText.replaceAll('"', '""')}"`
}

export function csvText(rows: readonly (readonly string[])[]): string {
  return rows.map((cells) => `${cells.map(csvCell).join(',')}\r\n`).join('')
}

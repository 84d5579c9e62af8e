// Makes the browser save a text as a file, and formats tables as CSV.

export function download(text: string, type: string, name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type }))
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 1000)
}

/** Texts that a spreadsheet would interpret as a formula get an apostrophe. */
export function csvText(rows: readonly (readonly string[])[]): string {
  const cell = (text: string): string =>
    `"${(/^[=+@\t\r-]/.test(text) && Number.isNaN(Number(text)) ? `'${text}` : text).replaceAll('"', '""')}"`
  return rows.map((cells) => `${cells.map(cell).join(',')}\r\n`).join('')
}

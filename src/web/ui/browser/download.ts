// Makes the browser save a text as a file.

/** Gives the browser time to begin the download before the data is released. */
const releaseDelayMs = 1000

/** Without it, Excel reads CSV in the system's legacy encoding. */
const byteOrderMark = '\uFEFF'

export function download(text: string, type: string, name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob(type === 'text/csv' ? [byteOrderMark, text] : [text], { type }))
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), releaseDelayMs)
}

// Makes the browser save a text as a file.

/** Gives the browser time to begin the download before the data is released. */
const releaseDelayMs = 1000

export function download(text: string, type: string, name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type }))
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), releaseDelayMs)
}

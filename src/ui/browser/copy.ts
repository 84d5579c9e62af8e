// Copies text to the clipboard. On pages without TLS, browsers do not allow the clipboard API, but an older function still works.

/** Returns whether the text was copied. */
export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text)
    return true
  } catch {
    const field = document.createElement('textarea')
    field.value = text
    document.body.append(field)
    field.select()
    // The only function that works without TLS
    const isCopied = document.execCommand('copy')
    field.remove()
    return isCopied
  }
}

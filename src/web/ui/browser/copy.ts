// Copies text to the clipboard. On pages without TLS, browsers do not allow the clipboard API, but an older function
// still works.

/** Returns whether the text was copied. */
export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text)
    return true
  } catch {
    const focused = document.activeElement
    const field = document.createElement('textarea')
    field.value = text
    field.style.position = 'fixed'

    // The field goes into the open dialog or popover, if there is one. Moving the focus out of a popover would close
    // it, and text outside of a modal dialog cannot be selected
    const container = focused?.closest('dialog, [popover]') ?? document.body
    container.append(field)
    field.select()
    // The only function that works without TLS
    const isCopied = document.execCommand('copy')

    if (focused instanceof HTMLElement) focused.focus({ preventScroll: true })
    field.remove()
    return isCopied
  }
}

// Keeps text that the user has typed but not sent.
// It is restored when the page is opened or loaded again, and is deleted with the browser's tab.

export function draft(key: string): string | null {
  try {
    return sessionStorage.getItem(`promhive.draft ${key}`)
  } catch {
    return null
  }
}

/** @param text null: the text was sent or discarded. */
export function keepDraft(key: string, text: string | null): void {
  try {
    if (text === null) sessionStorage.removeItem(`promhive.draft ${key}`)
    else sessionStorage.setItem(`promhive.draft ${key}`, text)
  } catch {
    // There is no room, or the browser does not allow it
  }
}

/** For signing out, because drafts may contain the secrets of receivers. */
export function discardDrafts(): void {
  try {
    sessionStorage.clear()
  } catch {
    // The browser has not allowed keeping any
  }
}

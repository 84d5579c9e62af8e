// Stores settings in the browser for the next visit. Everything works without them, too.

export function remembered(key: string): string | null {
  try {
    return localStorage.getItem(`promhive.${key}`)
  } catch {
    return null
  }
}

/** @param value null deletes the value. */
export function remember(key: string, value: string | null): void {
  try {
    if (value === null) localStorage.removeItem(`promhive.${key}`)
    else localStorage.setItem(`promhive.${key}`, value)
  } catch {
    // There is no room, or the browser does not allow it
  }
}

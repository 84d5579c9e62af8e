// Keeps text that the user has typed but not sent.
// It is restored when the page is opened or loaded again, and is deleted with the browser's tab.
import { useMemo, useState } from 'preact/hooks'
import { useUnsaved } from '../navigation/unsaved.ts'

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

/**
 * The fields of a form, which survive a reload. Only changed fields are stored, so the others follow `initial`, which
 * somebody else may have changed meanwhile. Call `discard` when the form is sent or cancelled.
 */
export function useForm<T extends object>(
  key: string,
  initial: T,
): readonly [fields: T, change: (changedFields: Partial<T>) => void, discard: () => void] {
  // A mutable object, so that several changes between two renderings build on each other
  const form = useMemo(() => ({ changes: JSON.parse(draft(key) ?? 'null') as Partial<T> | null }), [key])
  const [, redraw] = useState({})
  const setChanges = (changes: Partial<T> | null): void => {
    form.changes = changes
    keepDraft(key, changes === null ? null : JSON.stringify(changes))
    redraw({})
  }

  const change = (changedFields: Partial<T>): void => setChanges({ ...form.changes, ...changedFields })
  const discard = (): void => setChanges(null)
  return [{ ...initial, ...form.changes }, change, discard]
}

/**
 * The unsaved state of a page that edits one document; null while there is none. It survives a reload, and the user is
 * asked before leaving it.
 */
export function useEdits<T>(key: string): readonly [edits: T | null, set: (edits: T | null) => void] {
  const [edits, setEdits] = useState(() => JSON.parse(draft(key) ?? 'null') as T | null)
  useUnsaved({ isUnsaved: () => edits !== null })
  const set = (next: T | null): void => {
    keepDraft(key, next === null ? null : JSON.stringify(next))
    setEdits(next)
  }
  return [edits, set]
}

/** For signing out, because drafts may contain the secrets of receivers. */
export function discardDrafts(): void {
  try {
    sessionStorage.clear()
  } catch {
    // The browser allows no storage, so there are no drafts
  }
}

// The state of a list that is edited in place.
import { useState } from 'preact/hooks'
import { usePending } from '../fields.tsx'

/**
 * The server may reorder the entries. While the focus is within the element that gets `focusEvents`, they keep their
 * order.
 * @param isBusy whether edits are on their way to the server. Until they have arrived, `entries` has the user's input.
 */
export function useEntries<T>(saved: readonly T[], isBusy: boolean, save: (entries: readonly T[]) => void) {
  const [hasFocus, setFocus] = useState(false)
  const [entries, set] = usePending({ value: saved, isBusy: isBusy || hasFocus, set: save })
  // Only inputs count, because a button that is removed takes the focus away without an event
  const focusEvents = {
    onFocusIn: ({ target }: FocusEvent) => setFocus(target instanceof HTMLInputElement),
    onFocusOut: ({ currentTarget, relatedTarget }: FocusEvent) =>
      setFocus((currentTarget as Node).contains(relatedTarget as Node | null)),
  }
  return { entries, set, focusEvents }
}

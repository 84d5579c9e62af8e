// The state of a list in the dashboard editor whose entries are edited in place, such as the thresholds of a panel.
import { useState } from 'preact/hooks'
import { usePending } from '../fields.tsx'

/**
 * The server may reorder the entries, which would move them while the user is typing. So `entries` stays the user's own
 * list while the focus is within the element on which the caller puts `focusEvents`.
 * @param isBusy whether edits are on their way to the server. Until they have arrived, `entries` has the user's input.
 */
export function useEntries<T>(saved: readonly T[], isBusy: boolean, save: (entries: readonly T[]) => void) {
  const [hasFocus, setFocus] = useState(false)
  const [entries, set] = usePending({ value: saved, isBusy: isBusy || hasFocus, set: save })

  // The focus on a button is ignored: if that button is removed, it loses the focus without a `focusout` event
  const focusEvents = {
    onFocusIn: ({ target }: FocusEvent) => setFocus(target instanceof HTMLInputElement),
    onFocusOut: ({ currentTarget, relatedTarget }: FocusEvent) =>
      setFocus((currentTarget as Node).contains(relatedTarget as Node | null)),
  }
  return { entries, set, focusEvents }
}

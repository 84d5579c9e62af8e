// Asks the user before unsaved edits are left: by a link, a key, the back button, or by closing a dialog or the tab.
// Navigation that a form starts itself, as after saving, does not ask.
import { useLayoutEffect, useRef } from 'preact/hooks'

type Edits = Readonly<{
  isUnsaved: () => boolean
  /** Whether the form stays open at these parameters of the same page. Default: at no others than the present ones. */
  staysOpenAt?: (parameters: URLSearchParams) => boolean
}>

const allEdits = new Set<Readonly<{ current: Edits }>>()

/** Guards the edits of a form while it is rendered. */
export function useUnsaved(edits: Edits): void {
  const latest = useRef(edits)
  latest.current = edits
  useLayoutEffect(() => {
    allEdits.add(latest)
    const askBeforeUnload = (event: Event): void => {
      if (latest.current.isUnsaved()) event.preventDefault()
    }
    addEventListener('beforeunload', askBeforeUnload)
    return () => {
      allEdits.delete(latest)
      removeEventListener('beforeunload', askBeforeUnload)
    }
  }, [])
}

type Place = Pick<URL, 'pathname' | 'search'>

/** Whether a form with unsaved edits would be closed on the way between two addresses. */
export function leavesUnsaved(from: Place, to: Place): boolean {
  const staysOpen = ({ staysOpenAt }: Edits): boolean =>
    to.pathname === from.pathname && (staysOpenAt?.(new URLSearchParams(to.search)) ?? to.search === from.search)
  return [...allEdits].some(({ current }) => current.isUnsaved() && !staysOpen(current))
}

/** `action` is the text of the button that calls `act`. */
export type Question = Readonly<{ action: 'Leave' | 'Discard'; act: () => void }>

const questions = new EventTarget()

export const askAboutUnsaved = (action: Question['action'], act: Question['act']): void =>
  void questions.dispatchEvent(new CustomEvent<Question>('ask', { detail: { action, act } }))

/** The application shows the question. This file cannot, because dialogs import it. */
export const onQuestion = (show: (question: Question) => void): void =>
  questions.addEventListener('ask', (event) => show((event as CustomEvent<Question>).detail))

/** Calls `leave`, which opens `url`, at once or after the user has agreed. */
export function leaveFor(url: string, leave: () => void): void {
  if (leavesUnsaved(location, new URL(url, location.href))) askAboutUnsaved('Leave', leave)
  else leave()
}

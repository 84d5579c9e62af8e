// Keyboard shortcuts for all pages. They do nothing while the user is typing, and those without a modifier key can be
// switched off.
import { useEffect, useRef } from 'preact/hooks'
import { go, serves } from './address.ts'
import { leaveFor } from './unsaved.ts'
import { isOn } from '../browser/settings.ts'

/** The page that each key opens when it is pressed after `g`. */
const pages: Readonly<Record<string, string>> =
  serves === 'alertmanager'
    ? { n: 'notifications', s: 'silences' }
    : { o: 'overview', q: 'query', e: 'explore', a: 'alerts', i: 'incidents', r: 'rules', t: 'targets', s: 'status' }

/** Time within which the second of two keys must follow. */
const secondKeyWithinMs = 1_500

export function useKeyboard(commands: Readonly<{ palette: () => void; help: () => void }>): void {
  const latest = useRef(commands)
  latest.current = commands
  useEffect(() => {
    let gPressedAtMs = -Infinity
    /** Ctrl+K opens the search for pages, `?` the help, and `/` focuses the page's filter or query editor. */
    const onKeyDown = (event: KeyboardEvent): void => {
      if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === 'k') {
        event.preventDefault()
        return latest.current.palette()
      }
      if (!mayBeSingleKeyShortcut(event)) return

      const followsG = event.timeStamp - gPressedAtMs < secondKeyWithinMs
      const page = followsG ? pages[event.key] : undefined
      gPressedAtMs = event.key === 'g' ? event.timeStamp : -Infinity
      if (page !== undefined) return leaveFor(page, () => go(page))
      if (event.key === '?') return latest.current.help()
      if (event.key === '/') focusMainField(event)
    }
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
}

function mayBeSingleKeyShortcut(event: KeyboardEvent): boolean {
  if (event.ctrlKey || event.metaKey || event.altKey) return false
  // The setting `letters` is the user's switch for shortcuts without a modifier key
  if (!isOn('letters') || isTyping(event)) return false
  return document.querySelector('dialog[open]') === null
}

/** Moves the focus to the page's first filter or query editor, if it has one. */
function focusMainField(event: KeyboardEvent): void {
  const field = document.querySelector<HTMLElement>(
    'main [type=search], main textarea, main [data-editor]:not([hidden])',
  )
  if (field === null) return

  event.preventDefault()
  const editable = field.shadowRoot?.querySelector<HTMLElement>('[contenteditable]') ?? field
  editable.focus()
}

/** The editor is in a shadow root, so the target of the event has to be taken from its path. */
function isTyping(event: KeyboardEvent): boolean {
  const [target] = event.composedPath()
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || ['INPUT', 'TEXTAREA', 'SELECT'].includes(target.tagName))
  )
}

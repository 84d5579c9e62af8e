// Keyboard shortcuts for all pages. They do nothing while the user is typing, and those without a modifier key can be
// switched off.
import { useEffect, useRef } from 'preact/hooks'
import { go, serves } from './address.ts'
import { isOn } from '../browser/settings.ts'

/** The page that each key opens when it is pressed after `g`. */
const pages: Readonly<Record<string, string>> =
  serves === 'alertmanager'
    ? { n: 'notifications', s: 'silences' }
    : { o: 'overview', q: 'query', e: 'explore', a: 'alerts', i: 'incidents', r: 'rules', t: 'targets', s: 'status' }

/** Time within which the second of two keys must follow. */
const pairMs = 1_500

export function useKeyboard(commands: Readonly<{ palette: () => void; help: () => void }>): void {
  const latest = useRef(commands)
  latest.current = commands
  useEffect(() => {
    let gPressedAtMs = -Infinity
    /** Ctrl+K opens the search for pages, `?` the help, and `/` focuses the page's filter or query editor. */
    const pressed = (event: KeyboardEvent): void => {
      if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === 'k') {
        event.preventDefault()
        return latest.current.palette()
      }
      if (
        event.ctrlKey ||
        event.metaKey ||
        event.altKey ||
        !isOn('letters') ||
        isTyping(event) ||
        document.querySelector('dialog[open]') !== null
      )
        return
      const page = event.timeStamp - gPressedAtMs < pairMs ? pages[event.key] : undefined
      gPressedAtMs = event.key === 'g' ? event.timeStamp : -Infinity
      if (page !== undefined) return go(page)
      if (event.key === '?') return latest.current.help()
      if (event.key !== '/') return
      const field = document.querySelector<HTMLElement>(
        'main [type=search], main textarea, main [data-editor]:not([hidden])',
      )
      if (field === null) return
      event.preventDefault()
      const inside = field.shadowRoot?.querySelector<HTMLElement>('[contenteditable]')
      ;(inside ?? field).focus()
    }
    addEventListener('keydown', pressed)
    return () => removeEventListener('keydown', pressed)
  }, [])
}

/** The editor is in a shadow root, so the target of the event has to be taken from its path. */
function isTyping(event: KeyboardEvent): boolean {
  const from = event.composedPath()[0]
  return (
    from instanceof HTMLElement && (from.isContentEditable || ['INPUT', 'TEXTAREA', 'SELECT'].includes(from.tagName))
  )
}

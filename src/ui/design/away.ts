// Closes menus and lists when the user turns to something else.
import type { RefObject } from 'preact'
import { useEffect, useRef } from 'preact/hooks'

/** Calls `close` on the key Escape, and when the pointer is pressed outside of the returned place. */
export function useAway<T extends HTMLElement>(isOpen: boolean, close: () => void): RefObject<T | null> {
  const place = useRef<T>(null)
  useEffect(() => {
    if (!isOpen) return
    const own = new AbortController()
    const leave = (event: Event): void => {
      if (event instanceof KeyboardEvent ? event.key === 'Escape' : place.current?.contains(event.target as Node) !== true) close()
    }
    for (const kind of ['keydown', 'pointerdown']) addEventListener(kind, leave, own)
    return () => own.abort()
  })
  return place
}

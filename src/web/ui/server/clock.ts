// The time of the server. With the clock of the computer, which may be wrong, the page would request the wrong samples
// and show wrong ages.
import { useEffect, useState } from 'preact/hooks'

/** Smaller differences may come from the time that the response took. */
const toleratedMs = 10_000

let offsetMs = 0
const offsetEvents = new EventTarget()

export const nowMs = (): number => Date.now() + offsetMs

/** @param date the `Date` header of a response. */
export function syncClock(date: string | null): void {
  const measuredMs = date === null ? NaN : Date.parse(date) - Date.now()
  if (Number.isNaN(measuredMs)) return

  const newOffsetMs = Math.abs(measuredMs) < toleratedMs ? 0 : measuredMs
  if (Math.abs(newOffsetMs - offsetMs) < toleratedMs) return

  offsetMs = newOffsetMs
  offsetEvents.dispatchEvent(new Event('change'))
}

/** How far this computer's clock is behind the server's clock; 0 if it is right. */
export function useClockOffset(): number {
  const [renderedOffsetMs, setRenderedOffsetMs] = useState(offsetMs)
  useEffect(() => {
    const read = (): void => setRenderedOffsetMs(offsetMs)
    read()
    offsetEvents.addEventListener('change', read)
    return () => offsetEvents.removeEventListener('change', read)
  }, [])
  return renderedOffsetMs
}

/**
 * The time of the server, which advances in steps while the page is visible. Unlike `nowMs()`, it can be a parameter of
 * `useApi`.
 */
export function useNow(everyMs: number): number {
  const [localMs, setLocalMs] = useState(() => Date.now())
  useEffect(() => whileVisible(everyMs, () => setLocalMs(Date.now())), [everyMs])
  return localMs + useClockOffset()
}

/**
 * Calls `act` regularly while the page is visible, and at once when it becomes visible. Returns a function that ends
 * this.
 */
export function whileVisible(everyMs: number, act: () => void): () => void {
  const run = (): void => {
    if (!document.hidden) act()
  }
  const timer = setInterval(run, everyMs)
  document.addEventListener('visibilitychange', run)
  return () => {
    clearInterval(timer)
    document.removeEventListener('visibilitychange', run)
  }
}

// The time of the server. With the clock of the computer, which may be wrong, the page would request the wrong samples
// and show wrong ages.
import { useEffect, useState } from 'preact/hooks'

/** Smaller differences may come from the time that the response took. */
const toleratedMs = 10_000

let offsetMs = 0
const changed = new EventTarget()

export const nowMs = (): number => Date.now() + offsetMs

/** @param date the `Date` header of a response. */
export function syncClock(date: string | null): void {
  const found = date === null ? NaN : Date.parse(date) - Date.now()
  if (Number.isNaN(found)) return
  const next = Math.abs(found) < toleratedMs ? 0 : found
  if (Math.abs(next - offsetMs) < toleratedMs) return
  offsetMs = next
  changed.dispatchEvent(new Event('change'))
}

/** How far this computer's clock is behind the server's clock; 0 if it is right. */
export function useClockOffset(): number {
  const [shown, setShown] = useState(offsetMs)
  useEffect(() => {
    const read = (): void => setShown(offsetMs)
    read()
    changed.addEventListener('change', read)
    return () => changed.removeEventListener('change', read)
  }, [])
  return shown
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
  const run = (): void => void (document.hidden || act())
  const timer = setInterval(run, everyMs)
  document.addEventListener('visibilitychange', run)
  return () => {
    clearInterval(timer)
    document.removeEventListener('visibilitychange', run)
  }
}

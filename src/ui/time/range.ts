// The time range of a page. The range that the user has chosen last goes along to other pages in the same tab.
import { useEffect } from 'preact/hooks'
import { go, readAddress, useAddress } from '../navigation/address.ts'
import { timeOf } from './times.ts'

/** Both ends as Grafana writes them: `now-6h`, `now/d` or milliseconds. */
export type TimeRange = Readonly<{ from: string; to: string }>
export type ResolvedRange = Readonly<{ startMs: number; endMs: number; isRelative: boolean }>

export const rangeBetween = (startMs: number, endMs: number): TimeRange => ({
  from: String(Math.round(startMs)),
  to: String(Math.round(endMs)),
})

/** An end that cannot be read is now, and such a start is six hours earlier. */
export function resolveRange({ from, to }: TimeRange, nowMs: number): ResolvedRange {
  const endMs = timeOf(to, nowMs, true) ?? nowMs
  const startMs = timeOf(from, nowMs, false) ?? endMs - 6 * 3_600_000
  return { startMs: Math.min(startMs, endMs - 1000), endMs, isRelative: from.startsWith('now') && to.startsWith('now') }
}

const storageKey = 'promhive.range'

/** Null until the user has chosen a range in this tab. */
export function carriedRange(): TimeRange | null {
  try {
    const [from, to] = sessionStorage.getItem(storageKey)?.split('\n') ?? []
    return from === undefined || to === undefined ? null : { from, to }
  } catch {
    // The browser does not allow storage
    return null
  }
}

/** With null, pages have their own defaults again. */
export function carryRange(range: TimeRange | null): void {
  try {
    if (range === null) sessionStorage.removeItem(storageKey)
    else sessionStorage.setItem(storageKey, `${range.from}\n${range.to}`)
  } catch {
    // The range then applies to this page alone
  }
}

function writeRange({ from, to }: TimeRange, replace: boolean): void {
  const { page, parameters } = readAddress()
  parameters.set('from', from)
  parameters.set('to', to)
  go(page, parameters, replace)
}

/**
 * The range in the parameters `from` and `to`. Each change is an entry in the browser's history.
 * @param otherwise the page's own default.
 * @param takesCarried false for a page about a certain time, such as an incident, which must open at that time.
 */
export function useTimeRange(otherwise: TimeRange, takesCarried = true): [TimeRange, (range: TimeRange) => void] {
  const { parameters } = useAddress()
  const isInAddress = parameters.has('from') || parameters.has('to')
  // Only on arrival, because the browser's back button must be able to return to an address without a range
  const hasReturned = !isInAddress && history.state?.hasDefaultRange === true
  const carried = !isInAddress && takesCarried && !hasReturned ? carriedRange() : null
  // The range that the user has left would otherwise come back with the next change of the address
  useEffect(() => void (hasReturned && carryRange(null)), [hasReturned])
  useEffect(() => {
    if (carried !== null) writeRange(carried, true)
  }, [carried === null])
  const set = (range: TimeRange): void => {
    if (!isInAddress) history.replaceState({ hasDefaultRange: true }, '')
    carryRange(range)
    writeRange(range, false)
  }
  return [carried ?? { from: parameters.get('from') ?? otherwise.from, to: parameters.get('to') ?? otherwise.to }, set]
}

// Converts the URL parameters of the page /incidents to a filter for the incidents API.
import { incidentStates } from '../../../../protocols/http/incidents.ts'
import { escapedRegex, matchersText, readMatchers } from '../alerts/matchers.ts'
import { readDuration } from '../text.ts'
import type { ResolvedRange, TimeRange } from '../time/range.ts'
import { timeOf } from '../time/times.ts'

/**
 * Converts the search text to selectors. The text is a list of matchers, or else a part of an alert's name or instance.
 * Null if it has an operator but is not a valid list of matchers.
 */
export function selectorsOf(search: string): string[] | null {
  const text = search.trim()
  if (/[={}~]/.test(text)) {
    const matchers = readMatchers(text)
    return matchers && (matchers.length === 0 ? [] : [`{${matchersText(matchers)}}`])
  }
  return text === ''
    ? []
    : ['alertname', 'instance'].map((name) => `{${name}=~${JSON.stringify(`(?i).*${escapedRegex(text)}.*`)}}`)
}

/** The range of an address without `from`: the duration `last`, or a day, before `to`. */
export function defaultRange(parameters: URLSearchParams): TimeRange {
  const last = parameters.get('last') ?? ''
  const lastMs = readDuration(last)
  const to = parameters.get('to') ?? 'now'
  // Null unless `to` is an absolute time, which needs no current time, hence the 0
  const endMs = to.startsWith('now') ? null : timeOf(to, 0, 'end')
  if (endMs !== null) return { from: new Date(Math.max(0, endMs - (lastMs ?? 86_400_000))).toISOString(), to }
  return {
    from: `now-${lastMs === null ? '24h' : /^\d+[smhdwy]$/.test(last) ? last : `${Math.ceil(lastMs / 1000)}s`}`,
    to: 'now',
  }
}

/**
 * `selectors` is null if the search text is invalid. `isUndelivered` selects incidents for which a receiver got no
 * notification because all attempts failed.
 */
export function listFilter(parameters: URLSearchParams, range: TimeRange, { startMs, endMs }: ResolvedRange) {
  return {
    range,
    startMs: Math.max(0, startMs),
    /** Null: now. */
    endMs: range.to === 'now' ? null : endMs,
    selectors: selectorsOf(parameters.get('search') ?? ''),
    receiver: parameters.get('receiver') ?? '',
    isUndelivered: parameters.get('undelivered') === 'true',
    states: incidentStates.filter((state) => parameters.getAll('state').includes(state)),
  }
}
export type ListFilter = ReturnType<typeof listFilter>

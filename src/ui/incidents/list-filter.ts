// Converts the address of the list of incidents to the filter of the API.
import { incidentStates } from '../../../protocols/http/incidents.ts'
import { escapedRegex, matchersText, readMatchers } from '../alerts/matchers.ts'
import { readDuration } from '../text.ts'
import { timeIn } from './ranges.ts'

export const lastDefault = '24h'

/** Matchers, or a part of an alert's name or of its instance. Null if the text has an operator but is not a list of matchers. */
export function selectorsOf(search: string): string[] | null {
  const text = search.trim()
  if (/[={}~]/.test(text)) {
    const matchers = readMatchers(text)
    return matchers && (matchers.length === 0 ? [] : [`{${matchersText(matchers)}}`])
  }
  return text === '' ? [] : ['alertname', 'instance'].map((name) => `{${name}=~${JSON.stringify(`(?i).*${escapedRegex(text)}.*`)}}`)
}

export function listFilter(parameters: URLSearchParams, now: number) {
  const [fromMs, endMs] = [timeIn(parameters, 'from'), timeIn(parameters, 'to')]
  const lastMs = readDuration(parameters.get('last') ?? '') ?? readDuration(lastDefault)!
  return {
    startMs: fromMs ?? Math.max(0, (endMs ?? now) - lastMs),
    /** Null: now. */
    endMs,
    lastMs,
    followsClock: fromMs === null && endMs === null,
    selectors: selectorsOf(parameters.get('search') ?? ''),
    receiver: parameters.get('receiver') ?? '',
    states: incidentStates.filter((state) => parameters.getAll('state').includes(state)),
  }
}
export type ListFilter = ReturnType<typeof listFilter>

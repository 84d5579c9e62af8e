// Formats numbers, times and labels for users, and builds links to pages. It also decides in which time zone times are
// shown.
import type { CalendarData } from '../../../protocols/http/dashboards/dashboards.ts'
import { dayMs, hourMs } from '../../core/base/time/units.ts'
import { nowMs } from './server/clock.ts'
import { remember, remembered } from './browser/remembered.ts'

export type LabelSet = Readonly<Record<string, string>>

/**
 * `name{label="value", …}`.
 * @param order label names in the order in which they are written. Labels that it lacks precede those that it lists.
 */
export function seriesText(
  labels: LabelSet,
  without: ReadonlySet<string> = new Set(),
  order: readonly string[] = [],
): string {
  const name = labels['__name__'] ?? ''
  const pairs = Object.entries(labels).filter(([label]) => label !== '__name__' && !without.has(label))
  if (order.length > 0) pairs.sort(([a], [b]) => order.indexOf(a) - order.indexOf(b))
  if (pairs.length === 0) return name === '' ? '{}' : name
  return `${name}{${pairs.map(([label, value]) => `${label}=${quoted(value)}`).join(', ')}}`
}

/**
 * Quotes a value. Characters that change the direction of writing are escaped, because they would also affect the
 * following labels.
 */
export const quoted = (value: string): string =>
  JSON.stringify(value).replace(
    /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

/** The number of values of each label, those with the most values first. */
export function valueCounts(labelSets: readonly LabelSet[]): readonly (readonly [name: string, count: number])[] {
  const values = new Map<string, Set<string>>()
  for (const labels of labelSets)
    for (const [name, value] of Object.entries(labels)) values.set(name, (values.get(name) ?? new Set()).add(value))
  const counts = Array.from(values, ([name, distinctValues]) => [name, distinctValues.size] as const)
  return counts.sort(([, a], [, b]) => b - a)
}

/** Label names, those with the most values first. So even if a text is cut off, rows can be distinguished. */
export const tellingLabels = (labelSets: readonly LabelSet[]): readonly string[] =>
  valueCounts(labelSets).map(([name]) => name)

/** Labels that have the same value in all label sets. Empty for fewer than two sets. */
export function commonLabels(labelSets: readonly LabelSet[]): Record<string, string> {
  const [firstSet, ...others] = labelSets
  if (firstSet === undefined || others.length === 0) return {}
  return Object.fromEntries(
    Object.entries(firstSet).filter(([label, value]) => others.every((labels) => labels[label] === value)),
  )
}

const durationUnits: readonly (readonly [ms: number, unit: string])[] = [
  [dayMs, 'd'],
  [hourMs, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
]

/** A duration with at most two units: `2 d 3 h`, `45 s`, `12 ms`. */
export function durationText(exactMs: number): string {
  const ms = exactMs < 10 ? Math.round(exactMs * 10) / 10 : Math.round(exactMs)
  if (ms < 1_000) return `${ms} ms`

  const index = durationUnits.findIndex(([lengthMs]) => ms >= lengthMs)
  const [largeMs, largeUnit] = durationUnits[index]!
  const largeText = `${Math.floor(ms / largeMs)} ${largeUnit}`
  if (index === durationUnits.length - 1) return largeText

  const [smallMs, smallUnit] = durationUnits[index + 1]!
  const smallCount = Math.floor((ms % largeMs) / smallMs)
  return smallCount > 0 ? `${largeText} ${smallCount} ${smallUnit}` : largeText
}

/** A duration without seconds if it is longer than a minute. */
export const roughly = (ms: number): string => durationText(ms < 60_000 ? ms : Math.floor(ms / 60_000) * 60_000)

/** How long ago a time was; '–' if it never was. */
export function agoText(time: string | number, now = nowMs()): string {
  const ms = typeof time === 'number' ? time : Date.parse(time)
  if (!Number.isFinite(ms) || ms <= 0) return '–'
  return now - ms < 1_000 ? 'just now' : `${roughly(now - ms)} ago`
}

/** A web address that may be opened; null for any other text, such as an address that would run a script. */
export function webLink(text: string | undefined): string | null {
  return text !== undefined && /^https?:\/\//i.test(text) ? text : null
}

const siPrefixes = ['', 'k', 'M', 'G', 'T', 'P', 'E']

/** A short form for axes and lists: 1.5M, 0.25, 3e-7. */
export function shortNumber(value: number, digits = 4): string {
  const magnitude = Math.abs(value)
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'
  if (magnitude === 0) return '0'
  // The exponent takes room, so this form has fewer digits
  if (magnitude < 0.001) return value.toExponential(digits - 3)
  if (magnitude < 1000) return String(Number(value.toPrecision(digits)))

  const power = Math.min(Math.floor(Math.log10(magnitude) / 3), siPrefixes.length - 1)
  return `${Number((value / 1000 ** power).toPrecision(digits))}${siPrefixes[power]!}`
}

/** Labels of an axis, with as many digits as are needed to distinguish them. */
export function tickTexts(ticks: readonly number[]): string[] {
  let texts: string[] = []
  for (let digits = 4; digits <= 12; digits++) {
    texts = ticks.map((tick) => shortNumber(tick, digits))
    if (new Set(texts).size === ticks.length) break
  }
  return texts
}

const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5, w: 6048e5, y: 31536e6 }

/** The spellings of each unit. A lone `M` is none, because Grafana means months by it. */
const unitSpellings = Object.entries({
  ms: /^(ms|msecs?|milliseconds?)$/i,
  s: /^(s|secs?|seconds?)$/i,
  m: /^(m|[mM]in(ute)?s?|MIN)$/,
  h: /^(h|hrs?|hours?)$/i,
  d: /^(d|days?)$/i,
  w: /^(w|weeks?)$/i,
  y: /^(y|years?)$/i,
})
/** A number and its unit. A comma before three digits is refused, because it may separate thousands. */
const durationPart = /(\d+(?:\.\d+|,\d\d?)?|\.\d+)\s*([a-z]+)(?:,?\s+(?:and\s+)?)?/giy

/** Converts a duration as people type it (`1h30m`, `1h 30m`, `90 min`, `1.5h`) to ms; null for other text and for 0. */
export function readDuration(text: string): number | null {
  const trimmed = text.trim()
  if (trimmed.replace(durationPart, '') !== '') return null

  let ms = 0
  for (const [, count, word] of trimmed.matchAll(durationPart)) {
    const [unit] = unitSpellings.find(([, spelling]) => spelling.test(word!)) ?? []
    if (unit === undefined) return null
    ms += Number(count!.replace(',', '.')) * unitMs[unit]!
  }
  return Math.round(ms) || null
}

/**
 * The name of the time zone in the URL, or else that of the open dashboard, or else the one that the user has chosen.
 * Null stands for the browser's zone.
 */
export function chosenZone(): string | null {
  const { zone } = pageCalendar()
  if (zone === 'browser') return null
  return zone || remembered('zone')
}
export const chooseZone = (name: string): void => remember('zone', name === '' ? null : name)

/** `search` is the query string of the URL for which the calendar was determined. */
type PageCalendar = CalendarData & Readonly<{ search: string; isOfDashboard: boolean }>

const defaultCalendar: CalendarData = { zone: '', weekStart: 1, fiscalMonth: 0 }
let dashboardCalendar = { uid: '', calendar: defaultCalendar }
/** Cached, because every formatted time needs it. */
let cachedCalendar: PageCalendar | null = null

/**
 * The calendar applies while the URL names this dashboard, so that other pages never inherit it. A calendar has a time
 * zone ('' for the user's), the first day of the week (0 is Sunday), and the first fiscal month (0 is January).
 */
export function setDashboardCalendar(uid: string, calendar: CalendarData): void {
  dashboardCalendar = { uid, calendar }
  cachedCalendar = null
}

/** The time zone, first day of the week and first fiscal month of the open page. */
export function pageCalendar(): PageCalendar {
  const search = globalThis.location?.search ?? ''
  if (cachedCalendar?.search !== search) {
    const parameters = new URLSearchParams(search)
    const isOfDashboard = parameters.get('uid') === dashboardCalendar.uid
    const calendar = isOfDashboard ? dashboardCalendar.calendar : defaultCalendar
    cachedCalendar = {
      ...calendar,
      search,
      isOfDashboard,
      zone: zoneNamed(parameters.get('timezone') || calendar.zone) ?? '',
    }
  }
  return cachedCalendar
}

/** The canonical name of a time zone, or Grafana's `browser` for the local one. Null if there is no such zone. */
export function zoneNamed(name: string): string | null {
  if (name === '') return null
  if (name === 'browser') return name
  try {
    return new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone
  } catch {
    return null
  }
}

/**
 * Created only if a time zone was chosen, because the first use of `Intl` takes a browser as long as loading a small
 * page.
 */
let zoneFormat: Readonly<{ timeZone: string; formatter: Intl.DateTimeFormat }> | null = null

/** `UTC+1` for the browser's time zone, otherwise a name such as `Berlin`. */
export function zoneText(): string {
  const zone = chosenZone()
  if (zone !== null) return zone.split('/').at(-1)!.replaceAll('_', ' ')

  const offsetMinutes = -new Date(nowMs()).getTimezoneOffset()
  if (offsetMinutes === 0) return 'UTC'

  const sign = offsetMinutes < 0 ? '-' : '+'
  const hours = Math.floor(Math.abs(offsetMinutes) / 60)
  const minutes = Math.abs(offsetMinutes) % 60
  return minutes === 0 ? `UTC${sign}${hours}` : `UTC${sign}${hours}:${pad(minutes)}`
}

const pad = (value: number): string => String(value).padStart(2, '0')

/** `2026-12-21 03:02:15`. */
export function timeText(ms: number): string {
  const timeZone = chosenZone()
  if (timeZone === null) {
    const date = new Date(ms)
    const day = `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}`
    return `${day} ${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`
  }

  // The Swedish locale writes dates in this form
  if (zoneFormat?.timeZone !== timeZone)
    zoneFormat = {
      timeZone,
      formatter: new Intl.DateTimeFormat('sv-SE', { dateStyle: 'short', timeStyle: 'medium', timeZone }),
    }
  return zoneFormat.formatter.format(ms)
}

/** `12,345`. */
export const countText = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ',')

/** `03:02`, with the date if it is not today. */
export function clockText(time: string | number, now = nowMs()): string {
  const [day, clock] = timeText(typeof time === 'number' ? time : Date.parse(time)).split(' ') as [string, string]
  const hoursAndMinutes = clock.slice(0, 'hh:mm'.length)
  const isToday = timeText(now).startsWith(day)
  return isToday ? hoursAndMinutes : `${day.slice('YYYY-'.length)} ${hoursAndMinutes}`
}

/** The query page with one or several expressions. */
export function queryLink(expr: string | readonly string[], tab: 'graph' | 'table' = 'graph'): string {
  const expressions = [expr].flat().map((text) => ['g0.expr', text])
  return `query?${new URLSearchParams([...expressions, ['g0.tab', tab]]).toString()}`
}

/** The page of an alert, which has the alert's labels in its address. */
export const alertLink = (labels: LabelSet): string => `alert?${new URLSearchParams(labels).toString()}`

/**
 * Links from an Alertmanager to an alert's page on the server that sent it. `source` is the alert's generator URL. The
 * page is added as a fragment, which Promhive follows. Other servers ignore it, and show the query.
 */
export const storyLink = (source: string, labels: LabelSet): string =>
  source.includes('#') ? source : `${source}#/${alertLink(labels)}`

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** A message of the server, with a full stop. It is not capitalized, because it may begin with a name. */
export const sentence = (message: string): string => message.replace(/[^.!?]$/, '$&.')

export const sinceText = (time: string): string => `${clockText(time)}, ${agoText(time)}`

/** Whether the text has all words of the filter. */
export function matches(filter: string, text: string): boolean {
  const lower = text.toLowerCase()
  const words = filter.toLowerCase().split(/\s+/)
  return words.every((word) => lower.includes(word))
}

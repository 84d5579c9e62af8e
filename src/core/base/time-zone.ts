// Time zones for templates. Offsets come from the time zone database in the runtime.
// Short names (CEST, JST) are listed here, because the runtime knows most of them only in the local language.

/** Seconds east of UTC, and the short name of the time; '' if there is none. */
export type ClockOffset = Readonly<{ seconds: number; name: string }>
/**
 * The offset at a moment, in milliseconds since the epoch. `id` is the name of a zone whose offset may change, such as
 * `Europe/Berlin`.
 */
export type TimeZone = ((ms: number) => ClockOffset) & Readonly<{ id?: string }>

const utcOffset: ClockOffset = Object.freeze({ seconds: 0, name: 'UTC' })
export const utc: TimeZone = () => utcOffset

/** A zone with a constant offset, as in RFC 3339 times. */
export function fixedZone(offsetMinutes: number): TimeZone {
  if (offsetMinutes === 0) return utc
  const offset: ClockOffset = Object.freeze({ seconds: offsetMinutes * 60, name: '' })
  return () => offset
}

const opened = new Map<string, TimeZone | null>()
const openedMax = 500

/** A zone by its name in the database, such as `Europe/Berlin`; '' and `UTC` are UTC. Null if there is no such zone. */
export function timeZone(name: string): TimeZone | null {
  if (name === '' || name === 'UTC') return utc
  const known = opened.get(name)
  if (known !== undefined) return known
  // The runtime also accepts offsets, and names in any case, which the database does not have
  const zone = /^[A-Z][A-Za-z0-9_+\-/]*$/.test(name) ? openZone(name) : null
  if (opened.size < openedMax) opened.set(name, zone)
  return zone
}

let machineZone: TimeZone | null = null

/** Replaces the runtime's local zone for this thread; null restores it. */
export function setLocalZone(zone: TimeZone | null): void {
  machineZone = zone
}

/** Like `localZone`, but never loads the runtime's tables. */
export function localOffsetMinutes(ms: number): number {
  return machineZone === null ? -new Date(ms).getTimezoneOffset() : machineZone(ms).seconds / 60
}

/**
 * The time zone of the machine. It is looked up when it is first used, because the runtime's tables of zones take 7 MB.
 */
export function localZone(): TimeZone {
  let zone: TimeZone | null = null
  const offsetAt: TimeZone = (ms) =>
    (zone ??= machineZone ?? timeZone(new Intl.DateTimeFormat().resolvedOptions().timeZone) ?? utc)(ms)
  return Object.assign(offsetAt, { id: 'Local' })
}

function openZone(name: string): TimeZone | null {
  try {
    const format = (timeZoneName: 'longOffset' | 'long'): Intl.DateTimeFormat =>
      new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName, hour: 'numeric' })
    const part = (formatter: Intl.DateTimeFormat, ms: number): string =>
      formatter.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? ''
    const offsets = format('longOffset')
    const names = format('long')
    const offsetAt: TimeZone = (ms) => {
      const match = /^GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/.exec(part(offsets, ms))
      const size = Number(match?.[2] ?? 0) * 3600 + Number(match?.[3] ?? 0) * 60 + Number(match?.[4] ?? 0)
      // If a zone has no short name, the database uses the offset as its name
      const offset = `${match?.[1] ?? '+'}${match?.[2] ?? '00'}${match?.[3] === undefined || match[3] === '00' ? '' : match[3]}`
      return { seconds: match?.[1] === '-' ? -size : size, name: shortNames[part(names, ms)] ?? offset }
    }
    return Object.assign(offsetAt, { id: name })
  } catch {
    return null
  }
}

const shortNames: Readonly<Record<string, string>> = {
  'Alaska Daylight Time': 'AKDT',
  'Alaska Standard Time': 'AKST',
  'American Samoa Standard Time': 'SST',
  'Atlantic Daylight Time': 'ADT',
  'Atlantic Standard Time': 'AST',
  'Australian Central Daylight Time': 'ACDT',
  'Australian Central Standard Time': 'ACST',
  'Australian Eastern Daylight Time': 'AEDT',
  'Australian Eastern Standard Time': 'AEST',
  'Australian Western Standard Time': 'AWST',
  'British Summer Time': 'BST',
  'Central Africa Time': 'CAT',
  'Central Daylight Time': 'CDT',
  'Central European Standard Time': 'CET',
  'Central European Summer Time': 'CEST',
  'Central Indonesia Time': 'WITA',
  'Central Standard Time': 'CST',
  'Chamorro Standard Time': 'ChST',
  'China Standard Time': 'CST',
  'Coordinated Universal Time': 'UTC',
  'Cuba Daylight Time': 'CDT',
  'Cuba Standard Time': 'CST',
  'East Africa Time': 'EAT',
  'Eastern Daylight Time': 'EDT',
  'Eastern European Standard Time': 'EET',
  'Eastern European Summer Time': 'EEST',
  'Eastern Indonesia Time': 'WIT',
  'Eastern Standard Time': 'EST',
  'Greenwich Mean Time': 'GMT',
  'Hawaii-Aleutian Daylight Time': 'HDT',
  'Hawaii-Aleutian Standard Time': 'HST',
  'Hong Kong Standard Time': 'HKT',
  'India Standard Time': 'IST',
  'Irish Standard Time': 'IST',
  'Israel Daylight Time': 'IDT',
  'Israel Standard Time': 'IST',
  'Japan Standard Time': 'JST',
  'Korean Standard Time': 'KST',
  'Mexican Pacific Standard Time': 'MST',
  'Moscow Standard Time': 'MSK',
  'Mountain Daylight Time': 'MDT',
  'Mountain Standard Time': 'MST',
  'New Zealand Daylight Time': 'NZDT',
  'New Zealand Standard Time': 'NZST',
  'Newfoundland Daylight Time': 'NDT',
  'Newfoundland Standard Time': 'NST',
  'Pacific Daylight Time': 'PDT',
  'Pacific Standard Time': 'PST',
  'Pakistan Standard Time': 'PKT',
  'Philippine Standard Time': 'PST',
  'South Africa Standard Time': 'SAST',
  'Taiwan Standard Time': 'CST',
  'West Africa Time': 'WAT',
  'Western European Standard Time': 'WET',
  'Western European Summer Time': 'WEST',
  'Western Indonesia Time': 'WIB',
  'Yukon Time': 'MST',
}

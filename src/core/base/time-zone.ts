// Time zones for time intervals, schedules and templates. A zone comes from the machine's file, as in Go, or else from
// the time zone database in the runtime. For the latter, short names (CEST, JST) are listed here, because the runtime
// knows most of them only in the local language.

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

/** `zone` is null if there is no usable file. `problem` says why a file that exists was passed over. */
export type ZoneFile = Readonly<{ zone: TimeZone | null; problem: string | null }>

/** The machine's time zone database. Its functions throw if the files cannot be read now, but may be later. */
export type ZoneFiles = Readonly<{
  read: (name: string) => ZoneFile
  names: () => readonly string[]
  /** Null if the machine has no database. `version`, such as `2026f`, is null if the files do not state it. */
  source: () => Readonly<{ path: string; version: string | null }> | null
  /** The version of the runtime's own database, for comparison. */
  runtimeVersion: string | null
}>

/** `isOutdated` is absent until `zoneDataWarning` has compared the zone. */
type OpenedZone = Readonly<{ zone: TimeZone; isFromFile: boolean; warning: string | null }> & { isOutdated?: boolean }

let files: ZoneFiles | null = null
/** The result of `files.source()` at the time when the first zone in `openedZones` was read. */
let filesSource: ReturnType<ZoneFiles['source']> = null
/** The zones that have been used since the last reload, by name. */
const openedZones = new Map<string, OpenedZone>()
const cachedZonesMax = 1_000
/** The rules that each zone's file had when it was last usable. They outlast a reload. */
const lastUsableZones = new Map<string, TimeZone>()

/** Sets the files for this thread; null: only the runtime's database is used. */
export function setZoneFiles(next: ZoneFiles | null): void {
  files = next
  lastUsableZones.clear()
  reloadZones()
}

/** Makes the next use of each zone read its file again. */
export function reloadZones(): void {
  openedZones.clear()
}

/** A zone by its name in the database, such as `Europe/Berlin`; '' and `UTC` are UTC. Null if there is no such zone. */
export function timeZone(name: string): TimeZone | null {
  if (name === '' || name === 'UTC') return utc
  return openZone(name)?.zone ?? null
}

export const hasZoneFile = (name: string): boolean => openZone(name)?.isFromFile ?? false

export const zoneFileNames = (): readonly string[] => files?.names() ?? []

/** The runtime's main name for a zone, such as `Asia/Dhaka` for `BST`. Null if it has no such zone. */
export function runtimeZoneName(name: string): string | null {
  // The runtime would also accept offsets and names in lower case, which are not names of zones
  if (!/^[A-Z][\w+\-/]*$/.test(name)) return null
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone: name }).resolvedOptions().timeZone
  } catch {
    return null
  }
}

/** Says where zones come from, for a status: `2026f in /usr/share/zoneinfo`. */
export function describeZoneData(): string {
  const runtimeVersion = files?.runtimeVersion ?? 'an unknown version'
  const source = openedZones.size > 0 ? filesSource : (files?.source() ?? null)
  if (source === null) return `${runtimeVersion} in Node, because the machine has no tzdata`
  const { path, version } = source
  if (version === null) return path
  const advice = version < runtimeVersion ? `, older than Node's ${runtimeVersion}: update tzdata` : ''
  return `${version} in ${path}${advice}`
}

/**
 * The warning for a zone whose file is unusable, or is older than the runtime's data and has other offsets. An old file
 * still applies, as it does for Alertmanager. Null for all other zones.
 */
export function zoneDataWarning(name: string): string | null {
  const opened = name === 'UTC' ? null : openZone(name)
  if (opened === null) return null
  if (opened.warning !== null) return opened.warning

  const fileVersion = filesSource?.version ?? null
  const runtimeVersion = files?.runtimeVersion ?? ''
  if (fileVersion === null || fileVersion >= runtimeVersion) return null

  // A version, such as `2026f`, begins with its year
  const runtimeYear = parseInt(runtimeVersion)
  opened.isOutdated ??=
    runtimeZoneName(name) !== null && haveDifferentOffsets(opened.zone, runtimeZone(name), runtimeYear)
  if (!opened.isOutdated) return null
  return `the clocks of ${name} have changed since this machine's time zone data ${fileVersion}: update tzdata, and reload`
}

/** Compares the offsets in each week of a year and of the next one. */
function haveDifferentOffsets(a: TimeZone, b: TimeZone, year: number): boolean {
  const weeksMs = Array.from({ length: 2 * 52 }, (_, week) => Date.UTC(year, 0, 1 + 7 * week))
  return weeksMs.some((ms) => a(ms).seconds !== b(ms).seconds)
}

function openZone(name: string): OpenedZone | null {
  const cached = openedZones.get(name)
  if (cached !== undefined) return cached
  // Without dots and a leading slash, a name cannot lead out of the directory
  if (!/^[A-Za-z][\w+\-/]{0,99}$/.test(name)) return null

  try {
    if (openedZones.size === 0) filesSource = files?.source() ?? null
    const opened = readZone(name)
    if (opened !== null && openedZones.size < cachedZonesMax) openedZones.set(name, opened)
    return opened
  } catch {
    // A shortage of file descriptors must not stop a notification. The next use tries the file again
    const earlierZone = lastUsableZones.get(name)
    if (earlierZone !== undefined) return { zone: earlierZone, isFromFile: true, warning: null }
    if (runtimeZoneName(name) === null) return null
    return { zone: runtimeZone(name), isFromFile: false, warning: null }
  }
}

function readZone(name: string): OpenedZone | null {
  const { zone: fileZone = null, problem = null } = files?.read(name) ?? {}
  const warning = problem && `${problem}. Other data is in use`
  if (fileZone !== null) {
    const zone = Object.assign(fileZone, { id: name })
    if (lastUsableZones.has(name) || lastUsableZones.size < cachedZonesMax) lastUsableZones.set(name, zone)
    return { zone, isFromFile: true, warning }
  }

  // The file was usable before, so the zone may be in use. Keep its rules: the runtime may have older ones, or none
  const earlierZone = lastUsableZones.get(name)
  if (earlierZone !== undefined) {
    const cause = problem ?? `the file of the time zone ${name} is missing`
    return { zone: earlierZone, isFromFile: true, warning: `${cause}. Its earlier content is in use until a restart` }
  }

  const mainName = runtimeZoneName(name)
  if (mainName === null) return null
  // Some systems have old names, such as US/Central, in a separate package, but have the file of the main name
  const zone = files?.read(mainName).zone ?? runtimeZone(name)
  return { zone: Object.assign(zone, { id: name }), isFromFile: false, warning }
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
  const offsetAt: TimeZone = (ms) => {
    zone ??= machineZone ?? timeZone(new Intl.DateTimeFormat().resolvedOptions().timeZone) ?? utc
    return zone(ms)
  }
  return Object.assign(offsetAt, { id: 'Local' })
}

/** A zone from the runtime's database, which `Intl` reveals only in formatted times: `GMT+05:30`. */
function runtimeZone(name: string): TimeZone {
  const newFormatter = (timeZoneName: 'longOffset' | 'long'): Intl.DateTimeFormat =>
    new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName, hour: 'numeric' })
  const zoneText = (formatter: Intl.DateTimeFormat, ms: number): string =>
    formatter.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? ''
  const offsetFormatter = newFormatter('longOffset')
  const nameFormatter = newFormatter('long')
  return (ms) => {
    const match = /^GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/.exec(zoneText(offsetFormatter, ms))
    const [, sign = '+', hours = '00', minutes = '00', seconds = '00'] = match ?? []
    const totalSeconds = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)
    // If a zone has no short name, the database uses the offset as its name
    const numericName = `${sign}${hours}${minutes === '00' ? '' : minutes}`
    return {
      seconds: sign === '-' ? -totalSeconds : totalSeconds,
      name: shortNames[zoneText(nameFormatter, ms)] ?? numericName,
    }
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

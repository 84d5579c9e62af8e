// Checks names of time zones. The runtime accepts names that the time zone database (tzdata) lacks, and may mean an
// unexpected place by them: BST is Bangladesh, and CST is Chicago. Go refuses these names.
import { hasZoneFile, localOffsetMinutes, runtimeZoneName, timeZone, zoneFileNames } from '../time-zone.ts'
import { weekMs } from './units.ts'

/** `zoneInUse` is the zone to which the runtime resolves the name; null if the runtime does not know it either. */
export type UnknownZone = Readonly<{ zoneInUse: string | null; advice: string }>

/** What people may mean by an abbreviation, the likeliest first. tzdata has none of these as a name. */
const zonesByAbbreviation: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    ACST: ['Australia/Adelaide'],
    AEDT: ['Australia/Sydney'],
    AEST: ['Australia/Sydney', 'Australia/Brisbane'],
    AST: ['America/Halifax', 'Asia/Riyadh'],
    AWST: ['Australia/Perth'],
    BST: ['Europe/London', 'Asia/Dhaka'],
    CDT: ['America/Chicago'],
    CEST: ['Europe/Berlin'],
    CST: ['America/Chicago', 'Asia/Shanghai'],
    EDT: ['America/New_York'],
    EEST: ['Europe/Athens'],
    IST: ['Asia/Kolkata', 'Europe/Dublin', 'Asia/Jerusalem'],
    KST: ['Asia/Seoul'],
    MDT: ['America/Denver'],
    MSK: ['Europe/Moscow'],
    NST: ['America/St_Johns', 'Pacific/Auckland'],
    PDT: ['America/Los_Angeles'],
    PST: ['America/Los_Angeles', 'Asia/Manila'],
    SST: ['Pacific/Pago_Pago', 'Asia/Singapore'],
  }),
)

/** The names that ICU, the runtime's library, has in addition to those of tzdata. */
const runtimeOnlyName = new RegExp(
  '^(ACT|AET|AGT|ART|AST|BET|BST|CAT|CNT|CST|CTT|EAT|ECT|IET|IST|JST|MIT|NET|NST|PLT|PNT|PRT|PST|SST|VST' +
    '|SystemV/.*|Canada/East-Saskatchewan|US/Pacific-New)$',
  'i',
)

/**
 * Checks the name of a time zone, and returns null if tzdata has it. The lack of a zone file does not prove a name
 * wrong, because a machine may have only some of these files, or none.
 */
export function unknownZone(name: string): UnknownZone | null {
  if (name === '' || name === 'UTC' || hasZoneFile(name)) return null

  const zoneInUse = runtimeZoneName(name)
  const lowerName = name.toLowerCase().replaceAll(' ', '_')
  const names = ['UTC', ...zoneFileNames(), ...Intl.supportedValuesOf('timeZone')]
  // The zone's proper name, if the given one differs from it at most in case or by spaces
  const spelling = names.find((zone) => zone.toLowerCase() === lowerName)
  // Without a file, a name is accepted if the runtime knows it, unless it is the runtime's own or is misspelled
  const isMisspelled = spelling !== undefined && spelling !== name
  if (zoneInUse !== null && !runtimeOnlyName.test(name) && !isMisspelled) return null

  const city = names.find((zone) => zone.toLowerCase().endsWith(`/${lowerName}`))
  const likeliest = spelling ?? city ?? zoneInUse
  const abbreviated = zonesByAbbreviation.get(name.toUpperCase())
  const suggestion = abbreviated?.join(' or ') ?? likeliest ?? 'a name such as Europe/Berlin'
  return { zoneInUse, advice: `use ${suggestion}` }
}

/** The warning for a name that is already in use, and that only the runtime knows. Null for all other names. */
export function zoneNameWarning(name: string): string | null {
  const unknown = unknownZone(name)
  if (unknown === null || unknown.zoneInUse === null) return null
  return `unknown time zone ${name}, which is taken for ${unknown.zoneInUse}: ${unknown.advice}`
}

/** Why a name cannot be the time zone of a new schedule; null if it can. */
export function zoneNameProblem(name: string): string | null {
  const unknown = unknownZone(name)
  // Files such as `localtime` and `posix/Asia/Tokyo` are not the same on all machines
  const isMachineFile = /^[a-z]/.test(name)
  if (unknown === null && !isMachineFile) return null
  return `unknown time zone ${JSON.stringify(name)}: ${unknown?.advice ?? 'use a name such as Europe/Berlin'}`
}

/**
 * The name of this machine's time zone; null if it is unknown. Node takes it from the link /etc/localtime, but a
 * container may have mounted another zone's data there. So the name counts only if its offsets match the local ones for
 * the next year.
 */
export function machineZoneName(nowMs: number): string | null {
  // The runtime has no name for a zone that it does not know
  const name: string | undefined = new Intl.DateTimeFormat().resolvedOptions().timeZone
  const zone = name === undefined ? null : timeZone(name)
  if (zone === null) return null

  const weeksPerYear = 53
  const weeklyTimesMs = Array.from({ length: weeksPerYear }, (_, week) => nowMs + week * weekMs)
  return weeklyTimesMs.every((ms) => zone(ms).seconds === localOffsetMinutes(ms) * 60) ? name : null
}

// The API with which users set up the public status page and post its notes. Times are ms since the epoch.
//
//   GET  /api/promhive/status_page                    the setup
//   GET  /api/promhive/status_page/preview            the page itself, as HTML
//   POST /api/promhive/status_page/settings           title, link, logo (base64), timezone; only those given change
//   POST /api/promhive/status_page/destinations       directory, listen, bucket; likewise. Empty stops publishing there
//   POST /api/promhive/status_page/services           name, and `target` for each check; `job`, `team` tell targets apart
//   POST /api/promhive/status_page/services/rename    service, name
//   POST /api/promhive/status_page/services/remove    service; with `target`, `job` and `team`, only that check
//   POST /api/promhive/status_page/notes              text, and `service` for each that it concerns
//   POST /api/promhive/status_page/notes/update       text, note
//   POST /api/promhive/status_page/notes/end          text, note
//   POST /api/promhive/status_page/notes/remove       note
//
// The POSTs take forms. All but the preview respond with `StatusPageSetup`, in the envelope of /api/v1.
// Without `note`, the only open note is meant.

export const statusPagePath = '/api/promhive/status_page'

export const statusPageLimits = {
  servicesMax: 50,
  checksPerServiceMax: 20,
  /** Of the title, and of a service's name. */
  nameLengthMax: 80,
  linkLengthMax: 500,
  logoBytesMax: 64 << 10,
  noteLengthMax: 1_000,
  updatesPerNoteMax: 20,
  openNotesMax: 10,
  /** Beyond this, the notes that ended first are removed. */
  notesMax: 100,
  /** For the daily bars, and for notes that have ended. */
  shownDays: 90,
} as const

/** `partial`: some of a service's checks are down. `unknown`: one of them has no recent result. */
export type ServiceState = 'up' | 'partial' | 'down' | 'maintenance' | 'unknown'

export const serviceStateTexts: Readonly<Record<ServiceState, string>> = {
  up: 'Operational',
  partial: 'Partial outage',
  down: 'Outage',
  maintenance: 'Maintenance',
  unknown: 'No current status',
}

export type StatusPageSettings = Readonly<{
  title: string
  /** Where the title leads; '' for nowhere. */
  link: string
  /** A data URL; '' for none. */
  logo: string
  /** That of the page's days and times. */
  timezone: string
}>

export const destinationKinds = ['listen', 'directory', 'bucket'] as const
export type DestinationKind = (typeof destinationKinds)[number]

/** What one node does with a destination. */
export type Publication = Readonly<{
  kind: DestinationKind
  /** The listen address, the path of the directory, or the file that configures the bucket. */
  address: string
  /** '' outside a hive. */
  node: string
  /** Why the last attempt has failed; null if it has not. */
  problem: string | null
}>

/** What tells targets of one name apart. `job` is '' for any; `team` is absent for any, and '' for none. */
export type TargetFilter = Readonly<{ job: string; team?: string | undefined }>

export type StatusPageService = Readonly<{
  /** Also the name of its badge, without `.svg`. */
  id: string
  name: string
  state: ServiceState
  /** With their present labels. `isGone` if the server has no such target. */
  checks: readonly Readonly<{ job: string; instance: string; team: string; isGone: boolean }>[]
}>

export type StatusNote = Readonly<{
  id: string
  /** The ids of the services that it concerns. */
  services: readonly string[]
  /** Null while it is open. */
  endedMs: number | null
  /** The oldest comes first. */
  updates: readonly Readonly<{ id: string; atMs: number; text: string }>[]
}>

export type StatusPageSetup = Readonly<{
  settings: StatusPageSettings
  /** Empty while the page is off. */
  publications: readonly Publication[]
  /** The file in which the server expects the configuration of the bucket. */
  bucketFile: string
  services: readonly StatusPageService[]
  /** The newest comes first. */
  notes: readonly StatusNote[]
  /** What the page lacks, such as its daily bars, and why. */
  warnings: readonly string[]
  /** What the caller may do. */
  maySetUp: boolean
  mayPostNotes: boolean
}>

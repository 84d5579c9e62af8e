// The list of blind spots in the API. A blind spot is something that the server should watch and does not, a
// notification that it cannot deliver, or a fault of its own that loses samples (docs/blind-spots.md).

/** GET lists the blind spots. */
export const blindSpotsPath = '/api/promhive/blind-spots'
/** POST says that the subject of an entry is gone on purpose. It needs the right `silence`, and returns the entry. */
export const dismissalPath = (id: string): string => `${blindSpotsPath}/${id}/dismiss`

/** The faults of the server itself. */
export const serverFaultKinds = [
  'failing-disk',
  'wrong-clock',
  'refused-series',
  'failing-rule',
  'failing-alertmanager',
  'invalid-file',
  'damaged-data',
  'failing-bucket',
  'failing-remote-write',
  'failing-status-page',
] as const
export type ServerFaultKind = (typeof serverFaultKinds)[number]

export const blindSpotKinds = [
  ...serverFaultKinds,
  'silent-sender',
  'empty-job',
  'unscraped-target',
  'dead-rule',
  'failing-receiver',
] as const
export type BlindSpotKind = (typeof blindSpotKinds)[number]

export const isServerFault = (kind: BlindSpotKind): kind is ServerFaultKind =>
  serverFaultKinds.some((serverKind) => serverKind === kind)

export type BlindSpot = Readonly<{
  /** Sixteen hexadecimal digits, which are the same on all nodes and after a restart. */
  id: string
  kind: BlindSpotKind
  /** What is affected, such as `job` and `instance`, `rule_group` and `rule`, or `receiver` and `integration`. */
  labels: Readonly<Record<string, string>>
  /** RFC 3339. */
  since: string
  /** Plain text that names the subject, and says what to do. */
  message: string
}>

/**
 * Something that may be a blind spot, but notifies nobody, and is not in the metric. It ends by itself. Only a note has
 * the kind `no-heartbeat`.
 */
export type BlindSpotNote = Omit<BlindSpot, 'id' | 'kind'> & Readonly<{ kind: BlindSpotKind | 'no-heartbeat' }>

/** The most entries of each kind in the list and in the metric, and the most notes of each kind. */
export const blindSpotsPerKindMax = 100

export type BlindSpotsResponse = Readonly<{
  status: 'success'
  /** In the order of `blindSpotKinds`, and then the oldest first. */
  data: readonly BlindSpot[]
  /** The number of entries beyond the limit. */
  omitted: number
  /** The newest first. Targets that have stopped together share one note. Missing before release 0.11. */
  notes?: readonly BlindSpotNote[]
  warnings?: readonly string[]
}>

/** Puts one entry of each kind first, so that the many targets of one dead site cannot hide a failing receiver. */
export function everyKindFirst<Entry extends Pick<BlindSpotNote, 'kind'>>(entries: readonly Entry[]): Entry[] {
  const byKind = [...Map.groupBy(entries, ({ kind }) => kind).values()]
  return [...byKind.map(([first]) => first!), ...byKind.flatMap((ofKind) => ofKind.slice(1))]
}

/** Whether the label `cause` of a fault says that new samples are not stored, so that queries show an earlier state. */
export const keepsSamplesUnstored = (cause: string | undefined): boolean =>
  cause === 'disk-full' || cause === 'disk-error' || cause === 'clock'

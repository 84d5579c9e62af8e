// The list of blind spots in the API. A blind spot is something that the server should watch and does not, or a
// notification that it cannot deliver (docs/blind-spots.md).

/** GET lists the blind spots. */
export const blindSpotsPath = '/api/promhive/blind-spots'
/** POST says that the subject of an entry is gone on purpose. It needs the right `silence`, and returns the entry. */
export const dismissalPath = (id: string): string => `${blindSpotsPath}/${id}/dismiss`

export const blindSpotKinds = [
  'silent-sender',
  'empty-job',
  'unscraped-target',
  'dead-rule',
  'failing-receiver',
] as const
export type BlindSpotKind = (typeof blindSpotKinds)[number]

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

/** The most entries of each kind in the list and in the metric. */
export const blindSpotsPerKindMax = 100

export type BlindSpotsResponse = Readonly<{
  status: 'success'
  /** In the order of `blindSpotKinds`, and then the oldest first. */
  data: readonly BlindSpot[]
  /** The number of entries beyond the limit. */
  omitted: number
  /** A rule file with the alert `BlindSpot`. Present only while no alerting rule reads the metric of the list. */
  suggestedRule?: string
  warnings?: readonly string[]
}>

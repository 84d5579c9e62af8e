// Maintenance windows as shared records: their shape, their merge rule, and which of them go at the limit.
import type { RecordKind } from '../../../../cluster/shared-state/records.ts'
import { maintenanceLimits } from '../../../../protocols/http/availability/maintenance.ts'
import { parseOccurrenceId } from '../../../../protocols/http/schedules.ts'
import { integer, list, object, oneOf, text, withDefault, type Shape } from '../../../core/base/shape.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import type { MaintenanceWindow } from './window.ts'

export const keptMs = maintenanceLimits.keptDays * dayMs

const nullable =
  <T>(shape: Shape<T>): Shape<T | null> =>
  (value, path) =>
    value === null ? null : shape(value, path)

export const windowKind: RecordKind<MaintenanceWindow> = {
  key: 'maintenance',
  shape: object({
    id: text,
    origin: oneOf(['silence', 'schedule', 'mark']),
    matcherSets: list(list(object({ name: text, kind: oneOf(['=', '!=', '=~', '!~']), value: text }))),
    startMs: integer,
    endMs: integer,
    author: text,
    reason: text,
    publicText: nullable(text),
    updatedMs: integer,
    updatedNanos: withDefault(integer, 0),
    unmarked: nullable(object({ author: text, reason: text, atMs: integer })),
    externalLabels: list(text),
    outageRules: list(object({ metric: oneOf(['up', 'probe_success']), labels: list(text) })),
  }),
  idOf: ({ id }) => id,
  supersedes,
  // A window that ended early expires before its older version. A node would have to be down for 400 days to bring
  // that one back
  expiresMs: ({ endMs, updatedMs }) => Math.max(endMs, updatedMs) + keptMs,
  surplusOf,
}

function supersedes(window: MaintenanceWindow, known: MaintenanceWindow): boolean {
  // No later change of its silence marks a window again
  if ((window.unmarked === null) !== (known.unmarked === null)) return window.unmarked !== null
  const order = window.updatedMs - known.updatedMs || (window.updatedNanos ?? 0) - (known.updatedNanos ?? 0)
  return order === 0 ? JSON.stringify(window) > JSON.stringify(known) : order > 0
}

const matcherCharactersPerWindow = 1_000

/** A window with long matchers counts as several, so that the limit also bounds the size of the file. */
function weightOf({ matcherSets }: MaintenanceWindow): number {
  let characters = 0
  for (const { name, value } of matcherSets.flat()) characters += name.length + value.length
  return 1 + Math.floor(characters / matcherCharactersPerWindow)
}

/** The windows of one schedule, or all others of one author. */
type Source = { readonly windows: readonly MaintenanceWindow[]; weight: number; removed: number }

function sourcesOf(windows: readonly MaintenanceWindow[]): Source[] {
  const groups = Map.groupBy(windows, ({ id, author }) => parseOccurrenceId(id)?.scheduleId ?? `by ${author}`)
  return [...groups.keys()].sort().map((key) => {
    const own = groups.get(key)!
    return { windows: own, weight: own.reduce((sum, window) => sum + weightOf(window), 0), removed: 0 }
  })
}

const totalWeight = (sources: readonly Source[]): number => sources.reduce((sum, { weight }) => sum + weight, 0)

/** The largest source loses its oldest windows, so that a frequent schedule or one tenant displaces nobody else's. */
function surplusOf(byExpiry: readonly MaintenanceWindow[]): MaintenanceWindow[] {
  const sources = sourcesOf(byExpiry)
  const surplus: MaintenanceWindow[] = []
  let excess = totalWeight(sources) - maintenanceLimits.windowsMax
  while (excess > 0) {
    const largest = sources.reduce((found, source) => (source.weight > found.weight ? source : found))
    const oldest = largest.windows[largest.removed]!
    largest.removed++
    largest.weight -= weightOf(oldest)
    excess -= weightOf(oldest)
    surplus.push(oldest)
  }
  return surplus
}

/** From when the limit cannot have removed any of these windows; -Infinity if they are well below it. */
export function completeSinceMs(byStart: readonly MaintenanceWindow[]): number {
  const sources = sourcesOf(byStart)
  const stepMax = byStart.reduce((most, window) => Math.max(most, weightOf(window)), 1)
  if (totalWeight(sources) + stepMax <= maintenanceLimits.windowsMax) return -Infinity

  const weightMax = sources.reduce((most, { weight }) => Math.max(most, weight), 0)
  const largestSources = sources.filter(({ weight }) => weight + stepMax >= weightMax)
  return largestSources.reduce((latestMs, { windows }) => Math.max(latestMs, windows[0]!.startMs), -Infinity)
}

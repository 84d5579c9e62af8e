// Chooses the incidents (records of one alert from its start to its end) to evict when the store is too large. The
// tenants that take the most space lose some. Within such a tenant, the rules that take the most lose their oldest, so
// a flapping rule pushes out nobody else. Within each rule, the alerts that never fired count as a separate rule.
//
// The choice is expressed as a "floor" for each group (a tenant or one of its rules): a time such that the group's
// incidents that ended until then are evicted. Nodes exchange floors and keep the highest. A list of evicted ids would
// grow without bound, and without either, nodes would fetch evicted incidents from each other for ever.
import { sizeOf, type IndexEntry, type Traits } from './incident-index.ts'

/**
 * A rule's own floor always leaves it this many incidents. If that does not free enough, the whole tenant loses its
 * oldest instead. This bounds the number of floors.
 */
const keptPerRule = 10

/** `name` is the alert's name. `firedMs` is null if the alert has not fired, and `endMs` while it is active. */
export type Evictable = Readonly<{
  traits: Pick<Traits, 'tenant' | 'name'>
  firedMs: number | null
  endMs: number | null
}>
/** The floor of each group, by the JSON of its `FloorGroup`. */
export type Floors = ReadonlyMap<string, number>
/** The incidents to which a floor applies. Without `name`, these are all of the tenant's. */
export type FloorGroup = readonly [tenant: string, name?: string, hasFired?: boolean]
/** The keys of a tenant's group, and of a rule's two groups: its alerts that have fired, and those that have not. */
type GroupKeys = Readonly<{ tenant: string; fired: string; cleared: string }>

const groupKey = (...group: FloorGroup): string => JSON.stringify(group)

/** An eviction needs the keys of all incidents, and those of a rule share their traits. */
const knownKeys = new WeakMap<Evictable['traits'], GroupKeys>()

function keysOf(traits: Evictable['traits']): GroupKeys {
  const { tenant, name } = traits
  if (!knownKeys.has(traits))
    knownKeys.set(traits, {
      tenant: groupKey(tenant),
      fired: groupKey(tenant, name, true),
      cleared: groupKey(tenant, name, false),
    })
  return knownKeys.get(traits)!
}

const ruleKeyOf = ({ traits, firedMs }: Evictable): string => keysOf(traits)[firedMs === null ? 'cleared' : 'fired']
export const parseFloorGroup = (key: string): FloorGroup => JSON.parse(key) as FloorGroup

export function isBelowFloor(incident: Evictable, floors: Floors): boolean {
  if (incident.endMs === null || floors.size === 0) return false
  return (
    incident.endMs <=
    Math.max(floors.get(ruleKeyOf(incident)) ?? -Infinity, floors.get(keysOf(incident.traits).tenant) ?? -Infinity)
  )
}

/** The floors that free at least `excess` bytes, as far as incidents that have ended can. */
export function floorsToFree(entries: readonly IndexEntry[], excess: number): Map<string, number> {
  const floors = new Map<string, number>()
  const ended = entries.filter(({ endMs }) => endMs !== null)
  for (const [tenant, ofTenant, tenantExcess] of largest(
    Map.groupBy(ended, ({ traits }) => traits.tenant),
    excess,
  )) {
    let left = tenantExcess
    for (const [rule, ofRule, ruleExcess] of largest(Map.groupBy(ofTenant, ruleKeyOf), tenantExcess)) {
      const oldest = oldestOf(ofRule, ruleExcess, ofRule.length - keptPerRule)
      if (oldest.length > 0) floors.set(rule, oldest.at(-1)!.endMs!)
      left -= totalSize(oldest)
    }
    if (left <= 0) continue
    // The floors of the rules do not free enough, so a floor for the whole tenant frees the rest
    const others = ofTenant.filter((entry) => !isBelowFloor(entry, floors))
    const oldest = oldestOf(others, tenantExcess - totalSize(ofTenant) + totalSize(others), Infinity)
    if (oldest.length > 0) floors.set(groupKey(tenant), oldest.at(-1)!.endMs!)
  }
  return floors
}

const totalSize = (entries: readonly IndexEntry[]): number => entries.reduce((sum, entry) => sum + sizeOf(entry), 0)

/**
 * Cuts the largest groups down to the same size, so that `excess` is freed. Returns these groups, each with its part of
 * the excess.
 */
function largest(
  groups: ReadonlyMap<string, IndexEntry[]>,
  excess: number,
): (readonly [string, IndexEntry[], number])[] {
  const sized = Array.from(groups, ([key, entries]) => ({ key, entries, size: totalSize(entries) })).sort(
    (a, b) => b.size - a.size,
  )
  let count = 0
  let sum = 0
  // `level` is the size to which the first `count` groups must shrink. Add groups while the next is above it.
  let level = -Infinity
  while (count < sized.length && sized[count]!.size > level) level = ((sum += sized[count++]!.size) - excess) / count
  return sized.slice(0, count).map(({ key, entries, size }) => [key, entries, size - level])
}

/** The incidents that ended first, until their size reaches `size` or their number `countMax`. */
function oldestOf(entries: readonly IndexEntry[], size: number, countMax: number): IndexEntry[] {
  const sorted = entries.toSorted((a, b) => a.endMs! - b.endMs!)
  let count = 0
  for (let freed = 0; count < Math.min(sorted.length, countMax) && freed < size; count++)
    freed += sizeOf(sorted[count]!)
  return sorted.slice(0, count)
}

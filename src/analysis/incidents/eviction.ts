// Chooses the incidents (records of one alert from its start to its end) to evict when the store is too large. The
// tenants that take the most space lose incidents. Within such a tenant, the rules that take the most lose their
// oldest, so a flapping rule pushes out no other rule. The alerts of a rule that never fired count as a separate rule.
//
// The choice is expressed as a "floor" for each group (a tenant or one of its rules): a time such that the group's
// incidents that ended until then are evicted. Nodes exchange floors and keep the highest. Otherwise they would fetch
// evicted incidents from each other for ever. A list of evicted ids would also prevent that, but grow without bound.
import { sizeOf, type IndexEntry, type Traits } from './incident-index.ts'

/**
 * A rule's own floor always leaves it this many incidents. If that does not free enough, the whole tenant loses its
 * oldest instead. This bounds the number of floors.
 */
const incidentsPerRuleMin = 10

/** `traits.name` is the alert's name. `firedMs` is null if the alert has not fired, and `endMs` while it is active. */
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
type GroupKeys = Readonly<{ tenant: string; fired: string; neverFired: string }>
/** A group that is too large, and the number of bytes that it must lose. */
type Cut = Readonly<{ key: string; entries: IndexEntry[]; excessBytes: number }>

const groupKey = (...group: FloorGroup): string => JSON.stringify(group)

/** An eviction needs the keys of all incidents. They are cached by `traits`, which most incidents of a rule share. */
const cachedKeys = new WeakMap<Evictable['traits'], GroupKeys>()

function keysOf(traits: Evictable['traits']): GroupKeys {
  const { tenant, name } = traits
  if (!cachedKeys.has(traits)) {
    const ruleKey = ({ hasFired }: { hasFired: boolean }): string => groupKey(tenant, name, hasFired)
    cachedKeys.set(traits, {
      tenant: groupKey(tenant),
      fired: ruleKey({ hasFired: true }),
      neverFired: ruleKey({ hasFired: false }),
    })
  }
  return cachedKeys.get(traits)!
}

function ruleKeyOf({ traits, firedMs }: Evictable): string {
  const { fired, neverFired } = keysOf(traits)
  return firedMs === null ? neverFired : fired
}

export const parseFloorGroup = (key: string): FloorGroup => JSON.parse(key) as FloorGroup

export function isBelowFloor(incident: Evictable, floors: Floors): boolean {
  if (incident.endMs === null || floors.size === 0) return false
  const ruleFloorMs = floors.get(ruleKeyOf(incident)) ?? -Infinity
  const tenantFloorMs = floors.get(keysOf(incident.traits).tenant) ?? -Infinity
  return incident.endMs <= Math.max(ruleFloorMs, tenantFloorMs)
}

/** The floors that free at least `excessBytes`, if there are enough incidents that have ended. */
export function floorsToFree(entries: readonly IndexEntry[], excessBytes: number): Map<string, number> {
  const floors = new Map<string, number>()
  const ended = entries.filter(({ endMs }) => endMs !== null)
  const byTenant = Map.groupBy(ended, ({ traits }) => traits.tenant)
  for (const tenant of cutLargest(byTenant, excessBytes)) {
    let bytesToFree = tenant.excessBytes
    const byRule = Map.groupBy(tenant.entries, ruleKeyOf)
    for (const rule of cutLargest(byRule, tenant.excessBytes)) {
      const countMax = rule.entries.length - incidentsPerRuleMin
      const oldest = oldestOf(rule.entries, rule.excessBytes, countMax)
      if (oldest.length > 0) floors.set(rule.key, oldest.at(-1)!.endMs!)
      bytesToFree -= totalSize(oldest)
    }
    if (bytesToFree <= 0) continue

    // The floors of the rules do not free enough, so a floor for the whole tenant frees the rest
    const remaining = tenant.entries.filter((entry) => !isBelowFloor(entry, floors))
    const remainingExcessBytes = tenant.excessBytes - totalSize(tenant.entries) + totalSize(remaining)
    const oldest = oldestOf(remaining, remainingExcessBytes)
    if (oldest.length > 0) floors.set(groupKey(tenant.key), oldest.at(-1)!.endMs!)
  }
  return floors
}

const totalSize = (entries: readonly IndexEntry[]): number => entries.reduce((sum, entry) => sum + sizeOf(entry), 0)

/** Plans to free `excessBytes` by cutting the largest groups down to the same size. */
function cutLargest(groups: ReadonlyMap<string, IndexEntry[]>, excessBytes: number): Cut[] {
  const sized = Array.from(groups, ([key, entries]) => ({ key, entries, size: totalSize(entries) }))
  sized.sort((a, b) => b.size - a.size)

  let count = 0
  let sum = 0
  // `level` is the size to which the first `count` groups must shrink. Add groups while the next is above it.
  let level = -Infinity
  while (count < sized.length && sized[count]!.size > level) {
    sum += sized[count]!.size
    count++
    level = (sum - excessBytes) / count
  }
  return sized.slice(0, count).map(({ key, entries, size }) => ({ key, entries, excessBytes: size - level }))
}

/** The incidents that ended first, until their size reaches `size` or their number `countMax`. */
function oldestOf(entries: readonly IndexEntry[], size: number, countMax = Infinity): IndexEntry[] {
  const sorted = entries.toSorted((a, b) => a.endMs! - b.endMs!)
  let count = 0
  let freed = 0
  while (count < Math.min(sorted.length, countMax) && freed < size) {
    freed += sizeOf(sorted[count]!)
    count++
  }
  return sorted.slice(0, count)
}

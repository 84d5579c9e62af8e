// Stores pushed metrics by group until they are replaced or deleted. A push is accepted as a whole or not at all,
// because metrics that contradict those of other groups or of the Pushgateway itself would break every scrape.
// A group is identified by the labels in the URL of a push; a family is all its metrics with one name. Tenants cannot
// see each other's metrics, so each may use a name with its own type and help text.
// Source: pushgateway storage/diskmetricstore.go, client_golang prometheus/registry.go.
import { appendAll } from '../../core/base/append-all.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import {
  compareLabels,
  compareText,
  labelsKey,
  labelValue,
  quote,
  trimmed,
  withoutLabels,
} from '../../core/model/labels.ts'
import {
  valuesOf,
  type FamilyType,
  type PushedFamily,
  type PushedMetric,
} from '../../../protocols/exposition/families.ts'
import { describeMetric, familyProblem } from './family-check.ts'
import { groupKey, type GroupLabels } from './grouping.ts'
import { groupBytes, PushMemory } from './push-memory.ts'

export type TimedFamily = Readonly<{ family: PushedFamily; timeMs: number }>
export type Group = Readonly<{
  labels: GroupLabels
  families: ReadonlyMap<string, TimedFamily>
  /** Time of the last successful push; 0: never. */
  pushedMs: number
  /** Time of the last failed push; 0: never. */
  failedMs: number
}>

export const pushTimeName = 'push_time_seconds'
export const pushFailureName = 'push_failure_time_seconds'
/** The store makes these families itself (`timesOf`), and ignores pushed ones. */
const reservedNames: ReadonlySet<string> = new Set([pushTimeName, pushFailureName])

/** The family that has a series, and the key of its group. All series of the family share this object. */
type SeriesHolder = Readonly<{ groupKey: string; family: PushedFamily }>

export class PushStore {
  readonly #groups = new Map<string, Group>()
  /** The holder of each series, by family name and then by labels. Finds conflicts between groups. */
  readonly #holdersByName = new Map<string, Map<string, SeriesHolder>>()
  /**
   * The problems of malformed families from the persistence file. These are not exposed, so that the others can be
   * scraped.
   */
  readonly #malformed = new WeakMap<TimedFamily, string>()
  readonly #ownMetricType: (name: string) => FamilyType | null
  readonly #isChecked: boolean
  readonly #tenantLabel: () => string
  readonly #memory: PushMemory

  /**
   * @param ownMetricType returns the type of one of the Pushgateway's own metrics, otherwise null.
   * @param isChecked whether pushes are checked for consistency with other metrics.
   * @param tenantLabel returns the label whose values are the tenants; '' if there are none.
   * @param bytesMax the memory for all groups. Restored groups count, but are never refused.
   */
  constructor(
    ownMetricType: (name: string) => FamilyType | null,
    isChecked: boolean,
    tenantLabel = () => '',
    bytesMax = Infinity,
  ) {
    this.#memory = new PushMemory(bytesMax)
    this.#tenantLabel = tenantLabel
    this.#ownMetricType = ownMetricType
    this.#isChecked = isChecked
  }

  get groups(): readonly Group[] {
    return [...this.#groups.values()]
  }

  /** The estimated memory of all groups. */
  get bytes(): number {
    return this.#memory.usedBytes
  }

  /** Why stored families are not exposed. */
  get problems(): string[] {
    return this.groups
      .flatMap(({ families }) => [...families.values()])
      .flatMap((timed) => this.#malformed.get(timed) ?? [])
  }

  find(labels: GroupLabels): Group | null {
    return this.#groups.get(groupKey(labels)) ?? null
  }

  /**
   * Adds families to a group. They replace either all families of the group, or only those with the same names.
   * Throws BAD_REQUEST if they are malformed or inconsistent, and TOO_LARGE if they do not fit into the memory. Then
   * only the time of the failure is recorded, if the group exists or fits.
   * @returns the new state of the group.
   */
  push(labels: GroupLabels, families: readonly PushedFamily[], isReplacing: boolean, nowMs: number): Group {
    const key = groupKey(labels)
    const before = this.#groups.get(key)
    const unreserved = families.filter(({ name }) => !reservedNames.has(name))
    const pushedByName = new Map(unreserved.map((family) => [family.name, family]))
    const earlierFamilies = isReplacing || before === undefined ? [] : [...before.families]
    const nextFamilies = new Map(earlierFamilies.filter(([name]) => !pushedByName.has(name)))
    const fits = (allFamilies: readonly PushedFamily[]): boolean =>
      this.#memory.fits(key, this.#ownerOf(labels), groupBytes(labels, allFamilies))

    try {
      // Check the size first: adding the group's labels to every series takes memory itself
      if (!fits([...familiesIn(nextFamilies), ...pushedByName.values()])) throw this.#memory.refusal()
      const pushed = Array.from(pushedByName.values(), (family) => withGroupLabels(family, labels))
      for (const family of pushed) nextFamilies.set(family.name, { family, timeMs: nowMs })
      for (const family of pushed) {
        const problem = familyProblem(family)
        if (problem !== null) refuse(problem)
        if (!this.#isChecked) continue
        this.#checkConsistency(family, key)
        this.#checkSuffixes(family, key, nextFamilies)
      }
    } catch (thrown) {
      const noFamilies: PushedFamily[] = []
      if (before !== undefined || fits(noFamilies))
        this.#set(key, {
          labels,
          families: before?.families ?? new Map(),
          pushedMs: before?.pushedMs ?? 0,
          failedMs: nowMs,
        })
      throw thrown
    }
    return this.#set(key, { labels, families: nextFamilies, pushedMs: nowMs, failedMs: before?.failedMs ?? 0 })
  }

  /** Deletes a group if it exists. */
  delete(labels: GroupLabels): void {
    const key = groupKey(labels)
    this.#unindex(key)
    this.#groups.delete(key)
    this.#memory.delete(key)
  }

  wipe(): void {
    for (const key of this.#groups.keys()) this.#memory.delete(key)
    this.#groups.clear()
    this.#holdersByName.clear()
  }

  /** Adds a stored group without comparing it with the others. */
  restore(group: Group): void {
    for (const timed of group.families.values()) {
      const problem = familyProblem(timed.family)
      if (problem !== null) this.#malformed.set(timed, problem)
    }
    this.#set(groupKey(group.labels), group)
  }

  /**
   * The metrics of some groups, sorted by name. The help text of a family is that of its tenant's latest push.
   * A name with several types has a family for each, because a value can only be read as the type with which it was
   * pushed.
   */
  gather(groups = this.groups): PushedFamily[] {
    const tenantLabel = this.#tenantLabel()
    // By name, type and tenant: the family that was pushed last, and the metrics of all groups.
    const byTenant = new Map<string, { latest: TimedFamily; metrics: PushedMetric[] }>()
    const add = (timed: TimedFamily): void => {
      const metricsByTenant = Map.groupBy(timed.family.metrics, ({ labels }) => labelValue(labels, tenantLabel))
      for (const [tenant, metrics] of metricsByTenant) {
        const key = labelsKey([timed.family.name, timed.family.type, tenant])
        const merged = byTenant.get(key) ?? { latest: timed, metrics: [] }
        if (timed.timeMs >= merged.latest.timeMs) merged.latest = timed
        appendAll(merged.metrics, metrics)
        byTenant.set(key, merged)
      }
    }

    for (const group of groups) {
      for (const timed of group.families.values()) if (!this.#malformed.has(timed)) add(timed)
    }
    for (const family of pushTimeFamilies(groups)) add({ family, timeMs: 0 })

    const families = Array.from(byTenant.values(), ({ latest: { family }, metrics }) => ({ ...family, metrics }))
    const byTypeAndName = Map.groupBy(families, ({ name, type }) => `${type} ${name}`)
    const joined = Array.from(byTypeAndName.values(), joinTenants)
    return joined.sort((a, b) => compareText(a.name, b.name) || compareText(a.type, b.type))
  }

  /** The owner to whom a group's memory is charged: its tenant, or else its job. See `PushMemory`. */
  #ownerOf(labels: GroupLabels): string {
    return labels.get(this.#tenantLabel()) ?? labels.get('job') ?? ''
  }

  #set(key: string, group: Group): Group {
    this.#unindex(key)
    this.#groups.set(key, group)
    this.#memory.set(key, this.#ownerOf(group.labels), groupBytes(group.labels, familiesIn(group.families)))
    for (const { family } of group.families.values()) {
      const holders = this.#holdersByName.getOrInsertComputed(family.name, () => new Map<string, SeriesHolder>())
      const holder = { groupKey: key, family }
      for (const { labels } of family.metrics) holders.set(labelsKey(labels), holder)
    }
    return group
  }

  /** Removes a group's series from `#holdersByName`. */
  #unindex(key: string): void {
    for (const { family } of this.#groups.get(key)?.families.values() ?? []) {
      const holders = this.#holdersByName.get(family.name)
      if (holders === undefined) continue
      for (const { labels } of family.metrics) {
        const series = labelsKey(labels)
        if (holders.get(series)?.groupKey === key) holders.delete(series)
      }
      if (holders.size === 0) this.#holdersByName.delete(family.name)
    }
  }

  /**
   * Throws if a series of a histogram or summary is also a series of another family. Scrapers would drop one of them.
   */
  #checkSuffixes(family: PushedFamily, key: string, groupFamilies: Group['families']): void {
    const { name, type, metrics } = family
    // The names that can collide: x_sum, x_count and x_bucket for a histogram x, and x for a plain metric x_sum
    const relatedNames = hasSumAndCount(type) ? suffixedNames(family) : unsuffixedNames(name)
    for (const otherName of relatedNames) {
      const others = this.#familiesNamed(otherName, key, groupFamilies).filter((other) =>
        hasSumAndCount(type) ? !hasSumAndCount(other.type) : suffixedNames(other).includes(name),
      )
      if (others.length === 0) continue

      // Compare buckets without `le`: a plain x_bucket corrupts the histogram x even if its bound is a new one
      const isBucket = name === `${otherName}_bucket` || otherName === `${name}_bucket`
      const seriesKey = ({ labels }: PushedMetric): string =>
        labelsKey(isBucket ? withoutLabels(labels, leLabel) : labels)
      const takenSeries = new Set(others.flatMap((other) => other.metrics.map(seriesKey)))
      const colliding = metrics.find((metric) => takenSeries.has(seriesKey(metric)))
      if (colliding !== undefined)
        refuse(`${describeMetric(family, colliding)} collides with the metric named ${quote(otherName)}`)
    }
  }

  /** The families of this name in all groups, as they will be once the group `key` has the families `groupFamilies`. */
  #familiesNamed(name: string, key: string, groupFamilies: Group['families']): PushedFamily[] {
    const holders = this.#holdersByName.get(name)?.values() ?? []
    const groupKeys = new Set(Array.from(holders, (holder) => holder.groupKey)).add(key)
    return [...groupKeys].flatMap((holderKey) => {
      const families = holderKey === key ? groupFamilies : this.#groups.get(holderKey)?.families
      return families?.get(name)?.family ?? []
    })
  }

  /** Throws if a family contradicts itself or other groups. */
  #checkConsistency(family: PushedFamily, key: string): void {
    const { name, type, metrics } = family
    if (metrics.some((metric) => valuesOf(metric).timeMs !== 0)) refuse('pushed metrics must not have timestamps')

    const holders = this.#holdersByName.get(name)
    const tenantLabel = this.#tenantLabel()
    // By tenant: a different type with which another group has pushed this name
    const otherTypes = new Map<string, FamilyType>()
    for (const other of new Set(holders?.values())) {
      if (other.groupKey === key || other.family.type === type) continue
      for (const { labels } of other.family.metrics) otherTypes.set(labelValue(labels, tenantLabel), other.family.type)
    }

    const ownType = this.#ownMetricType(name)
    const seen = new Set<string>()
    for (const metric of metrics) {
      const otherType = otherTypes.get(labelValue(metric.labels, tenantLabel))
      if (otherType !== undefined) refuse(`${describeMetric(family, metric)} is not a ${otherType}`)
      const series = labelsKey(metric.labels)
      const holder = holders?.get(series)
      const isInOtherGroup = holder !== undefined && holder.groupKey !== key
      if (seen.has(series) || isInOtherGroup)
        refuse(`${describeMetric(family, metric)} was collected before with the same name and label values`)
      seen.add(series)
    }
    if (ownType !== null && ownType !== type)
      refuse(`gathered metric family ${name} has type ${type} but should have ${ownType}`)
  }
}

const familiesIn = (families: Group['families']): PushedFamily[] =>
  Array.from(families.values(), ({ family }) => family)

/**
 * Joins the families that tenants have pushed with one name and type. It has a help text or a unit only if they agree
 * on it.
 */
function joinTenants(families: readonly PushedFamily[]): PushedFamily {
  const first = families[0]!
  const common = (key: 'help' | 'unit'): string =>
    families.every((family) => family[key] === first[key]) ? first[key] : ''
  const metrics = families.flatMap((family) => family.metrics).sort((a, b) => compareLabels(a.labels, b.labels))
  return { ...first, help: common('help'), unit: common('unit'), metrics }
}

const hasSumAndCount = (type: FamilyType): boolean =>
  type === 'SUMMARY' || type === 'HISTOGRAM' || type === 'GAUGE_HISTOGRAM'

const leLabel: ReadonlySet<string> = new Set(['le'])

function suffixedNames({ name, type }: PushedFamily): string[] {
  if (!hasSumAndCount(type)) return []
  if (type === 'SUMMARY') return [`${name}_sum`, `${name}_count`]
  return [`${name}_sum`, `${name}_count`, `${name}_bucket`]
}

/** Returns `[x]` for the names x_sum, x_count and x_bucket, and nothing for other names. */
function unsuffixedNames(name: string): readonly string[] {
  return /^.+(?=_(?:sum|count|bucket)$)/.exec(name) ?? []
}

/**
 * The push times of all groups. Groups that differ only by empty labels have the same series, which gets the latest
 * time.
 */
function pushTimeFamilies(groups: readonly Group[]): PushedFamily[] {
  const bySeries = new Map<string, Group>()
  for (const group of groups) {
    const nonEmptyLabels = [...group.labels].filter(([, value]) => value !== '')
    const key = labelsKey(nonEmptyLabels.flat())
    const first = bySeries.get(key) ?? group
    bySeries.set(key, {
      ...first,
      pushedMs: Math.max(first.pushedMs, group.pushedMs),
      failedMs: Math.max(first.failedMs, group.failedMs),
    })
  }
  return [...bySeries.values()].flatMap(timesOf)
}

function refuse(reason: string): never {
  throw new PromhiveError('BAD_REQUEST', `pushed metrics are invalid or inconsistent with existing metrics: ${reason}`)
}

/**
 * Adds the labels of the group, which win over those in the body. If there is no `instance`, adds an empty one, so that
 * a scrape adds none.
 */
function withGroupLabels(family: PushedFamily, group: GroupLabels): PushedFamily {
  const metrics = family.metrics.map((metric) => {
    const pairs = [...group]
    for (let i = 0; i < metric.labels.length; i += 2) {
      const name = metric.labels[i]!
      if (!group.has(name)) pairs.push([name, metric.labels[i + 1]!])
    }
    // Here, empty values are kept, because they prevent a scrape from adding the label
    if (!pairs.some(([name]) => name === 'instance')) pairs.push(['instance', ''])
    pairs.sort(([a], [b]) => compareText(a, b))
    // `trimmed` removes no labels: it only gives up the array's spare capacity.
    return { labels: trimmed(pairs.flat()), rest: metric.rest }
  })
  return { ...family, metrics }
}

/** The metrics with the times of a group's last successful and last failed push. */
export function timesOf({ labels, pushedMs, failedMs }: Group): PushedFamily[] {
  const gauge = (name: string, help: string, timeMs: number): PushedFamily =>
    withGroupLabels({ name, help, unit: '', type: 'GAUGE', metrics: [gaugeMetric(timeMs / 1000)] }, labels)
  return [
    gauge(pushFailureName, 'Last Unix time when changing this group in the Pushgateway failed.', failedMs),
    gauge(pushTimeName, 'Last Unix time when changing this group in the Pushgateway succeeded.', pushedMs),
  ]
}

/** A metric without labels. Its `rest` is the protobuf message Metric {gauge {value}}, one character for each byte. */
function gaugeMetric(value: number): PushedMetric {
  const gaugeTag = 18
  const valueTag = 9
  const valueBytes = 8
  const gaugeLength = 1 + valueBytes
  const header = [gaugeTag, gaugeLength, valueTag]

  const message = Buffer.alloc(header.length + valueBytes)
  message.set(header)
  message.writeDoubleLE(value, header.length)
  return { labels: [], rest: message.toString('latin1') }
}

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
const reserved: ReadonlySet<string> = new Set([pushTimeName, pushFailureName])

/** The family that has a series, and the key of its group. All its series share this object. */
type SeriesHolder = Readonly<{ group: string; family: PushedFamily }>

export class PushStore {
  readonly #groups = new Map<string, Group>()
  /** The holder of each series, by family name and then by labels. Finds conflicts between groups. */
  readonly #holders = new Map<string, Map<string, SeriesHolder>>()
  /**
   * The problems of malformed families from the persistence file. These are not exposed, so that the others can be
   * scraped.
   */
  readonly #malformed = new WeakMap<TimedFamily, string>()
  readonly #ownType: (name: string) => FamilyType | null
  readonly #isChecked: boolean
  readonly #tenantLabel: () => string
  readonly #memory: PushMemory

  /**
   * @param ownType returns the type of one of the Pushgateway's own metrics, otherwise null.
   * @param isChecked whether pushes are checked for consistency with other metrics.
   * @param tenantLabel returns the label whose values are the tenants; '' if there are none.
   * @param bytesMax the memory for all groups. Restored groups count, but are never refused.
   */
  constructor(
    ownType: (name: string) => FamilyType | null,
    isChecked: boolean,
    tenantLabel = () => '',
    bytesMax = Infinity,
  ) {
    this.#memory = new PushMemory(bytesMax)
    this.#tenantLabel = tenantLabel
    this.#ownType = ownType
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
    const given = new Map(families.filter(({ name }) => !reserved.has(name)).map((family) => [family.name, family]))
    const next = new Map(isReplacing ? [] : [...(before?.families ?? [])].filter(([name]) => !given.has(name)))
    const fits = (all: readonly PushedFamily[]): boolean =>
      this.#memory.fits(key, this.#ownerOf(labels), groupBytes(labels, all))

    try {
      // Check the size first: adding the group's labels to every series takes memory itself
      if (!fits([...familiesIn(next), ...given.values()])) throw this.#memory.refusal()
      const pushed = Array.from(given.values(), (family) => inGroup(family, labels))
      for (const family of pushed) next.set(family.name, { family, timeMs: nowMs })
      for (const family of pushed) {
        const problem = familyProblem(family)
        if (problem !== null) refuse(problem)
        if (!this.#isChecked) continue
        this.#checkConsistency(family, key)
        this.#checkSuffixes(family, key, next)
      }
    } catch (thrown) {
      if (before !== undefined || fits([]))
        this.#set(key, {
          labels,
          families: before?.families ?? new Map(),
          pushedMs: before?.pushedMs ?? 0,
          failedMs: nowMs,
        })
      throw thrown
    }
    return this.#set(key, { labels, families: next, pushedMs: nowMs, failedMs: before?.failedMs ?? 0 })
  }

  /** Deletes a group if it exists. */
  delete(labels: GroupLabels): void {
    const key = groupKey(labels)
    this.#unindex(key)
    this.#groups.delete(key)
    // A size of 0 removes the group from the count, so it needs no owner.
    this.#memory.set(key, '', 0)
  }

  wipe(): void {
    for (const key of this.#groups.keys()) this.#memory.set(key, '', 0)
    this.#groups.clear()
    this.#holders.clear()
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
    const label = this.#tenantLabel()
    const byTenant = new Map<string, { latest: TimedFamily; metrics: PushedMetric[] }>()
    const add = (timed: TimedFamily): void => {
      for (const [tenant, metrics] of Map.groupBy(timed.family.metrics, ({ labels }) => labelValue(labels, label))) {
        const key = labelsKey([timed.family.name, timed.family.type, tenant])
        const known = byTenant.get(key) ?? { latest: timed, metrics: [] }
        if (timed.timeMs >= known.latest.timeMs) known.latest = timed
        appendAll(known.metrics, metrics)
        byTenant.set(key, known)
      }
    }

    for (const group of groups) {
      for (const timed of group.families.values()) if (!this.#malformed.has(timed)) add(timed)
    }
    for (const family of distinctTimes(groups)) add({ family, timeMs: 0 })

    const families = Array.from(byTenant.values(), ({ latest: { family }, metrics }) => ({ ...family, metrics }))
    return Array.from(Map.groupBy(families, ({ name, type }) => `${type} ${name}`).values(), joinTenants).sort(
      (a, b) => compareText(a.name, b.name) || compareText(a.type, b.type),
    )
  }

  /**
   * The owner to whom a group's memory is charged: its tenant, or else its job. See `PushMemory`.
   */
  #ownerOf(labels: GroupLabels): string {
    return labels.get(this.#tenantLabel()) ?? labels.get('job') ?? ''
  }

  #set(key: string, group: Group): Group {
    this.#unindex(key)
    this.#groups.set(key, group)
    this.#memory.set(key, this.#ownerOf(group.labels), groupBytes(group.labels, familiesIn(group.families)))
    for (const { family } of group.families.values()) {
      let known = this.#holders.get(family.name)
      if (known === undefined) this.#holders.set(family.name, (known = new Map<string, SeriesHolder>()))
      const holder = { group: key, family }
      for (const { labels } of family.metrics) known.set(labelsKey(labels), holder)
    }
    return group
  }

  /** Removes a group's series from `#holders`. */
  #unindex(key: string): void {
    for (const { family } of this.#groups.get(key)?.families.values() ?? []) {
      const known = this.#holders.get(family.name)
      if (known === undefined) continue
      for (const { labels } of family.metrics) {
        const series = labelsKey(labels)
        if (known.get(series)?.group === key) known.delete(series)
      }
      if (known.size === 0) this.#holders.delete(family.name)
    }
  }

  /**
   * Throws if a series of a histogram or summary is also a series of another family. Scrapers would drop one of them.
   */
  #checkSuffixes(family: PushedFamily, key: string, groupFamilies: Group['families']): void {
    const { name, type, metrics } = family
    // The names that can collide: x_sum, x_count and x_bucket for a histogram x, and x for a plain metric x_sum
    const related = hasSumAndCount(type) ? suffixedNames(family) : (/^.+(?=_(?:sum|count|bucket)$)/.exec(name) ?? [])
    for (const otherName of related) {
      const others = this.#familiesNamed(otherName, key, groupFamilies).filter((other) =>
        hasSumAndCount(type) ? !hasSumAndCount(other.type) : suffixedNames(other).includes(name),
      )
      if (others.length === 0) continue

      // Compare buckets without `le`: a plain x_bucket corrupts the histogram x even if its bound is a new one
      const isBucket = name === `${otherName}_bucket` || otherName === `${name}_bucket`
      const seriesOf = ({ labels }: PushedMetric): string =>
        labelsKey(isBucket ? withoutLabels(labels, boundLabel) : labels)
      const taken = new Set(others.flatMap((other) => other.metrics.map(seriesOf)))
      const colliding = metrics.find((metric) => taken.has(seriesOf(metric)))
      if (colliding !== undefined)
        refuse(`${describeMetric(family, colliding)} collides with the metric named ${quote(otherName)}`)
    }
  }

  /** The families of this name in all groups after the push, which gives the group `key` the `groupFamilies`. */
  #familiesNamed(name: string, key: string, groupFamilies: Group['families']): PushedFamily[] {
    const holders = new Set(Array.from(this.#holders.get(name)?.values() ?? [], ({ group }) => group)).add(key)
    return [...holders].flatMap(
      (holder) => (holder === key ? groupFamilies : this.#groups.get(holder)?.families)?.get(name)?.family ?? [],
    )
  }

  /** Throws if a family contradicts itself or other groups. */
  #checkConsistency(family: PushedFamily, key: string): void {
    const { name, type, metrics } = family
    if (metrics.some((metric) => valuesOf(metric).timeMs !== 0)) refuse('pushed metrics must not have timestamps')

    const known = this.#holders.get(name)
    const label = this.#tenantLabel()
    // By tenant: a different type with which another group has pushed this name
    const otherTypes = new Map<string, FamilyType>()
    for (const other of new Set(known?.values())) {
      if (other.group === key || other.family.type === type) continue
      for (const { labels } of other.family.metrics) otherTypes.set(labelValue(labels, label), other.family.type)
    }

    const own = this.#ownType(name)
    const seen = new Set<string>()
    for (const metric of metrics) {
      const otherType = otherTypes.get(labelValue(metric.labels, label))
      if (otherType !== undefined) refuse(`${describeMetric(family, metric)} is not a ${otherType}`)
      const series = labelsKey(metric.labels)
      const holder = known?.get(series)?.group
      if (seen.has(series) || (holder !== undefined && holder !== key))
        refuse(`${describeMetric(family, metric)} was collected before with the same name and label values`)
      seen.add(series)
    }
    if (own !== null && own !== type) refuse(`gathered metric family ${name} has type ${type} but should have ${own}`)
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
  const common = (key: 'help' | 'unit'): string => (families.every((one) => one[key] === first[key]) ? first[key] : '')
  const metrics = families.flatMap((one) => one.metrics).sort((a, b) => compareLabels(a.labels, b.labels))
  return { ...first, help: common('help'), unit: common('unit'), metrics }
}

const hasSumAndCount = (type: FamilyType): boolean =>
  type === 'SUMMARY' || type === 'HISTOGRAM' || type === 'GAUGE_HISTOGRAM'

const boundLabel: ReadonlySet<string> = new Set(['le'])

function suffixedNames({ name, type }: PushedFamily): string[] {
  if (!hasSumAndCount(type)) return []
  return [`${name}_sum`, `${name}_count`, ...(type === 'SUMMARY' ? [] : [`${name}_bucket`])]
}

/**
 * The push times of all groups. Groups that differ only by empty labels have the same series, which gets the latest
 * time.
 */
function distinctTimes(groups: readonly Group[]): PushedFamily[] {
  const bySeries = new Map<string, Group>()
  for (const group of groups) {
    const key = labelsKey([...group.labels].filter(([, value]) => value !== '').flat())
    const first = bySeries.get(key) ?? group
    bySeries.set(key, {
      ...first,
      pushedMs: Math.max(first.pushedMs, group.pushedMs),
      failedMs: Math.max(first.failedMs, group.failedMs),
    })
  }
  return [...bySeries.values()].flatMap(timesOf)
}

function refuse(why: string): never {
  throw new PromhiveError('BAD_REQUEST', `pushed metrics are invalid or inconsistent with existing metrics: ${why}`)
}

/**
 * Adds the labels of the group, which win over those in the body. If there is no `instance`, adds an empty one, so that
 * a scrape adds none.
 */
function inGroup(family: PushedFamily, group: GroupLabels): PushedFamily {
  const metrics = family.metrics.map((metric) => {
    const pairs = [...group]
    for (let i = 0; i < metric.labels.length; i += 2)
      if (!group.has(metric.labels[i]!)) pairs.push([metric.labels[i]!, metric.labels[i + 1]!])
    // Here, empty values are kept, because they prevent a scrape from adding the label
    if (!pairs.some(([name]) => name === 'instance')) pairs.push(['instance', ''])
    return { labels: trimmed(pairs.sort(([a], [b]) => compareText(a, b)).flat()), rest: metric.rest }
  })
  return { ...family, metrics }
}

/** The metrics with the times of a group's last successful and last failed push. */
export function timesOf({ labels, pushedMs, failedMs }: Group): PushedFamily[] {
  const gauge = (name: string, help: string, ms: number): PushedFamily =>
    inGroup({ name, help, unit: '', type: 'GAUGE', metrics: [gaugeMetric(ms / 1000)] }, labels)
  return [
    gauge(pushFailureName, 'Last Unix time when changing this group in the Pushgateway failed.', failedMs),
    gauge(pushTimeName, 'Last Unix time when changing this group in the Pushgateway succeeded.', pushedMs),
  ]
}

/** A metric without labels. Its `rest` is the protobuf message Metric {gauge {value}}, one character for each byte. */
function gaugeMetric(value: number): PushedMetric {
  const rest = Buffer.alloc(11)
  // The tag of `gauge`, its length, and the tag of `value`
  rest.set([18, 9, 9])
  rest.writeDoubleLE(value, 3)
  return { labels: [], rest: rest.toString('latin1') }
}

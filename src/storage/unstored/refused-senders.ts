// While the disk is full, senders of remote write and OTLP are refused, and keep their samples. To a rule, their series
// seem to have ended. This file finds those series, so that a query can leave them out and count as incomplete.
//
// The storage does not record where a series came from. But all series of scrapes and rules continue in memory, or end
// there with a staleness marker. So a series that was live when the fault began, and is not in memory, is a sender's.
import type { UnstoredSeries } from '../../../protocols/bus/unstored-samples.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { labelPairs, labelsKey, labelValue, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { Scope } from '../../core/model/scope.ts'
import type { Queryable, Read } from '../query/queryable.ts'
import { selectorsOfLeaf } from '../query/unsynced-queryable.ts'
import type { LeavesRequest } from '../shards/shared/query-protocol.ts'

type Leaf = LeavesRequest['leaves'][number]

export type RefusedSendersDependencies = Readonly<{
  nowMs: () => number
  lookbackMs: number
  /** How many of the nodes cannot store samples. */
  failingNodes: () => 'none' | 'some' | 'all'
  /** When a fault that is noticed now has begun. It may be older than this process. */
  faultStartMs: () => number
  /** Whether senders have written since this time, or shortly before. */
  hasSendersSince: (timeMs: number) => boolean
}>

type Fault = {
  readonly startMs: number
  endMs: number
  /**
   * The last time at which no node could store samples, or else `startMs`. A series with a newer sample may be one that
   * a healthy node scrapes, which is not in memory either.
   */
  refusedUntilMs: number
  /** The stored series that were also seen in memory, by `labelsKey`. */
  readonly ownSeries: Set<string>
}

/**
 * The series of a leaf. Those that are `waiting` have no sample since the refusals, but are not overdue yet. `stalled`
 * are those `current` ones that have no recent sample, perhaps because their sender has moved to a full node.
 */
type LeafSeries = Readonly<{ current: Labels[]; stalled: Labels[]; waiting: Labels[]; overdue: Labels[] }>

/** After a fault, senders get this share of its length to deliver their backlog, within these bounds. */
const backlogShareOfFault = 1 / 4
const backlogMsMin = 3 * minuteMs
const backlogMsMax = hourMs
/** A range usually spans at least four samples, so a series is overdue once it has none in this share of it. */
const overdueShareOfWindow = 1 / 4

export class RefusedSenders {
  readonly #deps: RefusedSendersDependencies
  /** Null once the senders have had the time to deliver their backlog. */
  #fault: Fault | null = null

  constructor(deps: RefusedSendersDependencies) {
    this.#deps = deps
  }

  /** Whether senders may have samples that were refused. */
  mayHaveBacklog(): boolean {
    const { faultStartMs, hasSendersSince } = this.#deps
    const nowMs = this.#deps.nowMs()
    const failingNodes = this.#deps.failingNodes()
    if (failingNodes !== 'none') {
      const startMs = this.#fault?.startMs ?? faultStartMs()
      this.#fault ??= { startMs, endMs: nowMs, refusedUntilMs: startMs, ownSeries: new Set() }
      this.#fault.endMs = nowMs
      if (failingNodes === 'all') this.#fault.refusedUntilMs = nowMs
    } else if (this.#fault !== null && nowMs > backlogDueMs(this.#fault)) this.#fault = null

    return this.#fault !== null && hasSendersSince(this.#fault.startMs)
  }

  /**
   * For each leaf, the matchers that leave out the series whose senders are behind. An instance leaves all leaves at
   * once. Otherwise `a unless b` would have a result while only `b` is overdue, because its range is shorter.
   * Notes in `read` which instances have all their series.
   * @param inMemory the series that memory has for a leaf.
   */
  async exclusionsFor(
    leaves: readonly Leaf[],
    inMemory: (leafIndex: number) => readonly UnstoredSeries[],
    storage: Pick<Queryable, 'latest' | 'series'>,
    read: Read,
  ): Promise<Matcher[][]> {
    const byLeaf = await Promise.all(leaves.map((leaf, i) => this.#classify(leaf, inMemory(i), storage, read)))
    const behind = new Set(byLeaf.flatMap(({ overdue }) => overdue.map(instanceOf)))
    const isBehind = (labels: Labels): boolean => behind.has(instanceOf(labels))

    // This also covers series that only an offset or a long range reaches. An agent's `localhost:9100` may be the
    // name of a scraped target too, and must then be left out by another label
    const withCurrentSeries = new Set(byLeaf.flatMap(({ current }) => current.map(instanceOf)))
    const instances = behind.difference(withCurrentSeries).difference(new Set(['']))
    const ofInstances = instances.size === 0 ? [] : [noneOf('instance', instances)]

    const exclusions = byLeaf.map(({ current, waiting, overdue }) => {
      const unwanted = [...overdue, ...waiting.filter(isBehind)]
      const wanted = [...current, ...waiting.filter((labels) => !isBehind(labels))]
      return unwanted.length === 0 ? ofInstances : [...ofInstances, matcherAgainst(unwanted, wanted)]
    })

    const doubtful = await Promise.all(
      leaves.map((leaf, i) => this.#doubtfulSeries(leaf, byLeaf[i]!, exclusions[i]!, storage, read)),
    )
    read.noteInstances(withCurrentSeries, doubtful.flat().map(instanceOf))
    return exclusions
  }

  /** The series of a leaf that may lack samples, or that its exclusions leave out. */
  async #doubtfulSeries(
    leaf: Leaf,
    { current, stalled, waiting, overdue }: LeafSeries,
    exclusions: readonly Matcher[],
    storage: Pick<Queryable, 'series'>,
    read: Read,
  ): Promise<Labels[]> {
    const { startMs, endMs } = leaf
    if (this.#fault !== null && endMs < this.#fault.startMs) return []

    // A long range also reaches series whose last sample is from long before the fault. They may be a sender's too
    const stored = await storage.series({ matchers: selectorsOfLeaf(leaf), startMs, endMs, limit: 0 }, read)
    const currentKeys = new Set(current.map((labels) => labelsKey(labels)))
    const unknown = stored.filter((labels) => !currentKeys.has(labelsKey(labels)))
    const kept = new Scope(exclusions)
    return [...stalled, ...waiting, ...overdue, ...unknown, ...current.filter((labels) => !kept.includes(labels))]
  }

  async #classify(
    leaf: Leaf,
    inMemory: readonly UnstoredSeries[],
    storage: Pick<Queryable, 'latest'>,
    read: Read,
  ): Promise<LeafSeries> {
    const { lookbackMs } = this.#deps
    const fault = this.#fault
    const series: LeafSeries = { current: inMemory.map(({ labels }) => labels), stalled: [], waiting: [], overdue: [] }
    if (fault === null || leaf.endMs < fault.startMs) return series

    const range = { startMs: fault.startMs - lookbackMs, endMs: leaf.endMs }
    const stored = await storage.latest({ matchers: selectorsOfLeaf(leaf), ...range, limit: 0 }, read)
    const windowMs = Math.min(leaf.endMs - leaf.startMs, lookbackMs)
    const overdueBeforeMs = leaf.endMs - windowMs * overdueShareOfWindow

    const keysInMemory = new Set(series.current.map((labels) => labelsKey(labels)))
    for (const { labels: allLabels, times } of stored) {
      for (const [i, labels] of allLabels.entries()) {
        const key = labelsKey(labels)
        if (keysInMemory.has(key)) fault.ownSeries.add(key)
        else if (times[i]! >= fault.refusedUntilMs) {
          series.current.push(labels)
          if (times[i]! < overdueBeforeMs) series.stalled.push(labels)
        } else if (times[i]! >= overdueBeforeMs) series[fault.ownSeries.has(key) ? 'current' : 'waiting'].push(labels)
        else if (!fault.ownSeries.has(key)) series.overdue.push(labels)
      }
    }
    return series
  }
}

const instanceOf = (labels: Labels): string => labelValue(labels, 'instance')

function backlogDueMs({ startMs, endMs }: Fault): number {
  return endMs + Math.min(Math.max(backlogMsMin, (endMs - startMs) * backlogShareOfFault), backlogMsMax)
}

/** Rejects all `unwanted` series by the values of one label: the one that rejects the fewest `wanted` series too. */
function matcherAgainst(unwanted: readonly Labels[], wanted: readonly Labels[]): Matcher {
  const examples = [unwanted[0]!, ...wanted.slice(0, 1)]
  const names = new Set([
    'job',
    'instance',
    ...examples.flatMap((labels) => [...labelPairs(labels)].map(([name]) => name)),
  ])
  const choices = [...names].map((name) => {
    const values = new Set(unwanted.map((labels) => labelValue(labels, name)))
    return { name, values, lost: wanted.filter((labels) => values.has(labelValue(labels, name))).length }
  })
  const { name, values } = choices.sort((a, b) => a.lost - b.lost || a.values.size - b.values.size)[0]!
  return noneOf(name, values)
}

function noneOf(name: string, values: ReadonlySet<string>): Matcher {
  const literals = [...values].map((value) => value.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  return { name, kind: '!~', value: literals.join('|') }
}

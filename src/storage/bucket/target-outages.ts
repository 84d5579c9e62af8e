// Finds the times in which one server of an HA pair (a replica) did not scrape a target, from the target's `up`.
// A single series cannot show them: where it has no samples, the replica may have been down, or may have seen the
// series begin later than its partner did.
//
// Replicas have numbers in the order of preference; 0 is this server. The integer part identifies the server that
// uploaded a block. A fraction is added for series with replica labels of their own. Servers that are replicas of each
// other form a group. A piece is a series' chunks in one block.
import { largest, smallest } from '../../core/base/extremes.ts'
import { labelPairs, labelsKey, labelValue, type Labels } from '../../core/model/labels.ts'
import { equals } from '../../core/model/matcher.ts'
import { SampleColumns } from '../../core/model/samples.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import { staleHigh, staleLow } from '../../core/model/staleness.ts'
import { Points } from './points.ts'
import type { HistorySelector, Reading } from './query-access.ts'
import { chooseRuns, isGapless, type Outage } from './replicas.ts'
import type { LocalSeries, SelectedPart, Selection } from './selection.ts'
import { SeriesSamples, type ReplicaOrder, type SampleUse } from './series-samples.ts'
import type { Source } from './sources.ts'
import type { Piece } from './piece.ts'

/** The labels of a target's `up`, and what `OutageFinder.find` has returned for it. */
type Target = Readonly<{ labels: Labels; replicas: ReadonlyMap<number, readonly Outage[]> }>
export type OutageDependencies = Readonly<{
  reading: Reading
  /** The servers from whose blocks the selection was made. */
  sources: readonly Source[]
  /** Null if the selection has only series of other servers. */
  local: ((selector: HistorySelector) => Promise<LocalSeries>) | null
  /** Gets the memory that the list of series needs, and may throw to end the query. */
  expect: (bytes: number) => void
  /** Lets other work of the thread run. */
  pause: () => Promise<void>
}>

/** The replica number of this server. */
const ownReplica = 0
const targetLabelNames = ['job', 'instance']
/** With more values of a label, it is cheaper to read all targets than to match them. */
const valuesMax = 500

/** Reads `up` of the targets whose series a selection has. Null if it has no raw samples of replicas. */
export async function replicaOrder(
  selection: Selection,
  selector: HistorySelector,
  deps: OutageDependencies,
): Promise<ReplicaOrder | null> {
  const groups = Map.groupBy(selection.parts, ({ source }) => labelsKey(source.group))
  const isPair = (parts: readonly SelectedPart[]): boolean =>
    selection.hasReplicaSeries || parts.some(({ source }) => source.kind === 'partner' || source !== parts[0]!.source)
  const rawParts = [...groups.values()]
    .filter(isPair)
    .flat()
    .filter(({ block }) => block.resolutionMs === 0)
  if (rawParts.length === 0 || selection.length === 0) return null

  const groupByReplica = new Map(
    groups.entries().flatMap(([group, parts]) => parts.map(({ replica }) => [replica, group] as const)),
  )
  const targetKey = (labels: Labels, { replica }: Piece): string =>
    JSON.stringify([
      groupByReplica.get(Math.floor(replica)),
      ...targetLabelNames.map((name) => labelValue(labels, name)),
    ])

  // Read `up`, and find the outages of each target
  const selectorOfUp = upSelector(selection, selector, rawParts)
  const [upSelection, local] = await Promise.all([
    deps.reading.select(selectorOfUp, deps.sources, deps.expect),
    deps.local?.(selectorOfUp),
  ])
  const targets = new Map<string, Target[]>()
  const finder = new OutageFinder(selectorOfUp)
  const read: SeriesSamples['read'] = (labels, pieces, localSamples) => {
    if (pieces.length === 0) return
    const key = targetKey(labels, pieces[0]!)
    if (!targets.has(key)) targets.set(key, [])
    targets.get(key)!.push({ labels, replicas: finder.find(labels, pieces, localSamples) })
  }
  // `batch.read` is called only so that it runs `read` above, which fills `targets` and returns no samples
  const unused = new SampleColumns()
  for await (const batch of upSelection.batches({ read }, local)) {
    for (let i = 0; i < batch.length; i++) batch.read(i, unused)
    await deps.pause()
  }

  // Without `up`, all that is known is which replicas have blocks at the end of the range
  const partsAtEnd = Map.groupBy(
    rawParts.filter(({ endMs }) => endMs >= selector.endMs),
    ({ replica }) => groupByReplica.get(replica),
  )
  return (labels, piece) => {
    const target = closestTarget(targets.get(targetKey(labels, piece)) ?? [], labels)
    if (target !== undefined) return target.replicas

    const groupParts = partsAtEnd.get(groupByReplica.get(piece.replica))
    const unknownOutages = null
    return new Map(groupParts?.map(({ replica }) => [replica, unknownOutages]))
  }
}

/** Selects the raw samples of `up` for the targets of the selection's series, over the time of these parts. */
function upSelector(
  selection: Selection,
  selector: HistorySelector,
  parts: readonly SelectedPart[],
): HistorySelector & SampleUse {
  const seriesLabels = selection.labels()
  const targetMatchers = targetLabelNames.flatMap((name) => {
    const values = [...new Set(seriesLabels.map((labels) => labelValue(labels, name)))]
    return values.length > valuesMax ? [] : [matcherOfValues(name, values)]
  })
  // A selector may choose replicas by their external labels
  const sourceMatchers = selector.matchers.filter(({ name }) =>
    parts.some(({ source }) => source.removed.has(name) || labelValue(source.labels, name) !== ''),
  )
  return {
    matchers: [equals('__name__', 'up'), ...targetMatchers, ...sourceMatchers],
    startMs: smallest(parts.map(({ startMs }) => startMs)),
    endMs: largest(parts.map(({ endMs }) => endMs)),
    resolutionMaxMs: 0,
    resolutionLimitMs: 0,
    readsAround: false,
    lookedAt: null,
    aggregate: 'average',
    isCounter: false,
  }
}

/** The target with the most labels in common. Several may share job and instance, as the paths of a kubelet do. */
function closestTarget(targets: readonly Target[], labels: Labels): Target | undefined {
  if (targets.length < 2) return targets[0]
  const shared = targets.map(
    (target) => [...labelPairs(target.labels)].filter(([name, value]) => labelValue(labels, name) === value).length,
  )
  return targets[shared.indexOf(largest(shared))]
}

class OutageFinder {
  readonly #use: SampleUse
  readonly #samples: SeriesSamples
  /** `up` of the replicas so far, merged. */
  #merged = new Points()
  #spare = new Points()
  readonly #other = new Points()

  constructor(use: SampleUse) {
    this.#use = use
    this.#samples = new SeriesSamples(use)
  }

  /** For each replica with this `up`: the times at which it scraped the target while no preferred replica did. */
  find(labels: Labels, pieces: readonly Piece[], local: SampleColumns | null): Map<number, Outage[]> {
    const replicas = new Set([...(local === null ? [] : [ownReplica]), ...pieces.map(({ replica }) => replica)])
    const outagesByReplica = new Map<number, Outage[]>()
    for (const replica of replicas) {
      const isFirst = outagesByReplica.size === 0
      outagesByReplica.set(replica, [])
      if (!isFirst && isGapless(this.#merged, this.#use)) continue
      const { columns } = isFirst ? this.#merged : this.#other
      const replicaPieces = pieces.filter((piece) => piece.replica === replica)
      this.#samples.read(labels, replicaPieces, replica === ownReplica ? local : null, columns)
      // Turn `up` 0 into a staleness marker, because a failed scrape ends the target's other series
      for (let i = 0; i < columns.length; i++) if (columns.values[i] === 0) columns.bits.set(markerBits, i * 2)
      if (!isFirst) outagesByReplica.set(replica, this.#merge())
    }
    return outagesByReplica
  }

  /** Fills the gaps of `#merged` from `#other`, and returns the filled times. */
  #merge(): Outage[] {
    const filled = this.#spare
    filled.clear()
    // The index ranges of `filled` that come from `#other`
    const filledSpans: (readonly [from: number, to: number])[] = []
    const unknownOutages = null
    for (const { replica, from, to } of chooseRuns(this.#merged, this.#other, this.#use, unknownOutages)) {
      if (replica === this.#other) filledSpans.push([filled.columns.length, filled.columns.length + to - from])
      filled.append(replica, from, to)
    }
    this.#spare = this.#merged
    this.#merged = filled

    const times = filled.columns.times.subarray(0, filled.columns.length)
    return filledSpans.map(([from, to]) => ({
      afterMs: times[from - 1] ?? -Infinity,
      fromMs: times[from]!,
      toMs: times[to - 1]!,
      untilMs: times[to] ?? Infinity,
    }))
  }
}

/** The two 32-bit words of a staleness marker. */
const markerBits = [staleLow, staleHigh]

// Lets the queries of rules see the samples that are only in memory (unstored-samples.ts), on this node and on others.
//
// After a fault of the disk, they are merged with the stored ones. After the clock was set back, they replace them,
// because the storage would replay what happened before:
//
//   stored    ● ● ● ● ● ● ● ● ● ● ● ● ● ● ●│○ ○ ○ ○        ● before the clock was set back
//   in memory         │○ ○ ○ ○ ○ ○ ○ ○ ○ ○ │○ ○ ○ ○        ○ after
//                     └─── repeated time ──┘
//
// A range that begins before the repeated time and ends in it cannot be read. Joining both parts would put all that a
// counter has gained in between into one step, and the new part alone would lack what the rule looks for. For the
// same reason, a rate across the end of the repeated time is read only from memory (seams.ts).
import type { Period } from '../../../protocols/bus/rule-records.ts'
import type { Selected, Selection, UnstoredResponse } from '../../../protocols/bus/unstored-samples.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { refusedSendersLack } from '../../core/model/senders/refusal.ts'
import type { Queryable } from '../query/queryable.ts'
import { readsRange } from '../query/shards-queryable.ts'
import { selectorsOfLeaf } from '../query/unsynced-queryable.ts'
import type { LeavesRequest, RemoteColumns } from '../shards/shared/query-protocol.ts'
import type { RefusedSenders } from './refused-senders.ts'
import { distortingSeams, hasRecentSeam } from './seams.ts'
import type { RepeatedTime, UnstoredSamples } from './unstored-samples.ts'

type Leaf = LeavesRequest['leaves'][number]
/** Resolves with null if the node has samples that cannot be read. */
export type SelectOnNode = (selections: readonly Selection[]) => Promise<UnstoredResponse | null>

export type UnstoredSources = Readonly<{
  own: Pick<UnstoredSamples, 'isInUse' | 'repeated' | 'select' | 'noteLack'>
  /** The other nodes of a hive that may have samples in memory. */
  others: () => readonly SelectOnNode[]
  /** The time within which every target is scraped, and every recording rule evaluated. */
  roundMs: () => number
  /** Whether series also arrive by remote write or OTLP. Memory does not have those. */
  hasSenders: () => boolean
  refusedSenders: RefusedSenders
  /** All times that were repeated, also before this process began. */
  allRepeated: () => readonly Period[]
  nowMs: () => number
}>

type Timeline = Readonly<{
  repeated: RepeatedTime | null
  allRepeated: readonly Period[]
  /** After the clock was set back, memory has all scraped and recorded series from this time on. */
  memorySinceMs: number
  hasSenders: boolean
  roundMs: number
}>

/** Workers apply `localFromMs` only to leaves that bring series. They ignore one without samples. */
const noSeries: RemoteColumns = {
  labels: [],
  times: new Float64Array(0),
  values: new Float64Array(0),
  histograms: null,
}

export function withUnstored(inner: Queryable, sources: UnstoredSources): Queryable {
  const { own, refusedSenders } = sources
  const { isInUse } = own
  const others = sources.others()
  const mayHaveBacklog = refusedSenders.mayHaveBacklog()
  const allRepeated = sources.allRepeated()
  const hasSeam = allRepeated.length > 0 && hasRecentSeam(allRepeated, sources.roundMs(), sources.nowMs())
  if (!isInUse && others.length === 0 && !mayHaveBacklog && !hasSeam) return inner

  return {
    ...inner,
    // The fast path would read only the storage
    direct: () => null,
    async leaves(stage, query, read) {
      const selections = stage.leaves.flatMap(({ startMs, endMs, ...leaf }, leafIndex) =>
        selectorsOfLeaf(leaf).map((matchers) => ({ leafIndex, selection: { matchers, startMs, endMs } })),
      )
      const request = selections.map(({ selection }) => selection)
      const responses = await Promise.all([own.select(request), ...others.map((select) => select(request))])
      const selectedFor = (leafIndex: number): Selected[] =>
        responses.flatMap(
          (response) => response?.selected.filter((_, i) => selections[i]!.leafIndex === leafIndex) ?? [],
        )

      const timeline: Timeline = {
        repeated: own.repeated,
        allRepeated,
        memorySinceMs: own.repeated === null ? Infinity : largest(responses.map((one) => one?.sinceMs ?? Infinity)),
        hasSenders: sources.hasSenders(),
        roundMs: sources.roundMs(),
      }
      const plans = stage.leaves.map((leaf, i) => {
        const selected = selectedFor(i)
        const reading = readingOf(leaf, timeline)
        const lack = whyIncomplete(responses, selected)
        const isShortOfSamples = reading === 'partial' || reading === 'unreadable'
        const lacksNewSamples = own.repeated !== null && (timeline.hasSenders || timeline.memorySinceMs === Infinity)
        if (lack !== null || (isShortOfSamples && lacksNewSamples)) own.noteLack()
        if (lack !== null) read.note({ lacks: [lack] })
        if (reading === 'unreadable') throw new PromhiveError('UNAVAILABLE', whyRepeated(leaf, timeline))
        if (reading === 'partial') read.note({ lacks: [whyRepeated(leaf, timeline)] })
        return {
          remote: [noSeries, ...selected.flatMap(({ series }) => series), ...(stage.remote?.[i] ?? [])],
          localFromMs: reading === 'merged' ? leaf.startMs : leaf.endMs + 1,
        }
      })

      // A series that is missing as a whole begins no alert, whereas its outdated samples could
      const inMemory = (i: number) => selectedFor(i).flatMap(({ series }) => series)
      const exclusions = mayHaveBacklog ? await refusedSenders.exclusionsFor(stage.leaves, inMemory, inner, read) : []
      if (exclusions.some((matchers) => matchers.length > 0)) {
        own.noteLack()
        read.note({ lacks: [refusedSendersLack] })
      }
      const leaves = stage.leaves.map((leaf, i) => ({
        ...leaf,
        matchers: [...leaf.matchers, ...(exclusions[i] ?? [])],
      }))

      const remote = plans.map((plan) => plan.remote)
      const localFromMs = plans.map((plan) => plan.localFromMs)
      return inner.leaves({ ...stage, leaves, remote, localFromMs }, query, read)
    },
  }
}

/**
 * Where a leaf gets its samples:
 * - `merged`: from the storage and from memory.
 * - `memory`: only from memory.
 * - `partial`: only from memory, which may lack whole series.
 * - `unreadable`: nowhere, because a function over a part of its range would give a wrong value.
 */
function readingOf(leaf: Leaf, timeline: Timeline): 'merged' | 'memory' | 'partial' | 'unreadable' {
  const { repeated, allRepeated, memorySinceMs, hasSenders, roundMs } = timeline
  const isDistorted = distortingSeams(leaf, allRepeated, roundMs).length > 0
  const overlaps = repeated !== null && leaf.endMs >= repeated.startMs && leaf.startMs <= repeated.endMs
  if (!overlaps && !isDistorted) return 'merged'

  const isInMemory = leaf.startMs >= memorySinceMs || (!readsRange(leaf) && leaf.endMs >= memorySinceMs + roundMs)
  if (isInMemory && !hasSenders) return 'memory'
  // After the repeated time, the storage has the newest samples again
  if (!isDistorted && leaf.endMs > repeated!.endMs) return 'merged'
  return isInMemory || !readsRange(leaf) ? 'partial' : 'unreadable'
}

function whyIncomplete(responses: readonly (UnstoredResponse | null)[], selected: readonly Selected[]): string | null {
  if (responses.includes(null)) return 'new samples cannot be stored, and some cannot be read from memory either'
  const [name] = selected.flatMap(({ dropped }) => dropped)
  return name === undefined ? null : `new samples cannot be stored, and memory has no room for those of ${name}`
}

function whyRepeated(leaf: Leaf, { repeated, allRepeated, roundMs }: Timeline): string {
  const seamMs = distortingSeams(leaf, allRepeated, roundMs).at(-1)
  if (seamMs !== undefined)
    return `the clock was set back, so a range that includes ${new Date(seamMs).toISOString()} would give a wrong rate`

  const end = new Date(repeated!.endMs).toISOString()
  return `the clock was set back, and until ${end} only the newest scrapes can be read`
}

// Tells "what changed" which metrics are counters and which are gauges, from the metadata of targets and of remote
// write senders. The list is compact, because it is sent to the shards with each selector.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import { metricTypeLabel, type MetricType } from '../../core/model/metadata.ts'

export type DeclaredKind = 'counter' | 'gauge'
/** `job` is null for a sender, which declares a type for the series of all its jobs. */
export type Declaration = Readonly<{ job: string | null; metric: string; type: MetricType }>

/** Plain data. Entries have a job only if jobs disagree. An entry without one applies to all other jobs. */
export type DeclaredTypes = readonly (readonly [metric: string, kind: DeclaredKind, job?: string])[]

/** The encoded size of an entry besides its texts. */
const entryCharacters = 12

/**
 * The kind of the series that have exactly the metric's name; null if the type does not say. For a summary, these are
 * its quantiles, which are gauges. The parts of a histogram need no entry, because their suffixes identify them.
 */
function kindOf(type: string): DeclaredKind | null {
  if (type === 'counter') return 'counter'
  return type === 'gauge' || type === 'info' || type === 'stateset' || type === 'summary' ? 'gauge' : null
}

/** Builds the list. If it exceeds `charactersMax`, entries are dropped, first those whose name suggests their kind. */
export function declaredTypesOf(declarations: readonly Declaration[], charactersMax: number): DeclaredTypes {
  const entries: DeclaredTypes[number][] = []
  for (const [metric, all] of Map.groupBy(declarations, (one) => one.metric)) {
    const common = commonKind(all)
    if (common !== null) {
      entries.push([metric, common])
      continue
    }
    for (const [job, ofJob] of Map.groupBy(all, (one) => one.job)) {
      const kind = commonKind(ofJob)
      if (kind !== null) entries.push(job === null ? [metric, kind] : [metric, kind, job])
    }
  }

  // Whether the name's suffix suggests the declared kind. Such entries are sorted to the end, which is cut off.
  const fitsName = ([metric, kind]: DeclaredTypes[number]): boolean =>
    /_(total|count|sum)$/.test(metric) === (kind === 'counter')
  entries.sort((a, b) => Number(fitsName(a)) - Number(fitsName(b)))
  let characters = 0
  for (const [i, [metric, , job = '']] of entries.entries()) {
    characters += metric.length + job.length + entryCharacters
    if (characters > charactersMax) return entries.slice(0, i)
  }
  return entries
}

/** The kind that all declarations agree on; null if they disagree or do not say. */
function commonKind(declarations: readonly Declaration[]): DeclaredKind | null {
  const kind = kindOf(declarations[0]!.type)
  return declarations.every(({ type }) => kindOf(type) === kind) ? kind : null
}

/** Returns a function that gives the declared kind of a series, or null if it has none. */
export function kindLookup(types: DeclaredTypes): (labels: Labels) => DeclaredKind | null {
  const byMetric = Map.groupBy(types, ([metric]) => metric)
  return (labels) => {
    const name = metricName(labels)
    // Other values of the type label say nothing: a summary's `_sum` and `_count` have the same one as its quantiles
    const labelled = labelValue(labels, metricTypeLabel)
    if (labelled === 'counter' || labelled === 'gauge') return labelled

    const entries = byMetric.get(name) ?? []
    const ofJob = entries.find(([, , job]) => job === labelValue(labels, 'job'))
    return (ofJob ?? entries.find(([, , job]) => job === undefined))?.[1] ?? null
  }
}

// Tells "what changed" which metrics are counters and which are gauges, from the metadata of targets and of remote
// write senders. The list is compact, because it is sent to the shards with each selector.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import { metricTypeLabel, type MetricType } from '../../core/model/metadata.ts'

export type DeclaredKind = 'counter' | 'gauge'
/** `job` is null for a remote write sender, which declares a type for the series of all its jobs. */
export type Declaration = Readonly<{ job: string | null; metric: string; type: MetricType }>

/** An entry has a job only if jobs disagree about the metric. An entry without a job applies to all other jobs. */
type Entry = readonly [metric: string, kind: DeclaredKind, job?: string]
export type DeclaredTypes = readonly Entry[]

/** The encoded size of an entry besides its texts. */
const entryCharacters = 12
const gaugeTypes: ReadonlySet<string> = new Set(['gauge', 'info', 'stateset', 'summary'])

/**
 * The kind of the series that have exactly the metric's name; null if the type does not say. For a summary, these are
 * its quantiles, which are gauges. The parts of a histogram need no entry, because their suffixes identify them.
 */
function kindOf(type: string): DeclaredKind | null {
  if (type === 'counter') return 'counter'
  return gaugeTypes.has(type) ? 'gauge' : null
}

/** Builds the list. If it exceeds `charactersMax`, entries are dropped, first those whose name suggests their kind. */
export function declaredTypesOf(declarations: readonly Declaration[], charactersMax: number): DeclaredTypes {
  const entries: Entry[] = []
  for (const [metric, metricDeclarations] of Map.groupBy(declarations, ({ metric }) => metric)) {
    const kindInAllJobs = commonKind(metricDeclarations)
    if (kindInAllJobs !== null) {
      entries.push([metric, kindInAllJobs])
      continue
    }
    for (const [job, jobDeclarations] of Map.groupBy(metricDeclarations, ({ job }) => job)) {
      const kind = commonKind(jobDeclarations)
      if (kind !== null) entries.push(job === null ? [metric, kind] : [metric, kind, job])
    }
  }

  const byImportance = [...entries.filter((entry) => !nameSuggestsKind(entry)), ...entries.filter(nameSuggestsKind)]
  let characters = 0
  for (const [i, entry] of byImportance.entries()) {
    const [metric, , job = ''] = entry
    characters += metric.length + job.length + entryCharacters
    if (characters > charactersMax) return byImportance.slice(0, i)
  }
  return byImportance
}

function nameSuggestsKind([metric, kind]: Entry): boolean {
  const hasCounterSuffix = /_(total|count|sum)$/.test(metric)
  return kind === 'counter' ? hasCounterSuffix : !hasCounterSuffix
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
    const labelledType = labelValue(labels, metricTypeLabel)
    if (labelledType === 'counter' || labelledType === 'gauge') return labelledType

    const entries = byMetric.get(name) ?? []
    const jobEntry = entries.find(([, , job]) => job === labelValue(labels, 'job'))
    const entry = jobEntry ?? entries.find(([, , job]) => job === undefined)
    if (entry === undefined) return null
    const [, kind] = entry
    return kind
  }
}

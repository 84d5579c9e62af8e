// When a new version is deployed, one series of a metric such as `shop_build_info` ends, and another one begins. This
// file lets "what changed" report such a pair as one change.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import { byScore, type Change } from './ranking.ts'

/** A deployment is a frequent cause of trouble, so it gets the score of a value that has doubled (score.ts). */
const scoreOfNewVersion = 10
const versionLabel = /version|revision|commit/
/** A series can replace only one that has the same values for these labels. */
const identityLabels = ['__name__', 'job', 'instance', 'namespace', 'pod']

/** Merges each such pair of changes into one. Both the argument and the result have the highest score first. */
export function withReplacements(changes: readonly Change[]): Change[] {
  const candidates = changes.filter(mayBeInfoSeriesChange)
  const byIdentity = Map.groupBy(candidates, ({ labels }) =>
    JSON.stringify(identityLabels.map((name) => labelValue(labels, name))),
  )

  const result = new Set(changes)
  for (const sameIdentity of byIdentity.values()) {
    const ended = sameIdentity.find(({ presence }) => presence === 'ended')
    const began = sameIdentity.find(({ presence }) => presence === 'began')
    // With more series, it is unknown which has replaced which
    if (sameIdentity.length > 2 || ended === undefined || began === undefined) continue

    const replaced = differingValues(ended.labels, began.labels)
    const isNewVersion = replaced.some(([name]) => versionLabel.test(name))
    if (!isNewVersion && !metricName(began.labels).endsWith('_info')) continue
    result.delete(ended)
    result.delete(began)
    result.add({ ...began, replaced, score: isNewVersion ? scoreOfNewVersion : began.score })
  }
  return [...result].sort(byScore)
}

/** Whether a series has begun or ended, and has the value 1, as info metrics do. */
function mayBeInfoSeriesChange({ presence, quantity, before, during }: Change): boolean {
  if (presence === 'continued' || quantity !== 'value') return false
  // The average value before the compared range is null for a series that began within it
  const average = before ?? during
  return average === 1
}

/** The earlier values of the labels that differ. A label that was absent has the value '', as in PromQL. */
function differingValues(earlier: Labels, later: Labels): [name: string, value: string][] {
  // A label set alternates between names and values
  const names = new Set([...earlier, ...later].filter((_, i) => i % 2 === 0))
  return [...names]
    .filter((name) => labelValue(earlier, name) !== labelValue(later, name))
    .map((name) => [name, labelValue(earlier, name)])
}

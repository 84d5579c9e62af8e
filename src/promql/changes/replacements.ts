// Joins a series that has ended with the one that has replaced it, as a new version replaces `shop_build_info`.
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import { byScore, type Change } from './ranking.ts'

/** A deployment is a frequent cause of trouble, so it ranks like a value that has doubled. */
const scoreOfNewVersion = 10
const versionLabel = /version|revision|commit/
const identityLabels = ['__name__', 'job', 'instance', 'namespace', 'pod']

/** Merges each such pair of changes into one. Both the argument and the result have the highest score first. */
export function withReplacements(changes: readonly Change[]): Change[] {
  // Only series with the value 1, as info metrics have. `before` is null for a series that began within the range.
  const candidates = changes.filter(
    ({ presence, quantity, before, during }) =>
      presence !== 'continued' && quantity === 'value' && (before ?? during) === 1,
  )
  const byIdentity = Map.groupBy(candidates, ({ labels }) =>
    JSON.stringify(identityLabels.map((name) => labelValue(labels, name))),
  )

  const result = new Set(changes)
  for (const all of byIdentity.values()) {
    const ended = all.find(({ presence }) => presence === 'ended')
    const began = all.find(({ presence }) => presence === 'began')
    // With more series, it is unknown which has replaced which
    if (all.length > 2 || ended === undefined || began === undefined) continue

    const replaced = differingValues(ended.labels, began.labels)
    const isNewVersion = replaced.some(([name]) => versionLabel.test(name))
    if (!isNewVersion && !metricName(began.labels).endsWith('_info')) continue
    result.delete(ended)
    result.delete(began)
    result.add({ ...began, replaced, score: isNewVersion ? scoreOfNewVersion : began.score })
  }
  return [...result].sort(byScore)
}

/** The earlier values of the labels that differ. A label that was absent has the value '', as in PromQL. */
function differingValues(earlier: Labels, later: Labels): [name: string, value: string][] {
  const names = new Set([...earlier, ...later].filter((_, i) => i % 2 === 0))
  return [...names]
    .filter((name) => labelValue(earlier, name) !== labelValue(later, name))
    .map((name) => [name, labelValue(earlier, name)])
}

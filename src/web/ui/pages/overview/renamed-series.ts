// Continues the sparklines of renamed targets with the series of their former names.
import type { WireSeries } from '../../../../../protocols/http/prometheus-responses.ts'
import { nameKey, renameDelayMs, type TargetRename } from '../../../../../protocols/http/targets/changed-targets.ts'
import type { LabelSet } from '../../text.ts'

/** The values of `instance` that these targets have or had. */
export function allInstancesOf(targets: readonly LabelSet[], renames: readonly TargetRename[]): string[] {
  const keys = new Set(targets.map(nameKey))
  const formerNames = renames.filter(({ current }) => keys.has(nameKey(current))).map(({ former }) => former)
  return [...targets, ...formerNames].map((labels) => labels['instance'] ?? '')
}

/** Gives each point the present labels of the target that had its name at that time. This may split a series. */
export function withCurrentNames(series: readonly WireSeries[], renames: readonly TargetRename[]): WireSeries[] {
  const byFormerName = Map.groupBy(renames, ({ former }) => nameKey(former))
  return series.flatMap(({ metric, values = [] }) => {
    const candidates = byFormerName.get(nameKey(metric)) ?? []
    const byRename = Map.groupBy(values, ([seconds]) =>
      candidates.find(({ untilMs }) => seconds * 1000 < untilMs + renameDelayMs),
    )
    return Array.from(byRename, ([rename, points]) => ({
      metric: rename === undefined ? metric : relabelled(metric, rename),
      values: points,
    }))
  })
}

/** The labels are sorted, as in the server's responses. */
function relabelled(metric: LabelSet, { current, currentTeam }: TargetRename): LabelSet {
  const team = currentTeam ?? metric['team'] ?? ''
  const pairs = Object.entries({ ...metric, ...current, team }).filter(([, value]) => value !== '')
  return Object.fromEntries(pairs.sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** The points of a row's series, in the order of time. */
export const pointsOf = (series: readonly WireSeries[] | undefined) =>
  series?.flatMap(({ values = [] }) => values).sort(([a], [b]) => a - b)

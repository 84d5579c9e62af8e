// Finds the targets that a request selects. If it names some, only their series are listed, so that a report about a
// few targets stays cheap among many.
import type { ReportedKind } from '../../../protocols/http/availability/reports.ts'
import { nearNames, suggestionOf } from '../../../protocols/http/similar-names.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { escapeRegex } from '../../core/base/escapes.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { labelsKey, labelValue, metricNameLabel, quote, type Labels } from '../../core/model/labels.ts'
import { equals, type Matcher } from '../../core/model/matcher.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { isScraped } from './kinds.ts'
import { joinLabelChanges } from './label-changes.ts'
import { Renames, renamesOfSeries, renamesOfTarget } from './renames.ts'
import { availabilityMetrics } from './series.ts'
import type { ReportRequest } from './service.ts'
import type { ConfiguredTarget, ReportSource, Selector } from './source.ts'
import { ignoredLabelsOf, instanceOfId, nameKey, targetsOf, teamOf, type Target } from './targets.ts'

export type Selection = Readonly<{
  targets: readonly Target[]
  /** For each entry of the request's `targets`, what it names, whatever their teams and kinds. */
  byName: ReadonlyMap<string, readonly Target[]>
}>
type Filter = Pick<ReportRequest, 'targets' | 'teams' | 'kinds'>

/** A target that another server scrapes counts as removed after this long without a sample. */
const liveMs = 15 * minuteMs
/** A check has three of the listed series. */
const seriesMax = 30_000
/** Beyond this, a pattern of all names costs more than it saves. */
const narrowedInstancesMax = 500

export const narrowingAdvice = 'select targets, a team or a kind, or shorten the period'

const instanceOf = (labels: Labels): string => labelValue(labels, 'instance')

/** @param range the times whose samples will be read. */
export async function selectTargets(
  source: ReportSource,
  filter: Filter,
  range: HalfOpenRange,
  nowMs: number,
): Promise<Selection> {
  const ignoredLabels = ignoredLabelsOf(source)
  // A target may have been renamed after the period
  const untilNow = { startMs: range.startMs, endMs: nowMs + 1 }
  const records = await source.runs([equals(metricNameLabel, availabilityMetrics.formerName)], untilNow)
  const renames = new Renames(
    [...source.configured.flatMap(renamesOfTarget), ...records.flatMap(renamesOfSeries)],
    ignoredLabels,
  )

  const liveRange = { startMs: nowMs - liveMs, endMs: nowMs + 1 }
  const metrics = resultMetricsOf(filter.kinds)
  const named = await namedInstances(source, filter, metrics, untilNow)
  const instances = named === null ? null : renames.related(named)
  const isNarrowed = instances !== null && instances.size <= narrowedInstancesMax
  const selectorsOf = (names: readonly string[]): Selector[] => [
    [matcherOfValues(metricNameLabel, names), ...(isNarrowed ? [matcherOfValues('instance', ['', ...instances])] : [])],
  ]

  const byLabels = targetsOf({
    stored: await listSeries(source, selectorsOf([...metrics, availabilityMetrics.checkKind]), range),
    live: await source.liveSeries(selectorsOf(metrics), liveRange),
    liveSinceMs: liveRange.startMs,
    configured: source.configured.filter(({ labels }) => instances?.has(instanceOf(labels)) ?? true),
    renames,
    ignoredLabels,
  })
  const all = await joinLabelChanges(source, byLabels, untilNow)

  const byName = new Map(filter.targets?.map((name) => [name, targetsNamed(name, all, renames)]))
  const namedTargets = new Set([...byName.values()].flat())
  const isSelected = (target: Target): boolean =>
    (filter.targets === undefined || namedTargets.has(target)) &&
    (filter.kinds?.includes(target.kind) ?? true) &&
    (filter.teams === undefined || possibleTeamsOf(target).some((team) => filter.teams!.includes(team)))
  return { targets: all.filter(isSelected), byName }
}

/** Only its samples tell which of its teams a removed target had last. */
function possibleTeamsOf({ isRemoved, labels, series }: Target): string[] {
  return isRemoved ? series.map((entry) => teamOf(entry.labels)) : [teamOf(labels)]
}

function resultMetricsOf(kinds: readonly ReportedKind[] | undefined): string[] {
  const { probe, up } = availabilityMetrics
  return (kinds?.some(isScraped) ?? true) ? [probe, up] : [probe]
}

async function listSeries(
  source: ReportSource,
  selectors: readonly Selector[],
  range: HalfOpenRange,
): Promise<readonly Labels[]> {
  const listed = await source.series(selectors, range, seriesMax)
  const series = new Map(listed.map((labels) => [labelsKey(labels), labels]))
  if (series.size <= seriesMax) return [...series.values()]
  throw new PromhiveError('TOO_LARGE', `the report would read more than ${seriesMax} series: ${narrowingAdvice}`)
}

/** The values of `instance` that the names or the teams of a request may stand for; null if it has neither. */
async function namedInstances(
  source: ReportSource,
  { targets, teams }: Filter,
  metrics: readonly string[],
  range: HalfOpenRange,
): Promise<string[] | null> {
  const find = async (matchers: readonly Matcher[], passes: (target: ConfiguredTarget) => boolean) => {
    const selectors = matchers.map((matcher) => [matcherOfValues(metricNameLabel, metrics), matcher])
    const configured = source.configured.filter(passes).map(({ labels }) => labels)
    return [...configured, ...(await listSeries(source, selectors, range))].map(instanceOf)
  }

  if (targets?.length === 0 || teams?.length === 0) return []
  if (targets !== undefined) {
    const onHosts: Matcher = { name: 'instance', kind: '=~', value: `(${targets.map(escapeRegex).join('|')}):[0-9]+` }
    const found = await find([matcherOfValues(machineLabel, targets), onHosts], ({ labels, address }) =>
      targets.some((name) => isSameAddress(address, name) || isOnMachine(labels, name)),
    )
    return [...found, ...targets.flatMap((name) => [...spellingsOf(name), instanceOfId(name) ?? name])]
  }
  if (teams === undefined) return null
  return find([matcherOfValues(teamLabel, teams)], ({ labels }) => teams.includes(teamOf(labels)))
}

/** A URL is the same with or without a slash at its end. */
const spellingsOf = (name: string): string[] => [name, name.endsWith('/') ? name.slice(0, -1) : `${name}/`]
const isSameAddress = (address: string, name: string): boolean => spellingsOf(name).includes(address)

function isOnMachine(labels: Labels, name: string): boolean {
  return labelValue(labels, machineLabel) === name || instanceOf(labels).replace(/:\d+$/, '') === name
}

/** The first of these meanings that the name has. */
function targetsNamed(name: string, targets: readonly Target[], renames: Renames): readonly Target[] {
  const namesakes = targets.filter((target) => isSameAddress(target.name, name))
  const renamed = renames.lastOwnerOf(name)
  const onMachine = targets.filter(({ labels }) => isOnMachine(labels, name))

  const meanings = [
    targets.filter(({ id }) => id === name),
    namesakes.some(({ isRemoved }) => !isRemoved) ? namesakes : [],
    targets.filter(({ configured }) => configured !== null && isSameAddress(configured.address, name)),
    targets.filter(({ labels }) => renamed !== null && nameKey(labels) === nameKey(renamed)),
    namesakes,
    onMachine.some(({ isRemoved }) => !isRemoved) ? onMachine : [],
    targets.filter(
      (target) => !onMachine.includes(target) && target.series.some(({ labels }) => isOnMachine(labels, name)),
    ),
    onMachine,
  ]
  return meanings.find((found) => found.length > 0) ?? []
}

export function unknownTargetMessage(name: string, { configured }: ReportSource): string {
  const names = [...new Set(configured.map(({ labels }) => instanceOf(labels)))]
  const similar = new Set([...nearNames(name, names), ...names.filter((candidate) => candidate.includes(name))])
  return `no target is called ${quote(name)}, and none had that name in this period.${suggestionOf([...similar])}`
}

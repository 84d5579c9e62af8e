// Groups series into targets. A target is identified by its newest labels, apart from its team and the labels of
// replicas. Its history may be in several series, because it was renamed or has changed its team.
import type { ReportedKind } from '../../../protocols/http/availability/reports.ts'
import { checkKinds } from '../../../protocols/http/checks.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import {
  compareLabels,
  compareText,
  labelsKey,
  labelValue,
  metricName,
  metricNameLabel,
  printLabels,
  valuesKey,
  withLabel,
  withoutLabels,
  type Labels,
} from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { kindOfCheck } from './kinds.ts'
import type { Renames } from './renames.ts'
import { availabilityMetrics } from './series.ts'
import type { ConfiguredTarget, ReportSource } from './source.ts'

/** The labels of some series without their metric names, and the range in which their checks belong to a target. */
export type TargetSeries = Readonly<{ labels: Labels; startMs: number; endMs: number }>

export type Target = Readonly<{
  id: string
  name: string
  kind: ReportedKind
  /** The team of a removed target is among them only if it never had another one. */
  labels: Labels
  isRemoved: boolean
  configured: ConfiguredTarget | null
  series: readonly TargetSeries[]
}>

export type TargetFacts = Readonly<{
  /** The series of the metrics `probe`, `up` and `checkKind`. */
  stored: readonly Labels[]
  /** The series of `probe` and `up` that have samples since `liveSinceMs`, and have not ended. */
  live: readonly Labels[]
  liveSinceMs: number
  configured: readonly ConfiguredTarget[]
  renames: Renames
  ignoredLabels: ReadonlySet<string>
}>

type OwnedSeries = Readonly<{ owner: Labels; series: TargetSeries }>
type PresentTarget = Readonly<{ labels: Labels; configured: ConfiguredTarget | null }>

/** The labels that do not identify a target. A change of the tenant is not followed, because it is another user. */
export function ignoredLabelsOf({ replicaLabels, tenantLabel }: ReportSource): Set<string> {
  return new Set([teamLabel, ...replicaLabels].filter((name) => name !== tenantLabel))
}

export const teamOf = (labels: Labels): string => labelValue(labels, teamLabel)
export const withoutName = (labels: Labels): Labels => withLabel(labels, metricNameLabel, '')

/** A label that a check adds to those of its target. If the target has it too, the scrape has renamed the check's. */
export function splitOwnLabel(labels: Labels, name: string): Readonly<{ value: string; targetLabels: Labels }> {
  const ownName = labelValue(labels, `exported_${name}`) === '' ? name : `exported_${name}`
  return { value: labelValue(labels, ownName), targetLabels: withLabel(withoutName(labels), ownName, '') }
}

/** An id contains the target's `instance`, so that a request for it need not list all series. */
function idOf(identity: Labels): string {
  const instance = new TextEncoder().encode(labelValue(identity, 'instance'))
  const hash = sha256Hex(labelsKey(identity)).slice(0, 12)
  return `${hash}-${instance.toBase64({ alphabet: 'base64url', omitPadding: true })}`
}

/** Makes a target of the series of each team. All but the one of its present team are removed. */
export function dividedByTeam(target: Target, ignoredLabels: ReadonlySet<string>): Target[] {
  const byTeam = Map.groupBy(target.series, ({ labels }) => teamOf(labels))
  if (!target.isRemoved) byTeam.getOrInsert(teamOf(target.labels), [])
  return Array.from(byTeam, ([team, series]) => {
    if (!target.isRemoved && team === teamOf(target.labels)) return { ...target, series }
    // Unlike `team`, this label also changes the id if the team is ''
    const id = idOf(withLabel(withoutLabels(target.labels, ignoredLabels), '__former_team__', `team ${team}`))
    const labels = withLabel(target.labels, teamLabel, team)
    return { ...target, id, labels, isRemoved: true, configured: null, series }
  }).sort((a, b) => compareLabels(a.labels, b.labels))
}

/** Null if the text is no id. */
export function instanceOfId(text: string): string | null {
  const encoded = /^[0-9a-f]{12}-((?:[\w-]{4})*(?:[\w-]{2,3})?)$/.exec(text)?.[1]
  if (encoded === undefined) return null
  return new TextDecoder().decode(Uint8Array.fromBase64(encoded, { alphabet: 'base64url' }))
}

/** Sorted by name. */
export function targetsOf(facts: TargetFacts): Target[] {
  const { renames, ignoredLabels } = facts
  const identityKey = (labels: Labels): string => labelsKey(withoutLabels(labels, ignoredLabels))
  const { labelSets, probeKinds } = classify(facts)

  const owned = labelSets.flatMap((labels) =>
    renames.ownersOf(labels).map(({ owner, ...range }): OwnedSeries => ({ owner, series: { labels, ...range } })),
  )
  const ownedByIdentity = Map.groupBy(owned, ({ owner }) => identityKey(owner))
  const presentByIdentity = presentTargets(facts, new Set(labelSets.map(labelsKey)), identityKey)

  const build = (present: PresentTarget | null, all: readonly OwnedSeries[], hasNamesakes: boolean): Target => {
    const labels = present?.labels ?? labelsOfRemoved(all)
    const identity = withoutLabels(labels, ignoredLabels)
    const series = all.map((entry) => entry.series)
    const probeKind = [labels, ...series.map((entry) => entry.labels)].map((each) => probeKinds.get(nameKey(each)))
    return {
      id: idOf(hasNamesakes ? withLabel(identity, teamLabel, teamOf(labels)) : identity),
      name: labelValue(labels, 'instance') || labelValue(labels, 'job') || printLabels(labels),
      kind: present?.configured?.kind ?? probeKind.find((kind) => kind !== undefined) ?? kindOfExporter(labels),
      labels,
      isRemoved: present === null,
      configured: present?.configured ?? null,
      series,
    }
  }

  const targets = [...new Set([...ownedByIdentity.keys(), ...presentByIdentity.keys()])].flatMap((key) => {
    const all = ownedByIdentity.get(key) ?? []
    const byTeam = Map.groupBy(presentByIdentity.get(key) ?? [], ({ labels }) => teamOf(labels))
    if (byTeam.size <= 1) return [build(presentByIdentity.get(key)?.[0] ?? null, all, false)]

    // Several teams have a target of this name at once, so these are different targets
    const ownedByTeam = Map.groupBy(all, ({ owner }) => teamOf(owner))
    const teams = new Set([...byTeam.keys(), ...ownedByTeam.keys()])
    return Array.from(teams, (team) => build(byTeam.get(team)?.[0] ?? null, ownedByTeam.get(team) ?? [], true))
  })
  return targets.sort((a, b) => compareText(a.name, b.name) || compareLabels(a.labels, b.labels))
}

export const nameKey = (labels: Labels): string => valuesKey(labels, ['job', 'instance'])

/** The labels of the series that have results, and the kinds of the checks and probes among them, by `nameKey`. */
function classify({ stored, live, configured }: TargetFacts) {
  const probeKinds = new Map<string, ReportedKind>()
  const probed: Labels[] = []
  const scraped: Labels[] = []
  for (const labels of [...stored, ...live]) {
    const metric = metricName(labels)
    if (metric === availabilityMetrics.up) scraped.push(withoutName(labels))
    else if (metric === availabilityMetrics.probe) {
      probed.push(withoutName(labels))
      probeKinds.getOrInsert(nameKey(labels), 'probe')
    } else {
      const { value, targetLabels } = splitOwnLabel(labels, 'kind')
      const kind = checkKinds.find((candidate) => candidate === value)
      probed.push(targetLabels)
      probeKinds.set(nameKey(labels), kind === undefined ? 'probe' : kindOfCheck(kind))
    }
  }
  for (const { labels, kind } of configured) if (kind !== null) probeKinds.set(nameKey(labels), kind)

  // The `up` of a check or probe only says that it has run
  const all = [...probed, ...scraped.filter((labels) => !probeKinds.has(nameKey(labels)))]
  return { labelSets: [...new Map(all.map((labels) => [labelsKey(labels), labels])).values()], probeKinds }
}

/** The configured targets, and those of other servers whose samples arrive. */
function presentTargets(
  { configured, live, liveSinceMs, renames }: TargetFacts,
  resultKeys: ReadonlySet<string>,
  identityKey: (labels: Labels) => string,
): Map<string, PresentTarget[]> {
  const own = configured.map((target) => ({ labels: target.labels, configured: target }))
  const ownKeys = new Set(own.map(({ labels }) => identityKey(labels)))
  const received = live
    .map(withoutName)
    .filter((labels) => resultKeys.has(labelsKey(labels)) && !ownKeys.has(identityKey(labels)))
    // The series of a former name may linger
    .filter((labels) => renames.ownersOf(labels).at(-1)!.startMs < liveSinceMs)
    .sort(compareLabels)
    .map((labels) => ({ labels, configured: null }))
  return Map.groupBy<string, PresentTarget>([...own, ...received], ({ labels }) => identityKey(labels))
}

function labelsOfRemoved(all: readonly OwnedSeries[]): Labels {
  const { owner } = all[0]!
  return all.every((other) => teamOf(other.owner) === teamOf(owner)) ? owner : withLabel(owner, teamLabel, '')
}

/** The metrics that would tell are not kept for long, so this goes by the usual jobs and ports. */
function kindOfExporter(labels: Labels): ReportedKind {
  const hasUsualJob = /^(.*\/)?(node|windows)(s|.?exporter)?$/.test(labelValue(labels, 'job'))
  return hasUsualJob || /:(9100|9182)$/.test(labelValue(labels, 'instance')) ? 'machine' : 'exporter'
}

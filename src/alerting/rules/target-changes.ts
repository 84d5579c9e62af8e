// Finds what users have done to the targets that the labels of an alert name: renamed them, given them another
// team or severity, or removed them. A target's name is its `instance`, `machine` and `job`. An alert may have only
// some of these labels, and the first one that it has decides which targets are candidates. The team is no part of the
// name, because many rules and metrics set that label themselves.
//
// A name label that the rule sets to a fixed text is no leftover of a target's series, and follows no change.
import { overrideLabels, mergePairs } from '../../core/model/label-changes.ts'
import { labelPairs, labelsKey, labelValue, withLabel, type Labels } from '../../core/model/labels.ts'
import { formerNamesOf, formerTeamsOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { machineLabel, settingLabels, teamLabel, type FormerName } from '../../core/model/targets/setting-labels.ts'
import { infoLabels, severityTemplate } from '../../core/model/targets/target-series.ts'
import type { RulePairs } from './options.ts'
import type { QueryVector } from './querying.ts'

export type TargetSource = Readonly<{
  lookup: () => TargetLookup
  /** False after a start, until discovery has reported. */
  isComplete: () => boolean
  /** When the file of the added target with this `instance` was deleted, by a removal or a rename; otherwise null. */
  deletedAtMs: (instance: string) => number | null
}>

export type Rename = Readonly<{ former: FormerName; target: KnownTarget }>

/** `leaving`: the target's file was deleted, and discovery has yet to show whether the target was only renamed. */
export type Deletion = Readonly<{ state: 'leaving' | 'removed'; atMs: number }>

const nameLabels = ['instance', machineLabel, 'job'] as const
type Name = Readonly<Record<(typeof nameLabels)[number], string>>

/** Discovery passes on a changed file within this time. */
export const discoveryMs = 12_000
/** A target that is still discovered this long after its file was deleted also has another source. */
const leavingMsMax = 30_000

/** Lists things under each label of their names. */
class NameIndex<T> {
  readonly #byLabel = new Map<string, (readonly [Name, T])[]>()

  constructor(entries: Iterable<readonly [Name, T]>) {
    for (const entry of entries)
      for (const label of nameLabels) this.#byLabel.getOrInsert(labelsKey([label, entry[0][label]]), []).push(entry)
  }

  /** The things whose names agree with all name labels that `labels` has. */
  find(labels: Labels): T[] {
    const given = nameLabels.filter((label) => labelValue(labels, label) !== '')
    const [first] = given
    if (first === undefined) return []
    const candidates = this.#byLabel.get(labelsKey([first, labelValue(labels, first)])) ?? []
    return candidates
      .filter(([name]) => given.every((label) => name[label] === labelValue(labels, label)))
      .map(([, thing]) => thing)
  }
}

const nameOf = ({ labels }: KnownTarget): Name => ({
  instance: labelValue(labels, 'instance'),
  machine: labelValue(labels, machineLabel),
  job: labelValue(labels, 'job'),
})

const isFixed = (template: string): boolean => template !== '' && !template.includes('{{')

// Both are keyed by a list of the lookup, which is replaced when the targets change
const presentNames = new WeakMap<readonly KnownTarget[], NameIndex<KnownTarget>>()
const formerNames = new WeakMap<readonly KnownTarget[], NameIndex<Rename>>()

const byPresentName = (targets: readonly KnownTarget[]): NameIndex<KnownTarget> =>
  presentNames.getOrInsertComputed(targets, () => new NameIndex(targets.map((target) => [nameOf(target), target])))

const byFormerName = (targets: readonly KnownTarget[]): NameIndex<Rename> =>
  formerNames.getOrInsertComputed(targets, () => {
    const renames = targets.flatMap((target) => formerNamesOf(target.allLabels).map((former) => ({ former, target })))
    renames.sort((a, b) => a.former.untilMs - b.former.untilMs)
    return new NameIndex(renames.map((rename) => [rename.former, rename]))
  })

export class TargetChanges {
  readonly #source: TargetSource
  readonly #owner: Labels
  readonly #fixedLabels: readonly (keyof Name)[]

  /** @param owner the label of the rule's tenant, who must not learn the names of other tenants' targets. */
  constructor(source: TargetSource, owner: Labels, ruleLabels: RulePairs = []) {
    this.#source = source
    this.#owner = owner
    this.#fixedLabels = nameLabels.filter((label) => isFixed(labelValue(ruleLabels, label)))
  }

  /** The renames that took this name from a target, and that the rule's results can follow, the oldest first. */
  renamesFrom(labels: Labels): Rename[] {
    return this.#allRenamesFrom(labels).filter(({ target }) =>
      this.#fixedLabels.every((label) => labelValue(target.labels, label) === labelValue(labels, label)),
    )
  }

  #allRenamesFrom(labels: Labels): Rename[] {
    const targets = this.#source.lookup().customized()
    if (targets.length === 0) return []
    return byFormerName(targets)
      .find(labels)
      .filter(({ target }) =>
        labelPairs(this.#owner).every(([name, value]) => labelValue(target.labels, name) === value),
      )
  }

  /** Whether a target has this name now. */
  isInUse(labels: Labels): boolean {
    return byPresentName(this.#source.lookup().all()).find(labels).length > 0
  }

  /** The severity that is set for the target with this name; '' if there is none. */
  severityOf(labels: Labels): string {
    const targets = this.#source.lookup().customized()
    if (targets.length === 0 || labelValue(labels, 'instance') === '') return ''
    const [target] = byPresentName(targets).find(labels)
    return labelValue(target?.allLabels ?? [], settingLabels.severity)
  }

  /** Whether the target with this name has changed its team, and `labels` has the present team or a former one. */
  hasChangedTeam(labels: Labels): boolean {
    const targets = this.#source.lookup().customized()
    const team = labelValue(labels, teamLabel)
    if (targets.length === 0 || team === '' || labelValue(labels, 'instance') === '') return false
    return byPresentName(targets)
      .find(labels)
      .some((target) => {
        const formerTeams = formerTeamsOf(target.allLabels)
        return formerTeams.length > 0 && [...formerTeams, labelValue(target.labels, teamLabel)].includes(team)
      })
  }

  /** Null unless a user has deleted the file of the target with this name. */
  deletionOf(labels: Labels, timeMs: number): Deletion | null {
    const instance = labelValue(labels, 'instance')
    const atMs = instance === '' || this.#fixedLabels.includes('instance') ? null : this.#source.deletedAtMs(instance)
    if (atMs === null) return null
    const wasRenamed = this.#allRenamesFrom(labels).some(({ former }) => former.untilMs > atMs - leavingMsMax)
    if (wasRenamed) return null

    // The clock may have been set back since
    const ageMs = Math.abs(timeMs - atMs)
    if (ageMs < discoveryMs || !this.#source.isComplete()) return { state: 'leaving', atMs }
    if (!this.isInUse(withLabel(labels, machineLabel, ''))) return { state: 'removed', atMs }
    return ageMs < leavingMsMax ? { state: 'leaving', atMs } : null
  }
}

/** Replaces the name labels that `labels` has by those of the target, and a former team by its present one. */
export function withNameOf(target: KnownTarget, labels: Labels): Labels {
  const name = nameOf(target)
  const changes = nameLabels.flatMap((label) => (labelValue(labels, label) === '' ? [] : [label, name[label]]))
  const hasFormerTeam = formerTeamsOf(target.allLabels).includes(labelValue(labels, teamLabel))
  if (hasFormerTeam && labelValue(labels, 'instance') !== '')
    changes.push(teamLabel, labelValue(target.labels, teamLabel))
  return overrideLabels(labels, mergePairs(changes))
}

/**
 * A built-in rule joins a target's severity from a series, which may be in a shard that cannot be read. Its alert would
 * then page again, with the default severity. So a partial result gets the severities from the targets themselves.
 */
export function withTargetSeverities(
  vector: QueryVector,
  ruleLabels: RulePairs,
  targets: Pick<TargetChanges, 'severityOf'> | undefined,
): QueryVector {
  if (vector.lacks === undefined || targets === undefined || !ruleLabels.includes(severityTemplate)) return vector
  const labels = vector.labels.map((one) =>
    withLabel(one, infoLabels.severity, labelValue(one, infoLabels.severity) || targets.severityOf(one)),
  )
  return { ...vector, labels }
}

// Lists the added targets that were removed or renamed, from their tombstones and from the labels of running targets.
import {
  nameKey,
  type ChangedTargets,
  type TargetName,
  type TargetRename,
} from '../../../protocols/http/targets/changed-targets.ts'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import { labelValue } from '../../core/model/labels.ts'
import { formerNamesOf, formerTeamsOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { jobReading } from './configuration.ts'
import { fileNameFor } from './file-name.ts'
import { recentMs, recentTombstones } from './tombstones.ts'

type Dependencies = Readonly<{
  config: PrometheusConfig
  targets: TargetLookup
  /** The values of `instance` of the targets that were scraped since this time. */
  scrapedInstances: (startMs: number) => Promise<readonly string[]>
}>

const nameOf = ({ labels }: KnownTarget): TargetName => ({
  job: labelValue(labels, 'job'),
  instance: labelValue(labels, 'instance'),
  machine: labelValue(labels, machineLabel),
})

const changedTeamOf = ({ labels, allLabels }: KnownTarget): Pick<TargetRename, 'currentTeam'> =>
  formerTeamsOf(allLabels).length > 0 ? { currentTeam: labelValue(labels, teamLabel) } : {}

export async function changedTargets(deps: Dependencies, nowMs: number): Promise<ChangedTargets> {
  const { config } = deps
  // Listing all targets is costly in a large hive
  const hasAddedTargets = (['machines', 'sites', 'checks'] as const).some((folder) => jobReading(config, folder))
  if (!hasAddedTargets) return { removed: [], renames: [] }

  const targets = deps.targets.all()
  const names = targets.map(nameOf)
  const takenKeys = new Set(names.map(nameKey))
  const renamesOf = (target: KnownTarget): TargetRename[] =>
    formerNamesOf(target.allLabels).map(({ job, instance, machine, untilMs }) => {
      const former = { job, instance, machine }
      const isVacant = nowMs - untilMs < recentMs && !takenKeys.has(nameKey(former))
      return { former, current: nameOf(target), ...changedTeamOf(target), untilMs, isVacant }
    })
  const renames = targets.flatMap(renamesOf).sort((a, b) => a.untilMs - b.untilMs)

  // A tombstone has only a hash of its target's name
  const tombstones = recentTombstones(config.file, nowMs)
  const scraped = tombstones.size === 0 ? [] : await deps.scrapedInstances(nowMs - recentMs)
  const takenInstances = new Set(names.map(({ instance }) => instance))
  const removed = scraped.filter((instance) => !takenInstances.has(instance) && tombstones.has(fileNameFor(instance)))
  return { removed, renames }
}

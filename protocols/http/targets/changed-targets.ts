// Which added targets a user has removed or renamed. Their old series stay in the storage, and this is how the overview
// and `promhive status` tell those from the series of a target that has vanished.

export const changedTargetsPath = 'api/promhive/changed_targets'

/** Until when a renamed target had the labels `former_job` and `former_instance`. */
export const formerNameMetric = 'promhive_target_former_name_timestamp_seconds'

/** The labels that identify the series of a target. `machine` is '' if it has none. */
export type TargetName = Readonly<{ job: string; instance: string; machine: string }>

export type TargetRename = Readonly<{
  former: TargetName
  /** The name that the target has now, after all its changes. */
  current: TargetName
  /** The team that the target has now, or ''. Absent unless one of its changes gave it another. */
  currentTeam?: string
  untilMs: number
  /** Whether the rename was in the last two hours, and no target has the former name now. */
  isVacant: boolean
}>

export type ChangedTargets = Readonly<{
  /** The values of `instance` of the targets that were removed in the last two hours. */
  removed: readonly string[]
  /** The oldest comes first. */
  renames: readonly TargetRename[]
}>

/** The series of a former name go on for up to this long after the rename, until all nodes have discovered it. */
export const renameDelayMs = 60_000

type LabelSet = Readonly<Record<string, string>>

export function nameKey({ job = '', instance = '', machine = '' }: LabelSet): string {
  return JSON.stringify([job, instance, machine])
}

/** Returns a test for the labels of a series that only a removed or renamed target has left behind. */
export function leftoverTest({ removed, renames }: ChangedTargets): (labels: LabelSet) => boolean {
  const removedInstances = new Set(removed)
  const vacantKeys = new Set(renames.filter(({ isVacant }) => isVacant).map(({ former }) => nameKey(former)))
  const currentTeams = new Map(renames.map(({ current, currentTeam }) => [nameKey(current), currentTeam]))
  return (labels) => {
    const { instance = '', team } = labels
    const key = nameKey(labels)
    const hasFormerTeam = team !== undefined && team !== (currentTeams.get(key) ?? team)
    return removedInstances.has(instance) || vacantKeys.has(key) || hasFormerTeam
  }
}

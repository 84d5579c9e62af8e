// Saves the targets of a trial: as new ones, or in place of one that was added before.
import { PromhiveError } from '../../core/base/errors.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { newCronToken } from '../../ingest/checks/cron-token.ts'
import { optionLabels } from '../../ingest/checks/definition.ts'
import { unsetTokenHash } from './argument.ts'
import { inPlaceOf, withFollowers, withFormerName, type Change, type ChangeOptions } from './changes.ts'
import { planSetup } from './check-setup.ts'
import { inSlices, type TargetContext } from './context.ts'
import { findDuplicate, notesOnExisting, refuseOtherSettings, refuseTakenNames } from './duplicates.ts'
import type { TriedTarget } from './findings.ts'
import { editableTargets, findById } from './listing.ts'
import { isExporter, teamOfMachine } from './machines.ts'
import { newPositionOf, positionOf, refuseCycles } from './parents.ts'
import type { SetupChange } from './planned-edits.ts'
import { withSetup } from './setup-writing.ts'
import { TargetFiles, type FileTarget } from './target-files.ts'
import type { Trial } from './trial.ts'

export type SavedTarget = Pick<TriedTarget, 'detail' | 'disks'> &
  Readonly<{
    id: string
    instance: string
    file: string
    /** False if the target was listed already, and its file was not written. */
    isNew: boolean
    /** Sentences for the user. */
    notes: readonly string[]
    /** The credential of a cron job, which cannot be shown again. Null unless a new one was made. */
    cronToken: string | null
    /** What was changed in other files. */
    setupChanges: readonly SetupChange[]
  }>

/** A trial, and the id of the target that it replaces. */
export type Replacement = Readonly<{ id: string; trial: Trial }>

/** Also saves a target that was down in its trial. */
export async function saveTarget(trial: Trial, context: TargetContext): Promise<SavedTarget[]> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  // All names are checked before the first file is written
  const duplicates = trial.targets.map((target) => findDuplicate(target, listed, files))
  for (const [index, existing] of duplicates.entries())
    if (existing !== undefined) refuseOtherSettings(existing, trial.targets[index]!, trial.request)
  refuseCycles(trial.targets.map(newPositionOf), listed.map(positionOf))

  // Otherwise the alerts of a service that is installed later would miss the team of its machine
  const writeNew = (target: TriedTarget): SavedTarget => {
    const machine = target.labels[machineLabel] ?? ''
    const team = isExporter(target) && trial.request.team === undefined ? teamOfMachine(machine, listed) : ''
    if (team === '') return write(trial, target, null, files, context)
    const saved = write(trial, { ...target, labels: { ...target.labels, [teamLabel]: team } }, null, files, context)
    return { ...saved, notes: [`${saved.instance} has the team ${team}, as the other exporters of ${machine} do.`] }
  }

  return saveWithSetup(trial, files, context, () =>
    trial.targets.map((target, index) => {
      const existing = duplicates[index]
      if (existing === undefined) return writeNew(target)
      const notes = notesOnExisting(existing, target, trial.request)
      return { ...describeSaved(target, existing.file, files), instance: existing.instance, isNew: false, notes }
    }),
  )
}

/**
 * Replaces one target, or the exporters of one machine. Returns them, followed by the targets that have changed with
 * them, such as those behind a renamed one.
 */
export async function changeTargets(
  replacements: readonly Replacement[],
  context: TargetContext,
  options: ChangeOptions = {},
): Promise<SavedTarget[]> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const requested = replacements.map((replacement) => planChange(replacement, listed, files, options))
  const { trial } = replacements[0]!

  const editable = editableTargets(listed, files)
  const others = listed.filter((target) => !requested.some(({ old }) => old === target))
  const writable = others.filter((target) => editable.has(target))
  const fixed = others.filter((target) => !editable.has(target))
  const changes = withFollowers(requested, trial.request, options, writable, fixed)
  const changed = new Set(changes.map(({ old }) => old))
  const unchanged = listed.filter((target) => !changed.has(target))
  refuseTakenNames(changes, unchanged)
  refuseCycles(
    changes.map(({ next }) => newPositionOf(next)),
    unchanged.map(positionOf),
  )

  const nowMs = context.ports.checks.clock.nowMs()
  const saveChange = ({ old, next }: Change, index: number): SavedTarget => {
    const tried = requested[index]?.next
    if (tried !== undefined) {
      const target = withFormerName({ old, next: { ...tried, ...next } }, trial.scrapeJob.options.jobName, nowMs)
      return write(trial, target, old.file, files, context)
    }
    const follower = withFormerName({ old, next }, old.scrapeJob, nowMs)
    files.rewrite(old.file, follower)
    return describeSaved({ ...follower, detail: 'follows the new name' }, old.file, files)
  }
  return saveWithSetup(trial, files, context, () => changes.map(saveChange))
}

function planChange(
  { id, trial }: Replacement,
  listed: readonly FileTarget[],
  files: TargetFiles,
  options: ChangeOptions,
): Change<TriedTarget> {
  const [tried] = trial.targets
  if (tried === undefined || trial.targets.length > 1)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot change one target into the exporters of ${trial.address}: give a port`,
    )

  const old = findById(id, listed, files)
  const next = inPlaceOf(old, tried, trial.request, options)

  const others = listed.filter((other) => other !== old)
  const existing = findDuplicate(next, others, files)
  if (existing !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot change ${old.instance}: ${next.address} is already in ${existing.file}`,
    )
  return { old, next }
}

/** Plans the setup again, because the files may have changed since the trial. */
async function saveWithSetup(
  trial: Trial,
  files: TargetFiles,
  context: TargetContext,
  save: () => SavedTarget[],
): Promise<SavedTarget[]> {
  if (trial.check === null) return save()

  const plan = await inSlices(planSetup(trial.check.kind, trial.targets[0]!, files.config, context), context)
  const saved = withSetup(plan.writes, trial.address, files, save)
  return saved.map((target) => ({ ...target, setupChanges: plan.changes }))
}

function write(
  { folder }: Trial,
  target: TriedTarget,
  replacedFile: string | null,
  files: TargetFiles,
  { ports }: TargetContext,
): SavedTarget {
  const credential = target.labels[optionLabels.tokenHash] === unsetTokenHash ? newCronToken(ports.random) : null
  const labels = { ...target.labels, ...(credential && { [optionLabels.tokenHash]: credential.tokenHash }) }
  const file = files.write(folder, { ...target, labels }, replacedFile)
  return { ...describeSaved(target, file, files), cronToken: credential?.token ?? null }
}

function describeSaved(
  { labels: { instance }, detail, disks = null }: TriedTarget,
  file: string,
  files: TargetFiles,
): SavedTarget {
  return {
    id: files.idOf(file),
    instance,
    file,
    detail,
    disks,
    isNew: true,
    notes: [],
    cronToken: null,
    setupChanges: [],
  }
}

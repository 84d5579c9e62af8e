// Saves the targets of a trial: as new ones, or in place of one that was added before.
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelPairs } from '../../core/model/labels.ts'
import { newCronToken } from '../../ingest/checks/cron-token.ts'
import { checkLabel, keptCronLabels, optionLabels } from '../../ingest/checks/definition.ts'
import { unsetTokenHash } from './argument.ts'
import { planSetup } from './check-setup.ts'
import { inSlices, type TargetContext } from './context.ts'
import { findDuplicate, findReplaced, notesOnExisting } from './duplicates.ts'
import type { TriedTarget } from './findings.ts'
import { findById } from './listing.ts'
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

export type ChangeOptions = Readonly<{
  /** Gives a cron job a new token, after which its old one is refused. */
  renewsToken?: boolean
}>

/** The labels that follow from a request. People may have added others to a target's file. */
const requestLabels: ReadonlySet<string> = new Set([
  'job',
  'instance',
  '__scheme__',
  '__metrics_path__',
  nodeLabelName,
  checkLabel,
  ...Object.values(optionLabels),
])

/** Also saves a target that was down in its trial. */
export async function saveTarget(trial: Trial, context: TargetContext): Promise<SavedTarget[]> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  // All names are checked before the first file is written
  const duplicates = trial.targets.map((target) => findDuplicate(target, listed, files))

  return saveWithSetup(trial, files, context, () =>
    trial.targets.map((target, index) => {
      const existing = duplicates[index]
      if (existing === undefined) return write(trial, target, null, files, context)
      const notes = notesOnExisting(existing, target, trial.request)
      return { ...describeSaved(target, existing.file, files), instance: existing.instance, isNew: false, notes }
    }),
  )
}

/** Replaces the target with this id. With null, replaces the one that has the trial's name, or else its address. */
export async function changeTarget(
  id: string | null,
  trial: Trial,
  context: TargetContext,
  options: ChangeOptions = {},
): Promise<SavedTarget> {
  const [tried] = trial.targets
  if (tried === undefined || trial.targets.length > 1)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot change one target into the exporters of ${trial.address}: give a port`,
    )

  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const old = findById(id ?? files.idOf(findReplaced(tried, listed, files).file), listed, files)
  const target = inPlaceOf(old, tried, options)

  const others = listed.filter((other) => other !== old)
  const existing = findDuplicate(target, others, files)
  if (existing !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot change ${old.instance}: ${target.address} is already in ${existing.file}`,
    )

  const [saved] = await saveWithSetup(trial, files, context, () => [write(trial, target, old.file, files, context)])
  return saved!
}

/** The new target, with what it keeps of the old one: labels that were added by hand, its node, and its token. */
function inPlaceOf(old: FileTarget, target: TriedTarget, { renewsToken = false }: ChangeOptions): TriedTarget {
  const ownLabels = labelPairs(old.labels).filter(([name]) => !requestLabels.has(name))
  const labels: Record<string, string> & { instance: string } = { ...Object.fromEntries(ownLabels), ...target.labels }

  // The node that handles this request need not be the one whose loopback the target means
  const hasSameAddress = old.address === target.address
  if (old.node !== null && (hasSameAddress || nodeLabelName in labels)) labels[nodeLabelName] = old.node
  else if (hasSameAddress) delete labels[nodeLabelName]

  if (old.check?.kind === 'cron' && optionLabels.tokenHash in labels && !renewsToken)
    Object.assign(labels, keptCronLabels(old.check, target.address))
  return { ...target, labels }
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

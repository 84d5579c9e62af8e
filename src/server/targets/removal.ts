// Removes added targets, which a user selects by address or name, and a program by id.
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import { settingLabels } from '../../core/model/targets/setting-labels.ts'
import { editableLabels } from './changes.ts'
import type { FilesContext } from './context.ts'
import { describeTarget, editableTargets, findById, findToRemove, type ListedTarget } from './listing.ts'
import { removeOwnNodeJob } from './own-node-job.ts'
import { namesOf, positionOf } from './parents.ts'
import { TargetFiles } from './target-files.ts'

export type Selection = Readonly<{ id: string }> | Readonly<{ target: string }>

export type Removal = Readonly<{
  removed: readonly ListedTarget[]
  /** The names of the targets that were behind a removed one, and now page by themselves. */
  dependents: readonly string[]
  /** Whether prometheus.yml has changed, which the server must then load. */
  hasChangedConfig: boolean
}>

/** Throws if nothing is selected. */
export async function removeTarget(selection: Selection, context: FilesContext): Promise<Removal> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const selected =
    'id' in selection ? [findById(selection.id, listed, files)] : await findToRemove(selection.target, listed, files)

  const remaining = listed.filter((target) => !selected.includes(target))
  const remainingNames = new Set(remaining.map(positionOf).flatMap(namesOf))
  const hasEnded = (name: string): boolean => !remainingNames.has(name)
  const ofConfig = selected.find(({ file }) => file === files.config.file)
  if (ofConfig !== undefined) removeOwnNodeJob(ofConfig, files, context)
  for (const { file, instance, labels } of selected.filter((target) => target !== ofConfig)) {
    const formerNames = formerNamesOf(labels).map((former) => former.instance)
    files.remove(file, [instance, ...formerNames.filter(hasEnded)])
  }

  // A later target of that name must not inherit them
  const endedNames = selected.map(positionOf).flatMap(namesOf).filter(hasEnded)
  const dependents = remaining.filter((target) => endedNames.includes(positionOf(target).behind))
  const editable = editableTargets(listed, files)
  for (const target of dependents.filter((dependent) => editable.has(dependent))) {
    const labels = editableLabels(target)
    delete labels[settingLabels.behind]
    files.rewrite(target.file, { address: target.address, labels })
  }

  return {
    removed: selected.map((target) => describeTarget(target, files.idOf(target.file), files)),
    dependents: dependents.map(({ instance }) => instance),
    hasChangedConfig: ofConfig !== undefined,
  }
}

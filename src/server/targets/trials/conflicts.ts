// Tells a form after a trial what saving would find: that the target is there already, or that its name is taken.
import { inPlaceOf } from '../changes.ts'
import type { FilesContext } from '../context.ts'
import { findMatch, type Match } from '../duplicates.ts'
import { describeTarget, editableTargets, type ListedTarget } from '../listing.ts'
import { TargetFiles } from '../target-files.ts'
import type { Trial } from '../trial.ts'

/** `existing` is the target that the user probably means; null if another one merely has the name. */
export type Conflict = Readonly<{ problem: string; existing: ListedTarget | null }>

/** Null if saving would write something. That includes a machine of which only some exporters have been added. */
export async function findConflict({ targets, request }: Trial, context: FilesContext): Promise<Conflict | null> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const old = listed.find(({ file }) => files.idOf(file) === request.oldId)
  const others = listed.filter((target) => target !== old)

  const matches = targets.map((target) =>
    findMatch(old === undefined ? target : inPlaceOf(old, target, request, {}), others, files),
  )
  const obstacle = matches.find((match) => match !== null && match.kind !== 'same')
  const match = obstacle ?? (matches.includes(null) ? null : matches[0]!)
  if (match === null) return null

  const { kind, other } = match
  const isMeant = old === undefined && kind !== 'name' && editableTargets(listed, files).has(other)
  return { problem: describe(match), existing: isMeant ? describeTarget(other, files.idOf(other.file), files) : null }
}

function describe({ kind, other: { address, instance, check } }: Match): string {
  if (kind === 'name') return `${instance} is already the name of ${address}. Give this target another name.`

  const monitored = `${address} is already monitored${instance === address ? '' : ` as ${instance}`}`
  if (kind === 'same') return `${monitored}.`
  return `${monitored}, with other options.${check?.kind === 'cron' ? '' : ' A second check needs a name of its own.'}`
}

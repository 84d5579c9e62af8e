// Removes added targets, which a user selects by address or name, and a program by id.
import { PromhiveError } from '../../core/base/errors.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import { settingLabels } from '../../core/model/targets/setting-labels.ts'
import { addressOf, isOnLoopback, isOnlyAName, parseArgument, type Argument } from './argument.ts'
import { editableLabels } from './changes.ts'
import { withHiddenQuery } from './check-secrets.ts'
import type { FilesContext } from './context.ts'
import { describeTarget, editableTargets, findById, type ListedTarget } from './listing.ts'
import { withoutPort } from './machines.ts'
import { namesOf, positionOf } from './parents.ts'
import { TargetFiles, type FileTarget } from './target-files.ts'

export type Selection = Readonly<{ id: string }> | Readonly<{ target: string }>

export type Removal = Readonly<{
  removed: readonly ListedTarget[]
  /** The names of the targets that were behind a removed one, and now page by themselves. */
  dependents: readonly string[]
}>

/** Throws if nothing is selected. */
export async function removeTarget(selection: Selection, context: FilesContext): Promise<Removal> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const selected =
    'id' in selection
      ? [findById(selection.id, listed, files)]
      : findByText(await asListed(selection.target, listed), listed, files)

  const remaining = listed.filter((target) => !selected.includes(target))
  const remainingNames = new Set(remaining.map(positionOf).flatMap(namesOf))
  const hasEnded = (name: string): boolean => !remainingNames.has(name)
  for (const { file, instance, labels } of selected) {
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
  }
}

/** The text, or the address with a hidden query that `promhive add` has made of it. */
async function asListed(text: string, listed: readonly FileTarget[]): Promise<string> {
  if (!/^\s*https?:\/\/.*\?/i.test(text)) return text
  const given = addressOf(parseArgument(text, { isPage: true }))
  return listed.some(({ address }) => address === text || address === given) ? text : withHiddenQuery(given)
}

/**
 * Returns a test for the targets that the argument of `remove` selects, by their address or their name. A machine
 * matches on all ports, and the URL of an exporter only with its path.
 * @param argument the parsed `text`; null if that is only the name of a machine.
 */
function targetFilter(text: string, argument: Argument | null): (target: FileTarget) => boolean {
  const names = argument === null ? [text] : [text, addressOf(argument)]
  const isMachine = argument === null || argument.kind === 'machine'
  const path = argument?.kind === 'exporter' && text.includes('://') ? argument.url.pathname : null

  return ({ address, instance, metricsPath }) => {
    if (path !== null && path !== (metricsPath || '/metrics')) return false
    return [address, instance].some((name) => names.includes(isMachine ? withoutPort(name) : name))
  }
}

/** @param text the address or name of a target, or a machine, which stands for all its exporters. */
function findByText(text: string, listed: readonly FileTarget[], files: TargetFiles): FileTarget[] {
  const isPage = listed.some(({ address }) => address === text)
  const argument = isOnlyAName(text) ? null : parseArgument(text, { isPage })
  const isMatching = targetFilter(text, argument)

  // In a hive, several nodes may have a target at the same loopback address, which then selects this node's target
  const nodeName = argument !== null && isOnLoopback(argument) ? files.nodeName : null
  const onAllNodes = listed.filter(isMatching)
  const hasOwnTarget = onAllNodes.some(({ node }) => files.isOwnNode(node))
  const isOfThisNode = ({ address, instance, node }: FileTarget): boolean => {
    if (nodeName === null) return true
    const isUnnamed = instance === address
    // If this node has no such target, the address selects another node's unnamed target, which has no other name
    if (node !== null) return files.isOwnNode(node) || (isUnnamed && !hasOwnTarget)
    // A target without the node label counts if it is no exporter, is unnamed, or is named after this node
    return address.includes('://') || isUnnamed || instance.startsWith(`${nodeName}:`)
  }

  if (onAllNodes.length === 0)
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot remove ${text}: ${files.config.file} and its files have no such target`,
    )

  // Of several checks of one address, those with a name of their own are removed by that name
  const ofThisNode = onAllNodes.filter(isOfThisNode)
  const unnamedChecks = ofThisNode.filter(({ address, instance }) => address.includes('://') && instance === address)
  const matching = unnamedChecks.length > 0 ? unnamedChecks : ofThisNode
  if (matching.length === 0) {
    const otherNames = onAllNodes.map(({ instance }) => instance).join(', ')
    const advice = `To remove that of another node, give its name: ${otherNames}`
    throw new PromhiveError('NOT_FOUND', `cannot remove ${text}: ${nodeName} has no such target. ${advice}`)
  }

  // Whole files are removed, so each must come from `promhive add` and have no other targets
  const sharesFile = ({ file }: FileTarget): boolean =>
    listed.some((other) => other.file === file && !matching.includes(other))
  const unremovable = matching.find((target) => !files.isAdded(target) || sharesFile(target))
  if (unremovable !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot remove ${unremovable.instance}: \`promhive add\` has not written it. Edit ${unremovable.file}`,
    )

  return matching
}

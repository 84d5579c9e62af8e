// The targets in the files of a configuration, each with the request that would add it, and how to find one.
import type { MonitoringSettings } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelValue } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { addressOf, isOnLoopback, isOnlyAName, parseArgument, type Argument } from './argument.ts'
import { withHiddenQuery } from './check-secrets.ts'
import type { FilesContext } from './context.ts'
import { machineOf, withoutPort } from './machines.ts'
import { isOwnNodeExporter } from './own-node-job.ts'
import { optionsOfRequest, type TargetKind, type TargetRequest } from './request.ts'
import { settingsOfLabels } from './settings.ts'
import { TargetFiles, type FileTarget } from './target-files.ts'

export type ListedTarget = Omit<FileTarget, 'labels'> &
  Readonly<{
    /** Null if the target can only be changed by editing its file. */
    id: string | null
    kind: TargetKind
    /** The label `machine`, or ''. `request` lacks it, because a change keeps it. */
    machine: string
    request: TargetRequest
  }>

export async function listTargets(context: FilesContext): Promise<ListedTarget[]> {
  const files = await TargetFiles.open(context)
  const targets = await files.list()
  const editable = editableTargets(targets, files)
  return targets.map((target) => describeTarget(target, editable.has(target) ? files.idOf(target.file) : null, files))
}

/** The added targets that have a file to themselves. */
export function editableTargets(listed: readonly FileTarget[], files: TargetFiles): ReadonlySet<FileTarget> {
  const targetsByFile = Map.groupBy(listed, ({ file }) => file)
  return new Set(listed.filter((target) => files.isAdded(target) && targetsByFile.get(target.file)!.length === 1))
}

function settingsOf({ labels, scrapeJob }: FileTarget, { config }: TargetFiles): MonitoringSettings {
  return settingsOfLabels(labels, config.scrapeJobs.find(({ options }) => options.jobName === scrapeJob)!.options)
}

export function describeTarget(listed: FileTarget, id: string | null, files: TargetFiles): ListedTarget {
  const { labels, ...target } = { ...listed, machine: machineOf(listed) }
  const team = labelValue(labels, teamLabel)
  const settings = { ...(team !== '' && { team }), ...settingsOf(listed, files) }
  const { address, instance, job, metricsPath, check } = target
  if (address.includes('://')) {
    const kind = check === null || check.kind === 'http' ? 'site' : check.kind
    const request = {
      target: address,
      ...(instance !== address && { name: instance }),
      ...(kind !== 'site' && job !== '' && { job }),
      ...(check !== null && optionsOfRequest(check)),
      ...settings,
    }
    return { ...target, id, kind, request }
  }

  const scheme = labelValue(labels, '__scheme__') || 'http'
  const isPlain = scheme === 'http' && metricsPath === ''
  const request = {
    target: isPlain ? address : `${scheme}://${address}${metricsPath || '/metrics'}`,
    ...(instance !== address && { name: instance.replace(/:\d+$/, '') }),
    ...(job !== '' && { job }),
    ...settings,
  }
  return { ...target, id, kind: 'exporter', request }
}

/** An id is only compared with those of the listed targets, so that it cannot lead to any other file. */
export function findById(id: string, listed: readonly FileTarget[], files: TargetFiles): FileTarget {
  const [target, ...others] = listed.filter((one) => files.isAdded(one) && files.idOf(one.file) === id)
  if (target === undefined) throw new PromhiveError('NOT_FOUND', `cannot find the added target ${JSON.stringify(id)}`)
  if (others.length > 0) throw new PromhiveError('BAD_REQUEST', `${target.file} has several targets. Edit that file`)
  return target
}

/** The text, or the address with a hidden query that `promhive add` has made of it. */
export async function asListed(text: string, listed: readonly FileTarget[]): Promise<string> {
  if (!/^\s*https?:\/\/.*\?/i.test(text)) return text
  const given = addressOf(parseArgument(text, { isPage: true }))
  return listed.some(({ address }) => address === text || address === given) ? text : withHiddenQuery(given)
}

/**
 * Returns a test for the targets that an argument selects, by their address or their name. A machine
 * matches on all ports, and the URL of an exporter only with its path.
 * @param argument the parsed `text`; null if that is only a name.
 */
function targetFilter(text: string, argument: Argument | null): (target: FileTarget) => boolean {
  const names = argument === null ? [text] : [text, addressOf(argument)]
  const isMachine = argument === null ? withoutPort(text) === text : argument.kind === 'machine'
  const path = argument?.kind === 'exporter' && text.includes('://') ? argument.url.pathname : null

  return ({ address, instance, metricsPath }) => {
    if (path !== null && path !== (metricsPath || '/metrics')) return false
    return [address, instance].some((name) => names.includes(isMachine ? withoutPort(name) : name))
  }
}

/**
 * Throws if there is none.
 * @param given the address or name of a target, or a machine, which stands for all its exporters.
 */
export async function findToRemove(
  given: string,
  listed: readonly FileTarget[],
  files: TargetFiles,
): Promise<FileTarget[]> {
  const text = await asListed(given, listed)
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

  // Of several checks of one address, those with a name of their own are selected by that name
  const ofThisNode = onAllNodes.filter(isOfThisNode)
  const unnamedChecks = ofThisNode.filter(({ address, instance }) => address.includes('://') && instance === address)
  const matching = unnamedChecks.length > 0 ? unnamedChecks : ofThisNode
  if (matching.length === 0) {
    const otherNames = onAllNodes.map(({ instance }) => instance).join(', ')
    const advice = `To remove that of another node, give its name: ${otherNames}`
    throw new PromhiveError('NOT_FOUND', `cannot remove ${text}: ${nodeName} has no such target. ${advice}`)
  }

  // Whole files are changed, so each must come from `promhive add` and have no other targets
  const sharesFile = ({ file }: FileTarget): boolean =>
    listed.some((other) => other.file === file && !matching.includes(other))
  const unremovable = matching.find(
    (target) => (!files.isAdded(target) || sharesFile(target)) && !isOwnNodeExporter(target, listed, files),
  )
  if (unremovable !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot remove ${unremovable.instance}: \`promhive add\` has not written it. Edit ${unremovable.file}`,
    )

  return matching
}

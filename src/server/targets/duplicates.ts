// Compares a new target with those that are listed. Two targets must not have the same name, because their samples and
// alerts would be mixed. One address may have several checks with different options, such as two keywords.
import { isDeepStrictEqual } from 'node:util'
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import { flagOf, settingNames } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject, labelValue } from '../../core/model/labels.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { checkOfLabels, type Check } from '../../ingest/checks/definition.ts'
import type { Change } from './changes.ts'
import { optionsOfRequest, type TargetRequest } from './request.ts'
import { labelOfSetting } from './settings.ts'
import type { FileTarget, NewTarget, TargetFiles } from './target-files.ts'

/** A listed target that is the `same` as a new one, has its address with other `options`, or only its `name`. */
export type Match = Readonly<{ kind: 'same' | 'options' | 'name'; other: FileTarget }>

export function findMatch(target: NewTarget, listed: readonly FileTarget[], files: TargetFiles): Match | null {
  const { address, labels } = target
  const check = checkOfLabels(labelsFromObject({ ...labels, __address__: address }))?.value ?? null
  const atAddress = findAtAddress(target, listed, files)
  const same = atAddress.find(
    (other) =>
      isDeepStrictEqual(optionsOf(other.check), optionsOf(check)) &&
      isDeepStrictEqual(files.secretsOf(other), target.secrets ?? null),
  )
  if (same !== undefined) return { kind: 'same', other: same }

  // A cron job reports under its address, so it cannot have a second check
  const differing = atAddress.find(({ instance }) => instance === labels.instance || check?.kind === 'cron')
  if (differing !== undefined) return { kind: 'options', other: differing }

  const sameNamed = listed.find((other) => other.instance === labels.instance)
  return sameNamed === undefined ? null : { kind: 'name', other: sameNamed }
}

/** The listed target that is the same as the new one. Throws if another target is in its way. */
export function findDuplicate(
  target: NewTarget,
  listed: readonly FileTarget[],
  files: TargetFiles,
): FileTarget | undefined {
  const match = findMatch(target, listed, files)
  if (match?.kind === 'name') throw nameIsTaken(match.other)
  if (match?.kind !== 'options') return match?.other

  const alternative = target.address.startsWith('cron://') ? '' : ', or give this one another name'
  throw new PromhiveError(
    'BAD_REQUEST',
    `cannot add ${target.address}: it is in ${match.other.file} with other options. Replace that check${alternative}`,
    { isReplaceable: true },
  )
}

/** The listed target that has the name of the new one, or else the only one with its address. */
export function findReplaced(target: NewTarget, listed: readonly FileTarget[], files: TargetFiles): FileTarget {
  const { instance } = target.labels
  const sameNamed = listed.filter((other) => other.instance === instance)
  const [replaced, ...others] = sameNamed.length > 0 ? sameNamed : findAtAddress(target, listed, files)
  if (replaced === undefined)
    throw new PromhiveError('NOT_FOUND', `cannot replace ${instance}: there is no such target`)

  const names = [replaced, ...others].map((other) => other.instance).join(', ')
  if (others.length > 0)
    throw new PromhiveError('BAD_REQUEST', `cannot replace ${instance}: give one of the names ${names}`)
  return replaced
}

/** A site of a blackbox exporter is the same as a check without options. */
const optionsOf = (check: Check | null): object => (check === null ? {} : optionsOfRequest(check))

/** The targets at the same address. On loopback, those of other nodes do not count. */
function findAtAddress(target: NewTarget, listed: readonly FileTarget[], files: TargetFiles): FileTarget[] {
  // The path is '' for a target that uses its job's metrics path, both here and in `listed`
  const { instance, __metrics_path__: path = '', [nodeLabelName]: nodeName } = target.labels
  const isExporter = !target.address.includes('://')

  const isOfOtherNode = (other: FileTarget): boolean => {
    if (nodeName === undefined || other.node === nodeName) return false
    if (other.node !== null) return !(files.isOwnNode(other.node) && files.isOwnNode(nodeName))
    // Releases up to 0.9 wrote no node label, but named an added exporter after its node. So such an exporter is
    // another node's if it has a name of its own, and that is not the name of the new target.
    const hasOtherName = other.instance !== other.address && other.instance !== instance
    return isExporter && files.isAdded(other) && hasOtherName
  }
  return listed.filter(
    (other) => other.address === target.address && other.metricsPath === path && !isOfOtherNode(other),
  )
}

function nameIsTaken({ instance, address, node, file }: FileTarget): Error {
  const onNode = node === null ? '' : ` on ${node}`
  const problem = `cannot add ${instance}: it is the name of ${address}${onNode} in ${file}`
  return new PromhiveError('BAD_REQUEST', `${problem}. If this is another target, give another name`)
}

/** Throws if a renamed target would have the name of another. */
export function refuseTakenNames(changes: readonly Change[], unchanged: readonly FileTarget[]): void {
  for (const { old, next } of changes) {
    const holder = unchanged.find(({ instance }) => instance === next.labels.instance)
    if (holder !== undefined && old.instance !== next.labels.instance) throw nameIsTaken(holder)
  }
}

/** Throws if the request has a setting that the listed target lacks, because nothing would be written. */
export function refuseOtherSettings(existing: FileTarget, { labels }: NewTarget, request: TargetRequest): void {
  const labelsByOption = { ...labelOfSetting, machine: machineLabel, team: teamLabel }
  for (const option of [...settingNames, 'machine', 'team'] as const) {
    const label = labelsByOption[option]
    const isThresholdOfOther = option !== 'machine' && option !== 'team' && labels[label] === undefined
    if (request[option] === undefined || isThresholdOfOther) continue
    if (labelValue(existing.labels, label) === (labels[label] ?? '')) continue
    const problem = `cannot add ${existing.instance}: it is in ${existing.file} with another "${flagOf(option)}"`
    throw new PromhiveError('BAD_REQUEST', problem, { isReplaceable: true })
  }
}

/** Says which parts of the request have no effect, because the target is listed already. */
export function notesOnExisting(existing: FileTarget, { labels }: NewTarget, request: TargetRequest): string[] {
  const notes: string[] = []
  if (request.name !== undefined && existing.instance !== labels.instance)
    notes.push(`${existing.instance} keeps its name. To rename it, use "promhive add" with --replace.`)
  if (request.job !== undefined && existing.job !== request.job)
    notes.push(`${existing.instance} keeps its job. To change it, use "promhive add" with --replace.`)

  const nodeName = labels[nodeLabelName]
  if (nodeName !== undefined && existing.node === null && !existing.instance.startsWith(`${nodeName}:`))
    notes.push(
      `${existing.instance} may mean another machine of the hive. To choose this one, give it the label ${nodeLabelName}: ${JSON.stringify(nodeName)}`,
    )
  return notes
}

// Plans the change of added targets: what each keeps, which other targets follow a new name, and the record of their
// former names. Nothing here writes a file.
import { isDeepStrictEqual } from 'node:util'
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import { noTeam } from '../../../protocols/http/targets/target-settings.ts'
import { labelPairs, labelValue } from '../../core/model/labels.ts'
import {
  formerNamesLabel,
  machineLabel,
  settingLabels,
  teamLabel,
  type FormerName,
} from '../../core/model/targets/setting-labels.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import { checkLabel, keptCronLabels, optionLabels } from '../../ingest/checks/definition.ts'
import type { TriedTarget } from './findings.ts'
import { hostOf, isExporter, machineOf, withoutPort } from './machines.ts'
import { namesOf, newPositionOf, positionOf } from './parents.ts'
import type { TargetRequest } from './request.ts'
import { labelOfSetting } from './settings.ts'
import type { FileTarget, NewTarget } from './target-files.ts'

export type Change<Next extends NewTarget = NewTarget> = Readonly<{ old: FileTarget; next: Next }>
export type ChangeOptions = Readonly<{
  /** Gives a cron job a new token, after which its old one is refused. */
  renewsToken?: boolean
  /** The user has named a machine, and not some of its exporters. */
  isWholeMachine?: boolean
}>
type EditedLabels = Record<string, string> & { instance: string }
type EditedChange = Change<Readonly<{ address: string; labels: EditedLabels }>>

/** The labels that follow from a request. People may have added others to a target's file. */
const requestLabels: ReadonlySet<string> = new Set([
  'job',
  'instance',
  '__scheme__',
  '__metrics_path__',
  nodeLabelName,
  machineLabel,
  checkLabel,
  ...Object.values(optionLabels),
  ...Object.values(labelOfSetting),
])

const formerNamesMax = 10

export const editableLabels = ({ labels, instance }: FileTarget): EditedLabels => ({
  ...Object.fromEntries(labelPairs(labels)),
  instance,
})

/** The new target, with what it keeps of the old one: labels added by hand, its node, machine, team and token. */
export function inPlaceOf(
  old: FileTarget,
  target: TriedTarget,
  request: TargetRequest,
  { renewsToken = false }: ChangeOptions,
): TriedTarget {
  const ownLabels = labelPairs(old.labels).filter(([name]) => !requestLabels.has(name))
  const labels: EditedLabels = { ...Object.fromEntries(ownLabels), ...target.labels }
  if (request.team === noTeam) delete labels[teamLabel]

  if (request.job === undefined && hasHandwrittenJob(old, target)) {
    if (old.job === '') delete labels['job']
    else labels['job'] = old.job
  }
  // A name that was written by hand may lack the port
  const isSameExporter = isExporter(old) && old.address === target.address
  if (isSameExporter && request.name === withoutPort(old.instance)) labels.instance = old.instance

  // The node that handles this request need not be the one whose loopback the target means
  const hasSameAddress = old.address === target.address
  if (old.node !== null && (hasSameAddress || nodeLabelName in labels)) labels[nodeLabelName] = old.node
  else if (hasSameAddress) delete labels[nodeLabelName]

  // Another label would begin other series. An exporter that keeps its name at a new address is the same machine
  const keepsName = isExporter(old) && old.instance === labels.instance
  if (request.machine === undefined && (keepsName || hostOf(old.address) === hostOf(target.address))) {
    if (machineOf(old) === '') delete labels[machineLabel]
    else labels[machineLabel] = machineOf(old)
  }

  if (old.check?.kind === 'cron' && optionLabels.tokenHash in labels && !renewsToken)
    Object.assign(labels, keptCronLabels(old.check, target.address))
  return { ...target, labels }
}

/** Whether somebody has changed or deleted the label `job` in a way that no request can describe. */
function hasHandwrittenJob(old: FileTarget, next: NewTarget): boolean {
  if (isExporter(old)) return isExporter(next) && old.job === ''
  const areSites = [old, next].every(({ address }) => /^https?:/.test(address))
  // A site of the blackbox exporter gets no such label
  return areSites && (old.check !== null || old.job !== '')
}

/**
 * Extends the requested changes to the targets that depend on them. The result begins with the requested ones.
 * @param request what the user has given for the first of them.
 * @param others the remaining targets whose files may be written.
 * @param fixed those whose files may not.
 */
export function withFollowers(
  requested: readonly Change[],
  request: TargetRequest,
  { isWholeMachine = false }: ChangeOptions,
  others: readonly FileTarget[],
  fixed: readonly FileTarget[],
): Change[] {
  const changes: EditedChange[] = [
    ...requested.map(({ old, next }) => ({ old, next: { ...next, labels: { ...next.labels } } })),
    ...others.map((old) => ({ old, next: { address: old.address, labels: editableLabels(old) } })),
  ]

  // A node exporter stands for its machine. Other exporters may have names of their own
  const lead = requested.find(({ old }) => isExporter(old) && (isWholeMachine || old.job === 'node'))
  if (lead !== undefined && isExporter(lead.next) && hostOf(lead.old.address) === hostOf(lead.next.address)) {
    const oldName = withoutPort(lead.old.instance)
    const newName = withoutPort(lead.next.labels.instance)
    const oldMachine = machineOf(lead.old) || oldName
    // The label follows the name, unless the user has chosen one
    const followsName = request.machine === undefined && oldMachine === oldName
    const chosenMachine = isWholeMachine ? newPositionOf(lead.next).machine : ''
    const newMachine = followsName ? newName : chosenMachine

    for (const { old, next } of changes) {
      if (areSiblings(old, lead.old) && withoutPort(next.labels.instance) === oldName)
        next.labels.instance = newName + next.labels.instance.slice(oldName.length)
      if (newMachine !== '' && next.labels[machineLabel] === oldMachine) next.labels[machineLabel] = newMachine
    }
  }
  followParents(changes, fixed)

  const differs = ({ old, next }: Change): boolean => !isDeepStrictEqual(positionOf(old), newPositionOf(next))
  return changes.filter((change, index) => index < requested.length || differs(change))
}

const areSiblings = (target: FileTarget, exporter: FileTarget): boolean =>
  isExporter(target) && hostOf(target.address) === hostOf(exporter.address) && target.node === exporter.node

/** Gives the targets that are behind a name which ends with these changes the name that replaces it. */
function followParents(changes: readonly EditedChange[], fixed: readonly FileTarget[]): void {
  const namesAfter = new Set(
    [...changes.map(({ next }) => newPositionOf(next)), ...fixed.map(positionOf)].flatMap(namesOf),
  )
  const newNames = new Map<string, string>()
  for (const { old, next } of changes.toReversed()) {
    const { instance, machine } = newPositionOf(next)
    if (machineOf(old) !== '') newNames.set(machineOf(old), machine || instance)
    newNames.set(old.instance, instance)
  }
  for (const { next } of changes) {
    const behind = next.labels[settingLabels.behind] ?? ''
    if (!namesAfter.has(behind) && newNames.has(behind)) next.labels[settingLabels.behind] = newNames.get(behind)!
  }
}

/**
 * Records the old labels if the change begins other series, so that the target keeps its outage and its history.
 * @param scrapeJob the job that will read the new target.
 */
export function withFormerName<Next extends NewTarget>(
  { old, next }: Change<Next>,
  scrapeJob: string,
  nowMs: number,
): Next {
  const { job = scrapeJob, instance, [machineLabel]: machine = '', [teamLabel]: team = '' } = next.labels
  const oldTeam = labelValue(old.labels, teamLabel)
  const former: FormerName = {
    job: old.job || old.scrapeJob,
    instance: old.instance,
    machine: machineOf(old),
    ...(oldTeam !== team && { team: oldTeam }),
    untilMs: nowMs,
  }
  const keepsName = former.job === job && former.instance === instance && former.machine === machine
  if (keepsName && oldTeam === team) return next

  const formerNames = [...formerNamesOf(old.labels), former].slice(-formerNamesMax)
  return { ...next, labels: { ...next.labels, [formerNamesLabel]: JSON.stringify(formerNames) } }
}

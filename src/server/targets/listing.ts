// The targets in the files of a configuration, each with the request that would add it.
import type { MonitoringSettings } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelValue } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import type { FilesContext } from './context.ts'
import { machineOf } from './machines.ts'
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

export function settingsOf({ labels, scrapeJob }: FileTarget, { config }: TargetFiles): MonitoringSettings {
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

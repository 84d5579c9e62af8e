// Decides which machine a target belongs to. All targets of a machine have its name in the label `machine`, by which
// its outage becomes one notification.
import { noMachine } from '../../../protocols/http/targets/target-settings.ts'
import { labelValue } from '../../core/model/labels.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { addressOf, isOnLoopback, type Argument } from './argument.ts'
import type { TargetRequest } from './request.ts'
import type { FileTarget, TargetFiles } from './target-files.ts'

export const withoutPort = (name: string): string => name.replace(/:\d+$/, '')
export const isExporter = ({ address }: Readonly<{ address: string }>): boolean => !address.includes('://')
/** '' if the target belongs to none. */
export const machineOf = ({ labels }: FileTarget): string => labelValue(labels, machineLabel)

/** The team that all exporters of a machine have; '' if there is none. */
export function teamOfMachine(machine: string, listed: readonly FileTarget[]): string {
  const exporters = listed.filter((target) => machine !== '' && isExporter(target) && machineOf(target) === machine)
  const [team = '', ...otherTeams] = new Set(exporters.map(({ labels }) => labelValue(labels, teamLabel)))
  return otherTeams.length === 0 ? team : ''
}

/** Null for a cron job, whose name is no host. */
export function hostOf(address: string): string | null {
  if (address.startsWith('cron://')) return null
  const host = URL.parse(address.includes('://') ? address : `http://${address}`)?.hostname ?? null
  return host === 'localhost' ? '127.0.0.1' : host
}

/** In a hive, a loopback address means another machine on each node. */
export function targetsOnHost(argument: Argument, listed: readonly FileTarget[], files: TargetFiles): FileTarget[] {
  const host = hostOf(addressOf(argument))
  const onHost = host === null ? [] : listed.filter(({ address }) => hostOf(address) === host)
  if (!isOnLoopback(argument) || files.nodeName === null) return onHost
  return onHost.filter(
    ({ node, instance }) => files.isOwnNode(node) || (node === null && withoutPort(instance) === files.nodeName),
  )
}

/** The machine of a new target; '' for none. */
export function chooseMachine(
  { machine, name }: TargetRequest,
  argument: Argument,
  listed: readonly FileTarget[],
  files: TargetFiles,
): string {
  if (machine !== undefined) return machine === noMachine ? '' : machine

  const onHost = targetsOnHost(argument, listed, files)
  const exporters = onHost.filter((target) => isExporter(target) && (files.isAdded(target) || machineOf(target) !== ''))
  // One host can forward ports to several machines
  if (argument.kind === 'machine' && name !== undefined && exporters.length > 0) return name

  // A site's host may be a proxy, and says nothing about the machine that a user has given to that site
  const others = onHost.filter(({ check }) => check !== null && check.kind !== 'http')
  const known = [...exporters, ...others].map(machineOf).find((label) => label !== '')
  if (known !== undefined) return known
  // Exporters that earlier releases have added lack the label
  if (exporters[0] !== undefined) return withoutPort(exporters[0].instance)

  if (argument.kind === 'site' || argument.kind === 'cron') return ''
  const isNamed = name !== undefined && (argument.kind === 'machine' || argument.kind === 'exporter')
  if (isNamed) return name
  return (isOnLoopback(argument) ? files.nodeName : null) ?? hostOf(addressOf(argument)) ?? ''
}

// `promhive add --replace`: finds the targets that its argument stands for, and tries them with what is given
// and what they keep.
import { nodeLabelName } from '../../../cluster/placement/work-item.ts'
import {
  noSetting,
  settingNames,
  settingsByKind,
  thresholdNames,
} from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { addressOf, isOnLoopback, isOnlyAName, parseArgument } from './argument.ts'
import type { TargetContext } from './context.ts'
import { findReplaced } from './duplicates.ts'
import { exporterTarget } from './trials/exporter-trial.ts'
import { nodeExporterPort } from './exporters.ts'
import { asListed, describeTarget, type ListedTarget } from './listing.ts'
import { hostOf, isExporter, targetsOnHost, withoutPort } from './machines.ts'
import { chosenOptionsOf, parseTarget, type TargetRequest } from './request.ts'
import type { Replacement } from './saving.ts'
import { TargetFiles, type FileTarget, type NewTarget } from './target-files.ts'
import { tryTarget } from './trial.ts'

const portOf = ({ address }: FileTarget): number => Number(address.slice(withoutPort(address).length + 1))

/** `isMachine`: they are the exporters of a machine. */
export type Replacements = Readonly<{ replacements: readonly Replacement[]; isMachine: boolean }>

/** A machine's host or name takes precedence over the name of a check. */
export async function tryReplacements(request: TargetRequest, context: TargetContext): Promise<Replacements> {
  const files = await TargetFiles.open(context)
  const listed = await files.list()
  const ofMachine = await tryExporters(request, listed, files, context)
  if (ofMachine.length > 0) return { replacements: ofMachine, isMachine: true }

  const text = request.target.trim()
  const named = listed.find((target) => !isExporter(target) && target.instance === text && target.address !== text)
  const old = named ?? findReplaced(await identityOf(request, listed, files), listed, files)
  if (!files.isAdded(old))
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot replace ${old.instance}: \`promhive add\` has not written it. Edit ${old.file}`,
    )

  const present = describeTarget(old, null, files)
  const target = named === undefined ? givenTarget(request, present) : present.request.target
  const changed = withKeptOptions({ ...request, target }, present)
  return { replacements: [await tryInPlaceOf(old, changed, files, context)], isMachine: false }
}

/** Without a scheme, the argument is the name or the address of an exporter, and says nothing of its path. */
function givenTarget(request: TargetRequest, { kind, address, request: present }: ListedTarget): string {
  const text = request.target.trim()
  if (text.includes('://')) return text
  // Only a target that was found by --name can have a new address
  if (isOnlyAName(text) || givenName(request) === undefined) return present.target
  return kind === 'exporter' ? present.target.replace(address, text) : text
}

const givenName = ({ name }: TargetRequest): string | undefined => (name === noSetting ? undefined : name)

/** The address and the name that the request would give a target. They select the one that it replaces. */
async function identityOf(
  request: TargetRequest,
  listed: readonly FileTarget[],
  files: TargetFiles,
): Promise<NewTarget> {
  const target = await asListed(request.target.trim(), listed)
  // A keyword that is kept has made a web site even of the URL of /metrics
  const isListedPage = listed.some(({ address }) => address === target)
  const isPage = isListedPage || (request.keyword ?? request.status) !== undefined
  if (isOnlyAName(target) && withoutPort(target) !== target) return { address: target, labels: { instance: target } }
  const argument = isOnlyAName(target) ? null : parseArgument(target, { isPage })
  if (argument === null || argument.kind === 'machine')
    throw new PromhiveError('NOT_FOUND', `cannot replace ${target}: \`promhive add\` has written no such target`)

  const nodeName = isOnLoopback(argument) ? files.nodeName : null
  const name = givenName(request)
  const { address, labels } =
    argument.kind === 'exporter'
      ? exporterTarget(argument.url, '', name ?? nodeName ?? undefined)
      : { address: addressOf(argument), labels: { instance: name ?? addressOf(argument) } }
  return { address, labels: { ...labels, ...(nodeName !== null && { [nodeLabelName]: nodeName }) } }
}

async function tryInPlaceOf(
  old: FileTarget,
  request: TargetRequest,
  files: TargetFiles,
  context: TargetContext,
): Promise<Replacement> {
  const id = files.idOf(old.file)
  const merged = withKeptSettings(request, describeTarget(old, id, files).request)
  return { id, trial: await tryTarget({ ...merged, oldId: id }, context) }
}

/** `none` removes these, like a setting. */
const removableOptions = ['name', 'job', 'keyword', 'status'] as const

/** Adds each old option that the request neither gives nor removes. Another kind of target keeps only its name. */
function withKeptOptions(request: TargetRequest, old: ListedTarget): TargetRequest {
  const { name, job } = old.request
  const keepsKind = request.target === old.request.target || parseTarget(request).kind === old.kind
  const options = { ...(keepsKind && old.check !== null && chosenOptionsOf(old.check)) }
  // Nobody has vouched for the certificate of another host, which may get a login
  if (hostOf(request.target) !== hostOf(old.address)) delete options.insecure
  const { everyMs: _everyMs, schedule: _schedule, ...withoutTiming } = options
  const hasNewTiming = (request.everyMs ?? request.schedule) !== undefined

  const merged = {
    ...(name !== undefined && { name }),
    ...(keepsKind && job !== undefined && { job }),
    ...(hasNewTiming ? withoutTiming : options),
    ...request,
  }
  for (const option of removableOptions) if (request[option] === noSetting) delete merged[option]
  return merged
}

/** Adds each old setting that the request neither gives nor removes. */
function withKeptSettings(request: TargetRequest, old: TargetRequest): TargetRequest {
  const { kind } = parseTarget(request)
  const merged = { ...request }
  for (const name of settingNames) {
    const value = request[name] ?? (settingsByKind[kind].includes(name) ? old[name] : undefined)
    if (value === undefined || value === noSetting) delete merged[name]
    else merged[name] = value
  }
  return merged
}

/**
 * Tries the exporters that a machine has already, because a search of its ports would miss those that are down or on an
 * unusual port. They keep their names and jobs. Returns none if the request is not for a machine that has been added.
 */
async function tryExporters(
  request: TargetRequest,
  listed: readonly FileTarget[],
  files: TargetFiles,
  context: TargetContext,
): Promise<Replacement[]> {
  const text = request.target.trim()
  const argument = isOnlyAName(text) ? null : parseArgument(text, { isPage: true })
  if (argument !== null && argument.kind !== 'machine') return []

  const { ports, ...given } = request
  const added = listed.filter(
    (target) => isExporter(target) && files.isAdded(target) && (ports?.includes(portOf(target)) ?? true),
  )
  const withName = (name: string | undefined): FileTarget[] =>
    added.filter(({ instance }) => withoutPort(instance) === name)

  // The argument is the machine's host or name. Otherwise it is the new host of the machine that has the given name
  const onHost = argument === null ? [] : targetsOnHost(argument, added, files)
  const found = onHost.length > 0 ? onHost : withName(text)
  const isOfCheck = listed.some(({ instance }) => instance === text)
  const hasMoved = found.length === 0 && argument !== null && !isOfCheck
  const exporters = hasMoved ? withName(request.name) : found
  if (request.job !== undefined && exporters.length > 1) {
    const addresses = exporters.map(({ address }) => address).join(', ')
    throw new PromhiveError('BAD_REQUEST', `cannot use one job for several exporters: change one of ${addresses}`)
  }

  const nodeExporters = exporters.filter((target) => target.job === 'node' || portOf(target) === nodeExporterPort)
  const tryExporter = (old: FileTarget): Promise<Replacement> => {
    const present = describeTarget(old, null, files)
    const { target: oldTarget } = present.request
    const target = hasMoved ? oldTarget.replace(old.address, `${argument.url.hostname}:${portOf(old)}`) : oldTarget
    const changed = { ...withKeptOptions({ ...given, target }, present) }
    // Without any node exporter, the trial refuses the thresholds
    if (nodeExporters.length > 0 && !nodeExporters.includes(old))
      for (const threshold of thresholdNames) delete changed[threshold]
    return tryInPlaceOf(old, changed, files, context)
  }
  return Promise.all(exporters.map(tryExporter))
}

// `promhive add --replace`: finds the targets that its argument stands for, and tries them with the new settings.
import { thresholdNames } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isOnlyAName, parseArgument } from './argument.ts'
import type { TargetContext } from './context.ts'
import { nodeExporterPort } from './exporters.ts'
import { describeTarget, findByText } from './listing.ts'
import { isExporter, targetsOnHost, withoutPort } from './machines.ts'
import type { TargetRequest } from './request.ts'
import type { Replacement } from './saving.ts'
import { TargetFiles, type FileTarget } from './target-files.ts'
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

  const name = request.target.trim()
  if (givesOnlyTeam(request)) {
    const [old, ...others] = (await findByText(name, listed, files, 'replace')) as [FileTarget, ...FileTarget[]]
    const names = [old, ...others].map(({ instance }) => instance).join(', ')
    if (others.length > 0)
      throw new PromhiveError('BAD_REQUEST', `cannot replace ${old.address}: give one of the names ${names}`)
    return { replacements: [await tryWithTeam(old, request.team, files, context)], isMachine: false }
  }

  const check = listed.find((target) => !isExporter(target) && target.instance === name && target.address !== name)
  if (check === undefined)
    return { replacements: [{ id: null, trial: await tryTarget(request, context) }], isMachine: false }
  if (!files.isAdded(check))
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot replace ${name}: \`promhive add\` has not written it. Edit ${check.file}`,
    )

  const trial = await tryTarget({ name, ...request, target: check.address }, context)
  return { replacements: [{ id: files.idOf(check.file), trial }], isMachine: false }
}

/** Such a request only says who is notified. It must not cost a target its keyword, its login or its thresholds. */
function givesOnlyTeam(request: TargetRequest): request is TargetRequest & Readonly<{ team: string }> {
  const { target: _, team, ...others } = request
  return team !== undefined && Object.keys(others).length === 0
}

async function tryWithTeam(
  old: FileTarget,
  team: string,
  files: TargetFiles,
  context: TargetContext,
): Promise<Replacement> {
  const id = files.idOf(old.file)
  const { request } = describeTarget(old, id, files)
  return { id, trial: await tryTarget({ ...request, team, keepsLoginOf: id }, context) }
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
  if (givesOnlyTeam(given)) return Promise.all(found.map((old) => tryWithTeam(old, given.team, files, context)))
  if (request.job !== undefined && exporters.length > 1) {
    const addresses = exporters.map(({ address }) => address).join(', ')
    throw new PromhiveError('BAD_REQUEST', `cannot use one job for several exporters: change one of ${addresses}`)
  }

  const nodeExporters = exporters.filter((target) => target.job === 'node' || portOf(target) === nodeExporterPort)
  const tryExporter = async (old: FileTarget): Promise<Replacement> => {
    const { target, name, job } = describeTarget(old, null, files).request
    const changed = {
      ...(name !== undefined && { name }),
      ...(job !== undefined && { job }),
      ...given,
      target: hasMoved ? target.replace(old.address, `${argument.url.hostname}:${portOf(old)}`) : target,
    }
    // Without any node exporter, the trial refuses the thresholds
    if (nodeExporters.length > 0 && !nodeExporters.includes(old))
      for (const threshold of thresholdNames) delete changed[threshold]
    return { id: files.idOf(old.file), trial: await tryTarget(changed, context) }
  }
  return Promise.all(exporters.map(tryExporter))
}

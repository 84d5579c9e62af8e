// `promhive add HOST --replace`: tries the exporters that a machine has already, with new settings. A search of its
// ports would miss those that are down or on an unusual port.
import { thresholdNames } from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { parseArgument } from './argument.ts'
import type { TargetContext } from './context.ts'
import { nodeExporterPort } from './exporters.ts'
import { describeTarget } from './listing.ts'
import { isExporter, targetsOnHost, withoutPort } from './machines.ts'
import type { TargetRequest } from './request.ts'
import type { Replacement } from './saving.ts'
import { TargetFiles, type FileTarget } from './target-files.ts'
import { tryTarget } from './trial.ts'

const portOf = ({ address }: FileTarget): number => Number(address.slice(withoutPort(address).length + 1))

/** Returns none if the request is not for a machine that has been added. The exporters keep their names and jobs. */
export async function tryMachineChange(request: TargetRequest, context: TargetContext): Promise<Replacement[]> {
  const argument = parseArgument(request.target, { isPage: true })
  if (argument.kind !== 'machine') return []

  const files = await TargetFiles.open(context)
  const { ports, ...given } = request
  const added = (await files.list()).filter(
    (target) => isExporter(target) && files.isAdded(target) && (ports?.includes(portOf(target)) ?? true),
  )
  const withName = (name: string | undefined): FileTarget[] =>
    added.filter(({ instance }) => withoutPort(instance) === name)

  // The argument is the machine's host or name. Otherwise it is the new host of the machine that has the given name
  const onHost = targetsOnHost(argument, added, files)
  const found = onHost.length > 0 ? onHost : withName(request.target.trim())
  const hasMoved = found.length === 0
  const exporters = hasMoved ? withName(request.name) : found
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

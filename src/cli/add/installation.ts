// Finds the installation on which `promhive add`, `remove` and `list` work: its configuration, and its server's flags.
import { existsSync, readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import type { ConfigFiles } from '../../config/config-files.ts'
import { findFlagValue } from '../../config/flag-parser.ts'
import { serviceDirectory, targetDirectories } from '../../config/init-layout.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { serviceEnvironment } from '../init/service-environment.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { flagsIn, startFile } from '../init/start-file.ts'
import { splitWords } from '../init/systemd-words.ts'

export type Installation = Readonly<{
  configFile: string
  /** Whether this machine's systemd service reads that file. */
  isService: boolean
  /** Those of the server; none if they are unknown. */
  flags: readonly string[]
  /** The variables of this machine's service. */
  serviceVariables: ReadonlyMap<string, string>
}>

/**
 * Without a `given` directory, uses the working directory if it has a folder for added targets, or else the
 * configuration of the service. After `promhive migrate`, that is the file which Prometheus had.
 */
export function findInstallation(given: string | undefined, files: ConfigFiles): Installation {
  const hasTargets = Object.values(targetDirectories).some((path) => existsSync(path))
  const directory = resolve(given ?? (hasTargets || !existsSync(serviceDirectory) ? '.' : serviceDirectory))

  const serviceVariables = serviceEnvironment(files).variables
  const serviceFlags = splitWords(serviceVariables.get('ARGS') ?? '')
  const namedFile = findFlagValue(serviceFlags, 'config.file') ?? ''
  const serviceFile = isAbsolute(namedFile) ? resolve(namedFile) : join(serviceDirectory, 'prometheus.yml')
  const isService = directory === serviceDirectory || directory === dirname(serviceFile)

  const configFile = isService ? serviceFile : join(directory, 'prometheus.yml')
  if (!existsSync(configFile))
    throw new PromhiveError('NOT_FOUND', `cannot find ${configFile}: run \`promhive init\` first, or give --directory`)

  const readStartFile = (): string => unlessAbsent(() => decodeText(readFileSync(join(directory, startFile)))) ?? ''
  return { configFile, isService, flags: isService ? serviceFlags : flagsIn(readStartFile()), serviceVariables }
}

export function lookbackOf({ flags }: Installation): number {
  return parseDuration(findFlagValue(flags, 'query.lookback-delta') || '5m').ms
}

/**
 * The node's name in a hive with external NATS servers; null for any other server. Such a node shares no files, and so
 * writes no marker with its name. A node's default name is `host:port`. This returns only the host then, which the
 * label `__promhive_node__` accepts too.
 */
export function externalNodeName({ flags }: Installation): string | null {
  if (!findFlagValue(flags, 'cluster.nats')) return null
  return findFlagValue(flags, 'cluster.name') || hostname()
}

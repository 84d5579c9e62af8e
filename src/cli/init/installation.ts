// Finds the server on which a command such as `add`, `notify`, `user` or `backup` works, and reads its flags.
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { ConfigFiles } from '../../config/config-files.ts'
import { findFlagValue } from '../../config/flag-parser.ts'
import { targetDirectories } from '../../config/init-layout.ts'
import { processEnvironment } from '../../config/node/environment.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isDenied, unlessAbsent, unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import type { Permissions } from '../../core/ports/node/files/write-atomically.ts'
import type { Environment } from '../../core/yaml/environment.ts'
import { parseServiceFlags, withArguments } from '../join/service-flags.ts'
import { olderSetupFlags } from './older-setup.ts'
import { serviceArguments } from './service-arguments.ts'
import { serviceEnvironment, type ServiceEnvironment } from './service-environment.ts'
import { dataDirectory, flagsFile, serviceDirectory } from './setup.ts'
import { flagsIn, isOfOtherUser, startFile, startFileText, withAddedFlags } from './start-file.ts'
import { splitWords } from './systemd-words.ts'

export type Installation = Readonly<{
  isService: boolean
  /** Where new files go. */
  directory: string
  /** Relative paths in the flags begin here. */
  workingDirectory: string
  args: readonly string[]
  flags: ServeFlags
  /** The file for `args`. Its `bytes` are null if it is missing, or if this user may not read the service's. */
  flagsFile: Readonly<{ path: string; bytes: Uint8Array | null }>
  env: Environment
  /** What the service's unit sets; empty for a directory. */
  serviceVariables: ReadonlyMap<string, string>
}>

/** The files on which a command can work without knowing the server's flags, by the flag that would name them. */
const usualFiles = { 'config.file': 'prometheus.yml', 'alertmanager.config.file': 'alertmanager.yml' } as const
type FileFlag = keyof typeof usualFiles

/**
 * Looks in the `given` directory, by default the working directory. The first that applies is the result:
 * 1. the directory, if it has a record of flags;
 * 2. the service, if the directory has its files. After `promhive migrate`, that may be the directory of Prometheus;
 * 3. the directory, if it has the file that is `sufficient` for the command;
 * 4. the service, if no directory is given.
 */
export function findInstallation(given: string | undefined, files: ConfigFiles, sufficient?: FileFlag): Installation {
  const directory = resolve(given ?? '.')
  const recorded = directory === serviceDirectory ? null : recordedInstallation(directory)
  if (recorded !== null) return recorded

  const environment = serviceEnvironment(files)
  const serviceArgs = argumentsOf(environment)
  const serviceFile = findFlagValue(serviceArgs, sufficient ?? 'config.file') ?? ''
  const hasService = existsSync(flagsFile) || existsSync(join(serviceDirectory, usualFiles['config.file']))
  const hasServiceFiles = directory === serviceDirectory || directory === dirname(serviceFile)
  if (hasService && hasServiceFiles) return serviceInstallation(environment)

  const defaultsToService = hasService && given === undefined
  // A separate Alertmanager may run beside the service. A prometheus.yml without added targets is more likely a copy
  const hasTargets = Object.values(targetDirectories).some((path) => existsSync(join(directory, path)))
  const yieldsToService = defaultsToService && sufficient === 'config.file' && !hasTargets
  if (sufficient !== undefined && !yieldsToService && existsSync(join(directory, usualFiles[sufficient])))
    return directoryInstallation(directory, [`--${sufficient}=${usualFiles[sufficient]}`], null)
  if (defaultsToService) return serviceInstallation(environment)

  throw new PromhiveError(
    'NOT_FOUND',
    `cannot find ${startFile} in ${directory}: run \`promhive init\` first, or give --directory. ` +
      'For another server, write its flags to that file, one on each line',
  )
}

/** Like `findInstallation`, for commands that handle a server's secrets. Refuses everybody but its owner. */
export function findOwnInstallation(
  given: string | undefined,
  files: ConfigFiles,
  sufficient?: FileFlag,
): Installation {
  const installation = findInstallation(given, files, sufficient)
  const { path } = installation.flagsFile
  if (installation.isService) {
    if (process.getuid?.() !== 0)
      throw new PromhiveError('BAD_REQUEST', 'cannot read the files of the service: run this command with sudo')
    if (serviceArguments(files) === null) throw new PromhiveError('NOT_FOUND', `cannot find ARGS in ${path}`)
  } else if (isOfOtherUser(path)) {
    throw new PromhiveError('BAD_REQUEST', `${path} belongs to another user: run this command as that user`)
  }
  return installation
}

/** Null if the directory has neither `startFile` nor the comment in which an earlier release has left the flags. */
function recordedInstallation(directory: string): Installation | null {
  const bytes = readIfPresent(join(directory, startFile))
  const args = bytes === null ? olderSetupFlags(directory) : flagsIn(decodeText(bytes))
  return args && directoryInstallation(directory, args, bytes)
}

function directoryInstallation(directory: string, args: readonly string[], bytes: Uint8Array | null): Installation {
  const path = join(directory, startFile)
  return {
    isService: false,
    directory,
    workingDirectory: directory,
    args,
    flags: parseServiceFlags(args, path),
    flagsFile: { path, bytes },
    env: processEnvironment,
    serviceVariables: new Map(),
  }
}

function serviceInstallation(environment: ServiceEnvironment): Installation {
  const args = argumentsOf(environment)
  return {
    isService: true,
    directory: serviceDirectory,
    workingDirectory: dataDirectory,
    args,
    flags: parseServiceFlags(args),
    flagsFile: { path: flagsFile, bytes: unlessUnusable(() => readFileSync(flagsFile)) },
    env: environment.next,
    serviceVariables: environment.variables,
  }
}

/** A user who may not read the service's flags can still list the targets in the file that `promhive init` wrote. */
function argumentsOf({ variables }: ServiceEnvironment): string[] {
  const value = variables.get('ARGS')
  return value === undefined ? [`--config.file=${serviceDirectory}/prometheus.yml`] : splitWords(value)
}

export function readIfPresent(path: string): Uint8Array | null {
  try {
    return unlessAbsent(() => readFileSync(path))
  } catch (thrown) {
    if (!isDenied(thrown)) throw thrown
    throw new PromhiveError('BAD_REQUEST', `cannot read ${path}: run this command as its owner`, {}, thrown)
  }
}

/** The absolute path for a flag's value. */
export const pathOf = ({ workingDirectory }: Installation, flagValue: string): string =>
  resolve(workingDirectory, flagValue)

/** The value with which a flag names a new file. A directory's flags are relative, so that it can be moved. */
export const flagValueFor = ({ isService, directory }: Installation, name: string): string =>
  isService ? join(directory, name) : name

/** The same as `promhive init` gives a file. The service reads secrets through the group of its data directory. */
export function permissionsOf({ isService }: Installation, { isSecret }: Readonly<{ isSecret: boolean }>): Permissions {
  if (!isSecret) return { mode: 0o644 }
  return isService ? { mode: 0o640, gid: statSync(dataDirectory).gid } : { mode: 0o600 }
}

export function flagsChange(installation: Installation, addedFlags: readonly string[]): FileChange {
  const { isService, args } = installation
  const { path, bytes: before } = installation.flagsFile
  if (before === null) {
    const permissions = permissionsOf(installation, { isSecret: false })
    return { path, before, text: startFileText([...args, ...addedFlags]), permissions }
  }
  const text = decodeText(before)
  if (!isService) return { path, before, text: withAddedFlags(text, addedFlags) }

  // `args` may come from a drop-in, whose secrets must not be copied to this file
  const ownArgs = serviceArguments({ readFile: () => before }) ?? []
  return { path, before, text: withArguments(text, [...ownArgs, ...addedFlags]) }
}

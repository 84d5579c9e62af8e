// `promhive check` in a clone of an installation, as in CI. It lacks the files that .gitignore covers.
//
// A directory counts as a clone only if it has neither data nor the secrets of channels or logins. So the check still
// fails for a server that has lost one. The server itself never accepts a missing secret.
import { basename, dirname, relative, resolve } from 'node:path'
import { isSecretFile } from '../../config/alertmanager/secret-files.ts'
import { secretsDirectory, selfScrapePasswordFile, serviceDirectory, startFile } from '../../config/init-layout.ts'
import { processEnvironment } from '../../config/node/environment.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { Environment } from '../../core/yaml/environment.ts'
import { serviceArguments } from '../init/service-arguments.ts'
import { flagsFile } from '../init/setup.ts'
import { flagsIn } from '../init/start-file.ts'
import { parseServiceFlags } from '../join/service-flags.ts'
import type { CheckIo } from '../tool/check/io.ts'
import { dataPathOf, isPreparedForGit } from './ignore-file.ts'
import { allPrivatePaths } from './private-files.ts'

/** Valid as a URL, a token and a password. */
const standIn = 'https://secret.invalid/'

export type Clone = Readonly<{
  args: readonly string[]
  /** Both have stand-ins for the missing secrets. */
  io: CheckIo
  env: Environment
  /** Whether a file that the flags or the configuration name is missing on purpose. */
  lacks: (path: string) => boolean
  /** The files and variables that the check has needed, and the clone lacks. */
  unchecked: ReadonlySet<string>
}>

/** Null unless the working directory is a clone. */
export function findClone(realIo: CheckIo): Clone | null {
  const directory = resolve('.')
  if (directory === serviceDirectory || !isPreparedForGit(directory)) return null

  // The files of a service name each other by absolute paths
  const isOfService = !realIo.exists(startFile)
  const local = (path: string): string =>
    isOfService && path.startsWith(`${serviceDirectory}/`) ? relative(serviceDirectory, path) : path
  const readFile: CheckIo['readFile'] = (path) => realIo.readFile(local(path))
  const exists: CheckIo['exists'] = (path) => realIo.exists(local(path))
  if (isOfService && !exists(flagsFile)) return null

  const localArgs = (): string[] | undefined =>
    serviceArguments({ readFile })?.map((arg) => arg.replace(`${serviceDirectory}/`, ''))
  const args = isOfService ? localArgs() : flagsIn(decodeText(readFile(startFile)))
  if (args === undefined) return null
  const flags = parseServiceFlags(args)
  const hasData = !isOfService && exists(dataPathOf(flags))
  if (hasData || exists(secretsDirectory) || exists(selfScrapePasswordFile)) return null

  const unchecked = new Set<string>()
  const requiredVariables = new Set<string>()
  const readOrStandIn = (path: string): Uint8Array => {
    if (isSecretFile(`${basename(dirname(path))}/${basename(path)}`) && !exists(path)) {
      unchecked.add(relative(directory, local(path)))
      return Buffer.from(standIn)
    }
    const bytes = readFile(path)
    for (const [, name] of Buffer.from(bytes)
      .toString()
      .matchAll(/\$\{env:(\w+)\}/g))
      requiredVariables.add(name!)
    return bytes
  }
  const glob: CheckIo['glob'] = (pattern, warn) => realIo.glob(local(pattern), warn)
  const privatePaths = allPrivatePaths(flags, { readFile, glob, env: processEnvironment }, directory)
  return {
    args,
    io: { ...realIo, readFile: readOrStandIn, exists, glob },
    env(name) {
      const value = processEnvironment(name)
      if (value !== undefined || !requiredVariables.has(name)) return value
      unchecked.add(`the variable ${name}`)
      return standIn
    },
    lacks(path) {
      const isLacking = path !== '' && privatePaths.includes(resolve(path)) && !exists(path)
      if (isLacking) unchecked.add(local(path).replace(`${directory}/`, ''))
      return isLacking
    },
    unchecked,
  }
}

// --config.expand-env, for the tools that read a configuration file.
import { resolve } from 'node:path'
import { Option } from 'commander'
import type { ConfigFiles } from '../../config/config-files.ts'
import { processEnvironment } from '../../config/node/environment.ts'
import type { Environment } from '../../core/yaml/environment.ts'
import { serviceArguments } from '../init/service-arguments.ts'
import { serviceEnvironment } from '../init/service-environment.ts'

export type ExpandEnvFlag = Readonly<{ 'config.expandEnv': boolean }>

export const expandEnvOption = (): Option =>
  new Option(
    '--config.expand-env',
    'replace ${env:NAME} in configuration files, as a server with this flag does',
  ).default(false)

/** The variables to expand in a file; undefined if it is read as written. */
export type FileEnvironment = (file: string) => Environment | undefined

/**
 * For root, the files of this machine's service get the service's variables, even without the flag. A test notification
 * then uses the same token as a real one. With the flag, the caller's own variables come first.
 */
export function environmentOf(flags: ExpandEnvFlag, disk: ConfigFiles): FileEnvironment {
  const callerEnvironment = flags['config.expandEnv'] ? processEnvironment : undefined
  return (file) => {
    const isRoot = process.getuid?.() === 0
    if (!isRoot || !isExpandedByService(file, disk)) return callerEnvironment

    // `next` gives the variables that the service's next start would get
    const { next } = serviceEnvironment(disk)
    return (name) => callerEnvironment?.(name) ?? next(name)
  }
}

function isExpandedByService(file: string, disk: ConfigFiles): boolean {
  const args = serviceArguments(disk) ?? []
  const path = resolve(file)
  return args.includes('--config.expand-env') && args.some((arg) => arg === path || arg.endsWith(`.file=${path}`))
}

// --config.expand-env, for the tools that read a configuration file.
import { Option } from 'commander'
import { environmentIf } from '../../config/node/environment.ts'
import type { Environment } from '../../yaml/environment.ts'

export type ExpandEnvFlag = Readonly<{ 'config.expandEnv': boolean }>

export const expandEnvOption = (): Option =>
  new Option(
    '--config.expand-env',
    'replace ${env:NAME} in configuration files, as a server with this flag does',
  ).default(false)

export const environmentOf = (flags: ExpandEnvFlag): Environment | undefined => environmentIf(flags['config.expandEnv'])

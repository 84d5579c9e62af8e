// The environment of this process, for configuration files.
import type { Environment } from '../../core/yaml/environment.ts'

export const processEnvironment: Environment = (name) =>
  Object.hasOwn(process.env, name) ? process.env[name] : undefined

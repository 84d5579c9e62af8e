// Finds what git must ignore in an installation that exists, from its flags and its configuration.
import { dirname } from 'node:path'
import type { NamedPaths } from '../../../protocols/bus/member-messages.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { namedPaths } from '../../config/node/named-paths.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import { pathOf, type Installation } from '../init/installation.ts'
import { ignoreChange, privatePathsOf } from './ignore-file.ts'

/** After `migrate`, the configuration is in other directories than the flags, so there may be several files. */
export function ignoreChangesOf(installation: Installation, files: ConfigFiles): FileChange[] {
  const { flags, env, workingDirectory } = installation
  const named = namedPaths(flags, files, env, workingDirectory)
  const paths = [...privatePathsOf(flags, workingDirectory), ...privateFilesIn(named)]
  const mainFiles = [flags['config.file'], flags['alertmanager.config.file']].filter((value) => value !== '')
  const directories = new Set([installation.directory, ...mainFiles.map((file) => dirname(pathOf(installation, file)))])
  return [...directories].flatMap((directory) => ignoreChange(directory, paths) ?? [])
}

/** Passwords, tokens, keys and logs that a configuration names. Its parts are YAML. */
export function privateFilesIn({ files, certificates, logs }: NamedPaths): string[] {
  return [...files.filter((path) => !/\.ya?ml$/.test(path)), ...certificates, ...logs]
}

// Finds what git must ignore in an installation that exists, from its flags and its configuration.
import { dirname } from 'node:path'
import type { NamedPaths } from '../../../protocols/bus/member-messages.ts'
import type { ConfigFiles, ConfigSource } from '../../config/config-files.ts'
import { namedPaths } from '../../config/node/named-paths.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import type { FileChange } from '../../core/ports/node/files/replace-files.ts'
import { pathOf, type Installation } from '../init/installation.ts'
import { ignoreChange, privatePathsOf } from './ignore-file.ts'

/** After `migrate`, the configuration is in other directories than the flags, so there may be several files. */
export function ignoreChangesOf(installation: Installation, files: ConfigFiles): FileChange[] {
  const { flags, env, workingDirectory } = installation
  const paths = allPrivatePaths(flags, { ...files, env }, workingDirectory)
  const mainFiles = [flags['config.file'], flags['alertmanager.config.file']].filter((value) => value !== '')
  const directories = new Set([installation.directory, ...mainFiles.map((file) => dirname(pathOf(installation, file)))])
  return [...directories].flatMap((directory) => ignoreChange(directory, paths) ?? [])
}

/** What the flags and the configuration name. The paths are absolute. */
export function allPrivatePaths(flags: ServeFlags, source: ConfigSource, workingDirectory: string): string[] {
  const named = namedPaths(flags, source, source.env, workingDirectory)
  return [...new Set([...privatePathsOf(flags, workingDirectory), ...privateFilesIn(named)])]
}

/** Passwords, tokens, keys and logs that a configuration names. */
export const privateFilesIn = (named: NamedPaths): string[] => [
  ...passwordFilesIn(named),
  ...named.certificates,
  ...named.logs,
]

/** The other files are parts of the configuration, which are YAML. */
export const passwordFilesIn = ({ files }: NamedPaths): string[] => files.filter((path) => !/\.ya?ml$/.test(path))

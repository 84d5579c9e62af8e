// Fetches the configuration of a hive's member for `join` and `cluster pull`, and finds what this machine would still
// lack. The files are written as root, so the paths that the member sends are checked.
// `serviceDirectory` is /etc/promhive. An "outside" file is one that the configuration names at another place.
import { basename, dirname, join, resolve } from 'node:path'
import type {
  FileElsewhere,
  NamedPaths,
  ServiceFile,
  ServiceFiles,
  ServiceVariables,
} from '../../../protocols/bus/member-messages.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { parseAccessConfig } from '../../config/access-config.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { messagesFile, serviceDirectory } from '../../config/init-layout.ts'
import { namedPaths } from '../../config/node/named-paths.ts'
import type { Address } from '../../core/model/net/address.ts'
import type { MemberClient } from '../../../cluster/nats/managed/member-client.ts'
import { digestOf, isCopied, isOutside } from '../../server/hive/managed/service-files.ts'
import { ignoreFileName, privatePathsOf, withIgnored } from '../git/ignore-file.ts'
import { privateFilesIn } from '../git/private-files.ts'
import { readEnvironmentFile, serviceArguments } from '../init/service-arguments.ts'
import { dataDirectory, flagsFile, variablesFile } from '../init/setup.ts'
import type { MachineFiles } from './machine-files.ts'
import type { CommandDependencies } from './node-service.ts'
import { parseServiceFlags } from './service-flags.ts'

export type MemberFiles = Readonly<{
  /**
   * The files in `serviceDirectory`, with relative paths. The file with the flags is not among them, because it differs
   * between machines.
   */
  files: readonly ServiceFile[]
  /** Paths that the member could not read. */
  skipped: readonly string[]
  /** All paths that the member's flags and configuration name. */
  named: NamedPaths
  /** The files of `named` outside `serviceDirectory`. */
  outside: ServiceFiles
  /** Digests of the outside files with jobs, rules or routes, which must be equal on all nodes. */
  elsewhere: readonly FileElsewhere[]
  variables: ServiceVariables
  /** The file with the member's flags. */
  flags: ServiceFile
  /** The command-line arguments in that file. */
  args: string[]
}>

export const contentOf = ({ base64 }: ServiceFile): Buffer => Buffer.from(base64, 'base64')
export const isFlagsFile = ({ path }: ServiceFile): boolean => path === basename(flagsFile)

/** True also if the member has not sent its access file. */
export function mayHaveSingleSignOn({ args, files, outside }: MemberFiles): boolean {
  const path = parseServiceFlags(args)['web.access.file']
  if (path === '') return false
  const file = [...files, ...outside.files].find((sent) => resolve(serviceDirectory, sent.path) === path)
  return file === undefined || parseAccessConfig(decodeText(contentOf(file)), path).config?.oidc !== null
}

export async function fetchFiles(
  client: MemberClient,
  member: Address,
  { io }: CommandDependencies,
): Promise<MemberFiles> {
  const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot copy the configuration: ${why}`)
  const { files, skipped, elsewhere, named, outside, variables } = await client.send(member, 'serviceFiles', null)

  // A path must be one of those that are copied from the service's directory, or a normalized absolute one outside it
  const isValidOutsidePath = (path: string): boolean => path === resolve(path) && isOutside(path)
  const forbidden =
    files.find(({ path }) => !isCopied(path)) ?? outside.files.find(({ path }) => !isValidOutsidePath(path))
  if (forbidden !== undefined) throw refusal(`the member has sent the forbidden path ${JSON.stringify(forbidden.path)}`)

  const flags = files.find(isFlagsFile)
  const args = flags && serviceArguments({ readFile: () => contentOf(flags) })
  if (!flags || !args)
    throw refusal(`the member cannot read ARGS in its ${flagsFile}, so let the group of its service read that file`)

  for (const path of skipped)
    io.printError(`${join(serviceDirectory, path)} is not copied: the member cannot read it as a file.`)

  return { files: files.filter((file) => file !== flags), skipped, named, outside, elsewhere, variables, flags, args }
}

/** The paths that a service with these command-line arguments names in its flags and configuration. */
export function namedByService(args: readonly string[], files: ConfigFiles): NamedPaths {
  const variables = new Map(
    [flagsFile, variablesFile].flatMap((path) => [...readEnvironmentFile(path, files).variables]),
  )
  return namedPaths(parseServiceFlags(args), files, (name) => variables.get(name))
}

/** Hidden files are not copied. So this writes .gitignore for the files of a member that is prepared for git. */
export function keepOutOfGit(args: readonly string[], files: MachineFiles, gid: number): void {
  const flags = parseServiceFlags(args)
  const routesDirectory = dirname(resolve(dataDirectory, flags['alertmanager.config.file']))
  if (!files.exists(join(routesDirectory, messagesFile))) return

  const paths = [...privatePathsOf(flags, dataDirectory), ...privateFilesIn(namedByService(args, files))]
  for (const directory of new Set([serviceDirectory, routesDirectory])) {
    const path = join(directory, ignoreFileName)
    const oldText = files.exists(path) ? decodeText(files.readFile(path)) : ''
    const text = withIgnored(oldText, directory, paths)
    if (text !== oldText) files.replace(path, text, { mode: 0o644, gid })
  }
}

/** What would be wrong on this machine after these writes outside the service's directory, each with its remedy. */
export function remainingProblems(
  fetched: MemberFiles,
  writes: readonly ServiceFile[],
  machineFiles: MachineFiles,
): string[] {
  const { files, named, elsewhere } = fetched
  const writtenPaths = new Set([...files, ...writes].map(({ path }) => resolve(serviceDirectory, path)))
  // The digest is '' if the file was removed from the member after its last reload
  const compared = elsewhere.filter(({ path, digest }) => !writtenPaths.has(path) && digest !== '')
  const problems: string[] = []

  const differing = compared.filter(
    ({ path, digest }) => machineFiles.exists(path) && digestOf(machineFiles.locate(path)) !== digest,
  )
  if (differing.length > 0)
    problems.push(
      `this machine has its own version of ${differing.map(({ path }) => path).join(', ')}, which is not overwritten, so move that away`,
    )

  // Check the named files now, because a missing secret of a receiver would show only at the first notification
  const needed = new Set([...named.files, ...named.certificates, ...compared.map(({ path }) => path)])
  const missing = [...needed].filter((path) => !writtenPaths.has(path) && !machineFiles.exists(path))
  if (missing.length > 0) problems.push(`the configuration needs ${missing.join(', ')}, so copy that from a member`)
  return problems
}

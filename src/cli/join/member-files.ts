// Fetches the configuration directory of a hive's member for `join` and `cluster pull`, and finds the files outside of
// it that this machine needs too. The files are written as root, so the paths that the member sends are checked.
import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { FileElsewhere, ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { PromhiveError } from '../../base/errors.ts'
import { serviceDirectory } from '../../config/init-layout.ts'
import type { Address } from '../../model/net/address.ts'
import type { MemberClient } from '../../server/hive/managed/member-client.ts'
import { digestOf, isCopied } from '../../server/hive/managed/service-files.ts'
import { serviceArguments } from '../init/local-service.ts'
import { flagsFile } from '../init/setup.ts'
import { namedFiles } from '../migrate/named-files.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { sharedWords } from './service-flags.ts'

export type MemberFiles = Readonly<{
  /** Paths are relative to `serviceDirectory`. Lacks the file with the flags, which differs between machines. */
  files: readonly ServiceFile[]
  /** Paths that the member could not read. */
  skipped: readonly string[]
  /** Paths and digests of the member's configuration files outside that directory. These files are not copied. */
  elsewhere: readonly FileElsewhere[]
  /** The file with the member's flags. */
  flags: ServiceFile
  /** The command-line arguments in that file. */
  words: string[]
}>

export const contentOf = ({ base64 }: ServiceFile): Buffer => Buffer.from(base64, 'base64')
export const isFlagsFile = ({ path }: ServiceFile): boolean => path === basename(flagsFile)

export async function fetchFiles(
  client: MemberClient,
  member: Address,
  io: Pick<ToolIo, 'printError'>,
): Promise<MemberFiles> {
  const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot copy the configuration: ${why}`)
  const { files, skipped, elsewhere } = await client.send(member, 'serviceFiles', null)
  const forbidden = files.find(({ path }) => !isCopied(path))
  if (forbidden !== undefined) throw refusal(`the member has sent the forbidden path ${JSON.stringify(forbidden.path)}`)

  const flags = files.find(isFlagsFile)
  const words = flags && serviceArguments({ readFile: () => contentOf(flags) })
  if (!flags || !words)
    throw refusal(`the member cannot read ARGS in its ${flagsFile}, so let the group of its service read that file`)

  for (const path of skipped)
    io.printError(`${join(serviceDirectory, path)} is not copied: the member cannot read it as a file.`)
  return { files: files.filter((file) => file !== flags), skipped, elsewhere, flags, words }
}

/** Names the files of `elsewhere` that are missing or different on this machine, and the remedy; null if none. */
export function differencesElsewhere({ elsewhere }: MemberFiles): string | null {
  const differing = elsewhere.filter(({ path, digest }) => digestOf(path) !== digest).map(({ path }) => path)
  if (differing.length === 0) return null

  const directories = [...new Set(differing.map((path) => dirname(path)))]
  return `only ${serviceDirectory} is copied, and this machine lacks the member's version of ${differing.join(', ')}, so copy ${directories.join(', ')} from there`
}

/** Files that the flags or the configuration name, and that are not copied. */
export function neededFiles({ files, elsewhere, words }: MemberFiles): string[] {
  const yamlWithoutComments = files
    .filter(({ path }) => /\.ya?ml$/.test(path))
    .map((file) => String(contentOf(file)).replace(/(^|\s)#.*/g, ''))
  // Absolute paths under keys such as `password_file`. Log files are left out, because the server creates them
  const inFiles = Array.from(
    yamlWithoutComments.join('\n').matchAll(/(?<!_log)_file["']?: +["']?(\/[^\s"',}]+)/g),
    ([, path]) => path!,
  )

  // Likewise for flags such as `--web.config.file`, without the file in which the Pushgateway stores its metrics
  const inFlags = sharedWords(words).flatMap((word) => /(?<!persistence)[.-]file=(\/.*)/.exec(word)?.[1] ?? [])

  // Configuration files outside the directory may name secrets, whose absence would show only at the first page
  const inFilesElsewhere = elsewhere
    .flatMap(({ path }) => (inFlags.includes(path) && digestOf(path) !== '' ? namedFiles(path) : []))
    .flatMap(({ key, path }) => (key.endsWith('_log_file') ? [] : path))

  const copied = new Set(files.map(({ path }) => join(serviceDirectory, path)))
  return [...new Set([...inFlags, ...inFiles, ...inFilesElsewhere])].filter((path) => !copied.has(path))
}

export const missingFiles = (fetched: MemberFiles): string[] => neededFiles(fetched).filter((path) => !existsSync(path))

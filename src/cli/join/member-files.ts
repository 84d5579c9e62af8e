// The configuration that is fetched from a member. Root writes it, so no path from there is trusted.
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

/** `files` lacks the file with the flags, which differs between the machines. */
export type MemberFiles = Readonly<{
  files: readonly ServiceFile[]
  skipped: readonly string[]
  elsewhere: readonly FileElsewhere[]
  flags: ServiceFile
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

/** A sentence with the cure; null if this machine has the same configuration outside the copied directory. */
export function differencesElsewhere({ elsewhere }: MemberFiles): string | null {
  const differing = elsewhere.filter(({ path, digest }) => digestOf(path) !== digest).map(({ path }) => path)
  if (differing.length === 0) return null

  const directories = [...new Set(differing.map((path) => dirname(path)))]
  return `only ${serviceDirectory} is copied, and this machine lacks the member's version of ${differing.join(', ')}, so copy ${directories.join(', ')} from there`
}

/** Files that the flags or the configuration name, and that are not copied. */
export function neededFiles({ files, elsewhere, words }: MemberFiles): string[] {
  const yaml = files
    .filter(({ path }) => /\.ya?ml$/.test(path))
    .map((file) => String(contentOf(file)).replace(/(^|\s)#.*/g, ''))
  const inFiles = Array.from(
    yaml.join('\n').matchAll(/(?<!_log)_file["']?: +["']?(\/[^\s"',}]+)/g),
    ([, path]) => path!,
  )
  const inFlags = sharedWords(words).flatMap((word) => /(?<!persistence)[.-]file=(\/.*)/.exec(word)?.[1] ?? [])
  // A receiver reads its secret only when it has to page
  const inFilesElsewhere = elsewhere
    .flatMap(({ path }) => (inFlags.includes(path) && digestOf(path) !== '' ? namedFiles(path) : []))
    .flatMap(({ key, path }) => (key.endsWith('_log_file') ? [] : path))

  const copied = new Set(files.map(({ path }) => join(serviceDirectory, path)))
  return [...new Set([...inFlags, ...inFiles, ...inFilesElsewhere])].filter((path) => !copied.has(path))
}

export const missingFiles = (fetched: MemberFiles): string[] => neededFiles(fetched).filter((path) => !existsSync(path))

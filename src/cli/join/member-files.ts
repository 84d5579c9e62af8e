// The configuration that is fetched from a member. Root writes it, so no path from there is trusted.
import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { PromhiveError } from '../../base/errors.ts'
import { serviceDirectory } from '../../config/init-layout.ts'
import type { Address } from '../../model/net/address.ts'
import type { MemberClient } from '../../server/hive/managed/member-client.ts'
import { isCopied } from '../../server/hive/managed/service-files.ts'
import { serviceArguments } from '../init/local-service.ts'
import { flagsFile } from '../init/setup.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { sharedWords } from './service-flags.ts'

/** `files` lacks the file with the flags, which differs between the machines. */
export type MemberFiles = Readonly<{
  files: readonly ServiceFile[]
  skipped: readonly string[]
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
  const { files, skipped } = await client.send(member, 'serviceFiles', null)
  const forbidden = files.find(({ path }) => !isCopied(path))
  if (forbidden !== undefined) throw refusal(`the member has sent the forbidden path ${JSON.stringify(forbidden.path)}`)

  const flags = files.find(isFlagsFile)
  const words = flags && serviceArguments({ readFile: () => contentOf(flags) })
  if (!flags || !words)
    throw refusal(`the member cannot read ARGS in its ${flagsFile}, so let the group of its service read that file`)

  for (const path of skipped)
    io.printError(`${join(serviceDirectory, path)} is not copied: the member cannot read it as a file.`)
  return { files: files.filter((file) => file !== flags), skipped, flags, words }
}

/** Files that the flags or the configuration read by an absolute path, and that this machine would lack. */
export function missingFiles({ files, words }: MemberFiles): string[] {
  const yaml = files
    .filter(({ path }) => /\.ya?ml$/.test(path))
    .map((file) => String(contentOf(file)).replace(/(^|\s)#.*/g, ''))
  const inFiles = Array.from(
    yaml.join('\n').matchAll(/(?<!_log)_file["']?: +["']?(\/[^\s"',}]+)/g),
    ([, path]) => path!,
  )
  const inFlags = sharedWords(words).flatMap((word) => /(?<!persistence)[.-]file=(\/.*)/.exec(word)?.[1] ?? [])

  const copied = new Set(files.map(({ path }) => join(serviceDirectory, path)))
  return [...new Set([...inFlags, ...inFiles])].filter((path) => !copied.has(path) && !existsSync(path))
}

// `promhive cluster pull`: makes the configuration of this machine's service equal to that of another node.
//
// It shows the changes, backs up the old files, writes and checks the new ones, and reloads the service. Only files in
// `serviceDirectory` are copied. `words`, the service's command-line arguments, are merely compared.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parsePeerAddress } from '../../../cluster/nats/managed/node-ports.ts'
import { readSecret } from '../../../cluster/nats/managed/secret.ts'
import { locally } from '../../../cluster/nats/managed/supervisor.ts'
import type { ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { findNode } from '../../../protocols/http/node-states.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { localDirectory, serviceDirectory, serviceSecretFile } from '../../config/init-layout.ts'
import { findMember } from '../../server/hive/managed/admission.ts'
import { MemberClient } from '../../server/hive/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { readServiceFiles } from '../../server/hive/managed/service-files.ts'
import { terminalDialog } from '../init/dialog.ts'
import { replaceWhole, writeAll } from '../init/new-files.ts'
import { blackbox, run } from '../init/service.ts'
import { flagsFile } from '../init/setup.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import {
  contentOf,
  differencesElsewhere,
  fetchFiles,
  isFlagsFile,
  missingFiles,
  type MemberFiles,
} from './member-files.ts'
import { checkCommand, groupOf, serviceWords } from './node-service.ts'
import { flagsOf, sharedWords } from './service-flags.ts'

export type PullFlags = Readonly<{ yes?: true; dryRun?: true }>

/** `before` is undefined for a new file, and `after` for a removed one. */
type Change = Readonly<{ path: string; before: ServiceFile | undefined; after: ServiceFile | undefined }>

export async function pull(node: string, options: PullFlags, io: ToolIo): Promise<void> {
  const words = serviceWords('pull', io) ?? []
  const flags = flagsOf(words)
  if (flags['cluster.secret-file'] !== serviceSecretFile)
    throw new PromhiveError(
      'BAD_REQUEST',
      'cannot pull: this machine has no service that `cluster invite` or `join` has set up',
    )

  // The local service translates the node's name to an address. If the service is down, `node` is taken as a host
  const client = new MemberClient(readSecret(serviceSecretFile))
  const status = await client.send(locally(nodeOptionsOf(flags).listen), 'status', null).catch(() => null)
  const address = parsePeerAddress(findNode(status?.nodes ?? [], node)?.address ?? node, JSON.stringify(node))
  const fetched = await fetchFiles(client, await findMember(client, address), io)

  warnOfUncopiedDifferences(words, fetched, io)
  const changes = changesTo(fetched)
  if (changes.length === 0) return io.print(`${serviceDirectory} is the same as on ${node}.`)
  for (const change of changes) io.print(describe(change))
  if (options.dryRun) return
  if (!options.yes) await confirm(io)

  const backupDirectory = keepOldFiles(changes)
  applyChecked(changes, groupOf(flags))
  if (existsSync(backupDirectory)) io.print(`The old files are in ${backupDirectory}.`)
  restartProber(changes)
  run(['systemctl', 'reload-or-restart', 'promhive'])
  io.print('Reloaded.')
}

/** Restarts the blackbox exporter if its modules have changed. Probes with a new module would otherwise fail. */
function restartProber(changes: readonly Change[]): void {
  const hasNewModules = changes.some(
    ({ path, after }) => after && join(serviceDirectory, path) === blackbox.modulesFile,
  )
  if (hasNewModules && existsSync(blackbox.dropIn.path) && existsSync(blackbox.program))
    run(['systemctl', 'try-restart', 'prometheus-blackbox-exporter'])
}

/** Warns of the differences that a pull does not remove. Flags are named without their values, which may be secret. */
function warnOfUncopiedDifferences(words: readonly string[], fetched: MemberFiles, io: ToolIo): void {
  // Flags and addresses that are specific to a machine are expected to differ
  const differing = new Set(sharedWords(words)).symmetricDifference(new Set(sharedWords(fetched.words)))
  const names = new Set(
    Array.from(differing, (word) => word.split('=')[0]!).filter((name) => !/(listen-address|external-url)$/.test(name)),
  )
  if (names.size > 0)
    io.printError(`Warning: flags are not copied, and these differ in ${flagsFile}: ${[...names].join(' ')}`)

  const differences = differencesElsewhere(fetched)
  if (differences !== null) io.printError(`Warning: ${differences}.`)
  for (const path of missingFiles(fetched))
    io.printError(`Warning: the configuration needs ${path}, which this machine lacks.`)
}

/** The changes that make this machine's files equal to the other node's. */
function changesTo({ files, skipped }: MemberFiles): Change[] {
  const byPath = (all: readonly ServiceFile[]) =>
    new Map(all.filter((file) => !isFlagsFile(file)).map((file) => [file.path, file]))
  const own = byPath(readServiceFiles(serviceDirectory).files)
  const theirs = byPath(files)
  // `skipped` are files and directories that the other node could not read. They must not count as removed
  const isComparable = (path: string): boolean => !skipped.some((other) => `${path}/`.startsWith(`${other}/`))

  return [...new Set([...own.keys(), ...theirs.keys()])]
    .filter(isComparable)
    .sort()
    .map((path) => ({ path, before: own.get(path), after: theirs.get(path) }))
    .filter(({ before, after }) => before?.base64 !== after?.base64)
}

function describe({ path, before, after }: Change): string {
  if (after === undefined) return `Removed: ${path}`
  if (before === undefined) return `New: ${path}`
  if (before.isSecret || after.isSecret) return `Changed: ${path} (not shown, because it has secrets)`

  const { stdout } = spawnSync('diff', ['-u', join(serviceDirectory, path), '-'], {
    input: contentOf(after),
    encoding: 'utf8',
  })
  // Without the two header lines of the diff
  return [`Changed: ${path}`, ...(stdout ?? '').split('\n').slice(2, -1)].join('\n  ')
}

async function confirm(io: ToolIo): Promise<void> {
  const dialog = terminalDialog(process.stdout, () => io.flush(), 'Nothing was changed. In a script, give --yes.')
  const answer = await dialog.ask('Apply these changes?', 'yes').finally(() => dialog.close())
  if (!/^y/i.test(answer)) throw new PromhiveError('BAD_REQUEST', 'Nothing was changed.')
}

/** Backs up the files that will change. Returns the backup's directory, which is created only if there are any. */
function keepOldFiles(changes: readonly Change[]): string {
  const parent = join(serviceDirectory, localDirectory)
  const backupDirectory = join(parent, `before-pull-${new Date().toISOString().replaceAll(':', '')}`)
  if (!existsSync(parent)) run(['install', '-d', parent])

  for (const { path, before } of changes) {
    if (before === undefined) continue
    mkdirSync(dirname(join(backupDirectory, path)), { recursive: true, mode: 0o700 })
    writeFileSync(join(backupDirectory, path), contentOf(before), { mode: 0o600, flush: true })
  }
  return backupDirectory
}

/** Writes the changes, and undoes them if the service could not load the result. */
function applyChecked(changes: readonly Change[], gid: number): void {
  const write = (relative: string, file: ServiceFile | undefined): void => {
    const path = join(serviceDirectory, relative)
    if (file === undefined) return rmSync(path, { force: true })

    writeAll([{ path: dirname(path), purpose: 'its directory', text: null }], gid)
    replaceWhole(path, contentOf(file), { mode: file.isSecret ? 0o640 : 0o644, gid })
  }

  try {
    for (const { path, after } of changes) write(path, after)
    run(checkCommand)
  } catch (thrown) {
    for (const { path, before } of changes) write(path, before)
    throw new PromhiveError('CONFIG_INVALID', `${messageOf(thrown)}\nThe old files are back in place.`)
  }
}

// `promhive cluster pull`: makes the configuration of this machine's service equal to that of another node.
//
// It shows the changes, backs up the old files, writes and checks the new ones, and reloads the service. The service's
// command-line arguments (`args`) are not copied, and a difference in them only causes a warning. The exception is the
// flags with which `promhive user` turns on roles.
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute, join, resolve } from 'node:path'
import type { ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { findNode } from '../../../protocols/http/node-states.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { localDirectory, serviceDirectory, serviceSecretFile } from '../../config/init-layout.ts'
import { pathsToRead } from '../../config/node/named-paths.ts'
import { findMember } from '../../../cluster/generations/admission.ts'
import { MemberClient } from '../../../cluster/nats/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { readOutsideFiles, readServiceFiles } from '../../server/hive/managed/service-files.ts'
import { isYes, type Dialog } from '../init/dialog.ts'
import { serviceVariables } from '../init/service-arguments.ts'
import { blackbox } from '../init/service.ts'
import { flagsFile, variablesFile } from '../init/setup.ts'
import { flagName, loginFlags } from '../init/start-file.ts'
import { modeOf, type Access, type MachineFiles } from './machine-files.ts'
import {
  contentOf,
  fetchFiles,
  isFlagsFile,
  keepOutOfGit,
  namedByService,
  remainingProblems,
  type MemberFiles,
} from './member-files.ts'
import { serviceUnit, type CommandDependencies, type NodeService } from './node-service.ts'
import { planOutside, type OutsideOptions, type OutsidePlan } from './outside-files.ts'
import { parseServiceFlags, sharedArgs } from './service-flags.ts'
import { locally, parsePeerAddress } from '../../../cluster/generations/addresses.ts'

export type PullFlags = OutsideOptions & Readonly<{ dryRun?: true }>

/**
 * `before` is undefined for a new file, and `after` for a removed one. `path` is relative within the service's
 * directory, and absolute outside of it.
 */
type Change = Readonly<{ path: string; before: ServiceFile | undefined; after: ServiceFile | undefined }>

const absolute = (path: string): string => resolve(serviceDirectory, path)

export async function pull(node: string, options: PullFlags, deps: CommandDependencies): Promise<void> {
  const { service, io } = deps
  const { files, host } = service
  const args = service.readArgs('pull') ?? []
  const flags = parseServiceFlags(args)
  if (flags['cluster.secret-file'] !== serviceSecretFile)
    throw new PromhiveError(
      'BAD_REQUEST',
      'cannot pull: this machine has no service that `cluster invite` or `join` has set up',
    )

  // The local service translates the node's name to an address. If the service is down, `node` is taken as a host
  const client = new MemberClient(service.readSecrets())
  const status = await client.send(locally(nodeOptionsOf(flags).listen), 'status', null).catch(() => null)
  const knownAddress = findNode(status?.nodes ?? [], node)?.address
  const address = parsePeerAddress(knownAddress ?? node, JSON.stringify(node))
  const fetched = await fetchFiles(client, await findMember(client, address), deps)

  // Outside the service's directory, only files that the service uses are replaced or removed
  const usedPaths = new Set(pathsToRead(namedByService(args, files), files))
  const outsidePlan = await planOutside(fetched, usedPaths, options, deps)
  const addedFlags = missingLoginFlags(args, fetched.args)
  warnOfFlags([...args, ...addedFlags], fetched, deps)
  const problems = [...outsidePlan.problems, ...remainingProblems(fetched, outsidePlan.writes, files)]
  for (const warning of [...problems, ...outsidePlan.warnings]) io.printError(`Warning: ${warning}.`)

  if (!options.dryRun) {
    service.addFolderOfChecks(flags)
    await service.allowTakingChanges(flags)
  }

  const changes = [...changesInServiceDirectory(fetched, files), ...changesOutside(outsidePlan, host.root)]
  if (changes.length === 0 && addedFlags.length === 0) return io.print(`${serviceDirectory} is the same as on ${node}.`)
  for (const change of changes) io.print(describe(change, files))
  for (const flag of addedFlags) io.print(`New flag: ${flag}`)
  if (options.dryRun) return
  if (!options.yes) await confirm(deps.dialog)

  const backupDirectory = backUpOldFiles(changes, service)
  await applyChecked(changes, { args, addedFlags }, service)
  keepOutOfGit([...args, ...addedFlags], files, service.groupOf(flags))
  if (files.exists(backupDirectory)) io.print(`The old files are in ${backupDirectory}.`)

  // Restart the blackbox exporter if its modules have changed. Otherwise probes with a new module would fail
  const hasNewModules = changes.some(({ path, after }) => after && absolute(path) === blackbox.modulesFile)
  if (hasNewModules) await service.restartProber()

  // A process gets its flags and variables only at its start
  const needsRestart = addedFlags.length > 0 || changes.some(({ path }) => absolute(path) === variablesFile)
  await host.systemd.restart(serviceUnit, needsRestart ? 'restart' : 'reload-or-restart')
  if (!needsRestart) return io.print('Reloaded.')

  // systemd returns once the process exists. If the next node were restarted now, two would be down at the same time
  io.print('Waiting until the node is ready …')
  io.flush()
  await service.waitForStatus(client, flags)
  io.print(`Restarted, because ${addedFlags.length > 0 ? 'flags' : 'variables'} have changed.`)
}

/** Without the other node's access file, the users in its web configuration would all have all rights here. */
function missingLoginFlags(args: readonly string[], memberArgs: readonly string[]): string[] {
  const ownNames = new Set(args.map((arg) => flagName(arg)))
  const loginArgs = sharedArgs(memberArgs).filter((arg) => loginFlags.some((name) => name === flagName(arg)))
  const usesAccessFile = loginArgs.some((arg) => flagName(arg) === 'web.access.file')
  const missingArgs = usesAccessFile ? loginArgs.filter((arg) => !ownNames.has(flagName(arg))) : []
  // A server refuses the flags of a part that it does not run
  const hasPushgateway = ownNames.has('pushgateway.web.listen-address')
  return missingArgs.filter((arg) => hasPushgateway || !arg.startsWith('--pushgateway.'))
}

/** Flags and variables are named without their values, which may be secret. */
function warnOfFlags(args: readonly string[], fetched: MemberFiles, { io, service }: CommandDependencies): void {
  const differingFlags = new Set(sharedArgs(args)).symmetricDifference(new Set(sharedArgs(fetched.args)))
  const differingNames = Array.from(differingFlags, (flag) => flag.split('=')[0]!)
  // Addresses are specific to a machine, and are expected to differ
  const names = new Set(differingNames.filter((name) => !/(listen-address|external-url)$/.test(name)))
  if (names.size > 0)
    io.printError(`Warning: flags are not copied, and these differ in ${flagsFile}: ${[...names].join(' ')}`)

  const localVariables = serviceVariables(service.files)
  const memberVariables = serviceVariables({ readFile: () => contentOf(fetched.flags) })
  const variables = [...new Set([...localVariables.keys(), ...memberVariables.keys()])].filter(
    (name) => name !== 'ARGS' && localVariables.get(name) !== memberVariables.get(name),
  )
  if (variables.length > 0)
    io.printError(`Warning: the variables in ${flagsFile} are not copied, and these differ: ${variables.join(' ')}`)
}

/** The changes that make this machine's files equal to the other node's. */
function changesInServiceDirectory({ files, skipped }: MemberFiles, machine: MachineFiles): Change[] {
  const byPath = (serviceFiles: readonly ServiceFile[]) =>
    new Map(serviceFiles.filter((file) => !isFlagsFile(file)).map((file) => [file.path, file]))
  const localFiles = byPath(readServiceFiles(machine.locate(serviceDirectory)).files)
  const memberFiles = byPath(files)
  // `skipped` are files and directories that the other node could not read. They must not count as removed
  const isComparable = (path: string): boolean =>
    !skipped.some((skippedPath) => `${path}/`.startsWith(`${skippedPath}/`))

  return [...new Set([...localFiles.keys(), ...memberFiles.keys()])]
    .filter(isComparable)
    .sort()
    .map((path) => ({ path, before: localFiles.get(path), after: memberFiles.get(path) }))
    .filter(({ before, after }) => before?.base64 !== after?.base64)
}

/** Adds the present content to each planned change outside the service's directory. */
function changesOutside({ writes, removals }: OutsidePlan, root: string): Change[] {
  const noSizeLimit = Infinity
  const changeOf = (path: string, after?: ServiceFile): Change => {
    const [before] = readOutsideFiles([path], root, noSizeLimit).files
    return { path, before, after }
  }
  return [...writes.map((file) => changeOf(file.path, file)), ...removals.map((path) => changeOf(path))]
}

function describe({ path, before, after }: Change, files: MachineFiles): string {
  if (after === undefined) return `Removed: ${path}`
  if (before === undefined) return `New: ${path}`
  if (before.isSecret || after.isSecret) return `Changed: ${path} (not shown, because it has secrets)`

  const { stdout } = spawnSync('diff', ['-u', files.locate(absolute(path)), '-'], {
    input: contentOf(after),
    encoding: 'utf8',
  })
  // Drop the two header lines of the diff, and the empty line after its last line end
  const diffLines = (stdout ?? '').split('\n').slice(2, -1)
  return [`Changed: ${path}`, ...diffLines].join('\n  ')
}

async function confirm(dialog: Dialog): Promise<void> {
  const answer = await dialog.ask('Apply these changes?', 'yes').finally(() => dialog.close())
  if (!isYes(answer)) throw new PromhiveError('BAD_REQUEST', 'Nothing was changed.')
}

/** Backs up the files that will change. Returns the backup's directory, which is created only if there are any. */
function backUpOldFiles(changes: readonly Change[], { files, host }: NodeService): string {
  const parent = join(serviceDirectory, localDirectory)
  const timestamp = new Date(host.clock.nowMs()).toISOString().replaceAll(':', '')
  const backupDirectory = join(parent, `before-pull-${timestamp}`)
  files.makeDirectory(parent)

  for (const { path, before } of changes) {
    if (before === undefined) continue
    const copy = files.locate(join(backupDirectory, path))
    mkdirSync(dirname(copy), { recursive: true, mode: 0o700 })
    writeFileSync(copy, contentOf(before), { mode: 0o600, flush: true })
  }
  return backupDirectory
}

/** Writes the changes, and undoes them if the service could not load the result. */
async function applyChecked(
  changes: readonly Change[],
  { args, addedFlags }: Readonly<{ args: readonly string[]; addedFlags: readonly string[] }>,
  service: NodeService,
): Promise<void> {
  const { files } = service
  const gid = service.groupOf(parseServiceFlags(args))
  // Other programs may write the files outside the service's directory too, so these keep their owners
  const oldAccess = new Map(changes.map(({ path }) => [path, isAbsolute(path) ? files.entry(path) : null]))
  // Writes the file, or removes it if `file` is undefined. Without `access`, it gets the usual mode and the service's
  // group
  const write = (path: string, file: ServiceFile | undefined, access?: Access | null): void => {
    if (file !== undefined) files.replace(absolute(path), contentOf(file), access ?? { mode: modeOf(file), gid })
    else if (files.entry(absolute(path))?.isDirectory() === false) files.remove(absolute(path))
  }

  try {
    for (const { path, before, after } of changes) {
      // A file that becomes secret must not keep its old, open mode
      const becomesSecret = after?.isSecret && !before?.isSecret
      write(path, after, becomesSecret ? null : oldAccess.get(path))
    }
    if (addedFlags.length > 0) service.writeArgs([...args, ...addedFlags])
    await service.check()
  } catch (thrown) {
    if (addedFlags.length > 0) service.writeArgs(args)
    for (const { path, before } of changes) write(path, before, oldAccess.get(path))
    throw new PromhiveError('CONFIG_INVALID', `${messageOf(thrown)}\nThe old files are back in place.`)
  }
}

// `promhive join`: makes this machine a node of a hive. It checks the machine, copies the configuration from a member
// (the `seed`), and starts the systemd service. Nothing is written until the machine has passed its checks.
//
// The command can be repeated: a machine that is set up already keeps its files. `args` are the command-line arguments
// of the service, and `flags` their parsed values. A "prober" is the blackbox exporter.
import { closeSync, constants, openSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { localNetwork } from '../../../cluster/nats/managed/node-ports.ts'
import { parseSecrets, readSecrets } from '../../../cluster/nats/managed/secret.ts'
import type { ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { findNode, hasLeft } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { serviceDirectory, serviceSecretFile } from '../../config/init-layout.ts'
import { pathsToRead } from '../../config/node/named-paths.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { printAddress, type Address } from '../../core/model/net/address.ts'
import { freeBytesOf } from '../../core/ports/disk-reserve.ts'
import { nodeRouteTester } from '../../core/ports/node/http/route-tester.ts'
import type { Account } from '../../core/ports/systemd.ts'
import { addressOf, checkApplicant, checkPorts, findMember, tableOf } from '../../../cluster/generations/admission.ts'
import { MemberClient } from '../../../cluster/nats/managed/member-client.ts'
import { pingSysctl } from '../../ingest/checks/ping.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { isFree } from '../../core/ports/node/net/free-port.ts'
import { isYes } from '../init/dialog.ts'
import type { NewFile } from '../init/new-files.ts'
import { applyPingFiles, isPingDenied, pingFiles } from '../init/ping-right.ts'
import { blackbox, createServiceUser, unitFiles } from '../init/service.ts'
import { dataDirectory, flagsFile, targetPaths } from '../init/setup.ts'
import { checkBroughtSamples } from './brought-samples.ts'
import { joinedEnvironment, type JoinedEnvironment } from './joined-environment.ts'
import type { MachineFiles } from './machine-files.ts'
import {
  contentOf,
  fetchFiles,
  keepOutOfGit,
  mayHaveSingleSignOn,
  remainingProblems,
  type MemberFiles,
} from './member-files.ts'
import { nodeFiles, serviceUnit, type CommandDependencies, type NodeService } from './node-service.ts'
import { planOutside, type OutsideOptions } from './outside-files.ts'
import { followJoin } from './progress.ts'
import {
  parseServiceFlags,
  inheritedArgs,
  nodeArgs,
  webPortsOf,
  withArguments,
  type NodeChoices,
} from './service-flags.ts'
import { missingPing, unreachedReceivers, unreachedTargets } from './target-check.ts'
import { creatableLogs, unitSettingsFor } from './unit-access.ts'
import { toleranceMs } from '../../../actors/membership/clock-check.ts'
import { parsePeerAddress } from '../../../cluster/generations/addresses.ts'

/**
 * `yes` skips the question about the blackbox exporter. `force` accepts missing files, unreachable servers, and the
 * loss of this machine's old samples.
 */
export type JoinFlags = NodeChoices & OutsideOptions & Readonly<{ secretFile?: string; force?: true; wait: boolean }>

const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot join: ${why}`)

export async function join(member: string, options: JoinFlags, deps: CommandDependencies): Promise<void> {
  const { service, io } = deps
  const seed = parsePeerAddress(member, JSON.stringify(member))
  // Null if this machine has no service yet
  const existingArgs = service.readArgs('join')
  const args = existingArgs ?? (await setUp(seed, options, deps))
  const flags = parseServiceFlags(args)
  // Only a service that was set up as a node of a hive uses this secret file
  if (flags['cluster.secret-file'] !== serviceSecretFile)
    throw refusal(
      `this machine has a service of its own, so stop that and move ${serviceDirectory} away; its samples then join the hive, and get its retention`,
    )

  const client = new MemberClient(service.readSecrets())
  if (existingArgs !== null) {
    // Throws if the seed has another secret: a repeated command must not report success for another hive
    await findMember(client, seed)

    // `isMember` is false if the data directory has not joined yet, or was lost. The node then gets this seed, because
    // its earlier one may be gone
    const argsWithoutSeed = existingArgs.filter((arg) => !/^--cluster\.(init$|join=)/.test(arg))
    if (!service.isMember(flags)) service.writeArgs([...argsWithoutSeed, `--cluster.join=${printAddress(seed)}`])
  }

  io.print(existingArgs === null ? 'Starting the service …' : 'This machine is set up already, and keeps its settings.')
  io.flush()
  // Nodes exchange the target files of `promhive add`
  service.allowWritingTargets(flags)
  await service.allowTakingChanges(flags)
  await service.host.systemd.setEnabled([serviceUnit], true)
  // A running member is left alone. Any other service must restart to read its new arguments
  if (service.isMember(flags)) {
    await service.start()
  } else {
    await service.restartProber()
    await service.restart()
  }

  // A drained node joins again only at its start
  const { nodes, node: localName } = await service.waitForStatus(client, flags)
  if (hasLeft(findNode(nodes, localName))) await service.restart()
  await followJoin(() => service.waitForStatus(client, flags), { waits: options.wait }, deps)
}

/** Checks this machine, and writes its files. Returns the arguments of the service. */
async function setUp(seed: Address, options: JoinFlags, deps: CommandDependencies): Promise<string[]> {
  const { service, io, dialog } = deps
  deps.checkProgram()
  await deps.checkNats()
  const { secretFile } = options
  const secrets =
    secretFile === undefined
      ? parseSecrets(await dialog.askSecret('Secret of the hive'), 'this text')
      : readSecrets(secretFile)

  const checked = await checkMachine(new MemberClient(secrets), seed, options, deps)
  const { fetched, outsideFiles, args, environment } = checked
  io.print('This machine has passed all checks.')
  for (const notice of environment.notices) io.print(notice)

  const setsUpProber = await maySetUpProber(fetched, options, deps)
  // While the dialog is open, Ctrl-C does not end the command
  dialog.close()

  const accessSettings = unitSettingsFor(fetched.named, webPortsOf(parseServiceFlags(args)))
  const files = unwrittenFiles(service.files, [
    ...nodeFiles(secrets, [...accessSettings, ...environment.unitSettings]),
    ...environment.files,
    ...unitFiles(),
    ...(setsUpProber ? [blackbox.dropIn] : []),
    ...asNewFiles([...outsideFiles, ...fetched.files]),
    ...targetPaths.map((path) => ({ path, purpose: 'added targets', text: null })),
  ])

  const account = await createServiceUser(service.host)
  // The service may not be allowed to create the log files that its configuration names, so create them empty
  for (const path of creatableLogs(fetched.named))
    if (service.files.entry(path) === null) service.files.replace(path, '', { ...account, mode: 0o640 })

  const forPing = pingFiles(account.gid, service.host.root)
  await service.files.createAll([...files, ...forPing], account.gid, async () => {
    if (options.force !== true) checkServiceCanRead(pathsToRead(fetched.named, service.files), account, service)
    keepOutOfGit(args, service.files, account.gid)
    // The flags come last, because their presence marks the machine as set up
    const text = withArguments(String(contentOf(fetched.flags)), args)
    const flags = { path: flagsFile, purpose: 'the flags of the server', text, isSecret: fetched.flags.isSecret }
    await service.files.createAll(unwrittenFiles(service.files, [flags]), account.gid, () => service.check())
  })

  await applyPingFiles(forPing, account.gid, service.host)
  for (const { path, purpose } of forPing) io.print(`Wrote ${path}, which ${purpose}.`)
  if (checked.hasPings && isPingDenied(account.groups, service.host.root))
    io.printError(
      `Warning: the hive pings hosts, but the service may not ping here. Until the sysctl ${pingSysctl.name} includes its group ${account.gid}, these checks fire CheckCannotRun.`,
    )

  const directories = new Set([serviceDirectory, ...outsideFiles.map(({ path }) => dirname(path))])
  io.print(`Copied the configuration to ${[...directories].join(', ')}.`)
  return args
}

type CheckedMachine = Readonly<{
  fetched: MemberFiles
  /** The member's files to write outside the service's directory. */
  outsideFiles: readonly ServiceFile[]
  /** The arguments and variables for the new service. */
  args: string[]
  environment: JoinedEnvironment
  /** Whether the hive has ping checks, of which this machine will run its share. */
  hasPings: boolean
}>

/** Throws if this machine cannot join. */
async function checkMachine(
  client: MemberClient,
  seed: Address,
  options: JoinFlags,
  deps: CommandDependencies,
): Promise<CheckedMachine> {
  const { service, io } = deps
  const { files } = service
  const { clock, disk } = service.host
  const nodeOptions = nodeOptionsOf(parseServiceFlags(nodeArgs(options)))
  const member = await findMember(client, seed)
  // The member describes its hive: the table, and its own release, time and disk usage
  const introduction = await client.send(member, 'introduce', { dialed: member.host })

  // The data directory may not exist yet. The free space is then measured in its parent
  const nearestDirectory = files.exists(dataDirectory) ? dataDirectory : dirname(dataDirectory)
  const freeBytes = freeBytesOf(disk, files.locate(nearestDirectory))
  const applicant = {
    ...nodeOptions,
    release: buildInfo.version,
    nowMs: clock.nowMs(),
    skewMsMax: toleranceMs,
    freeBytes,
  }
  checkApplicant(applicant, introduction)
  await checkPorts(nodeOptions, introduction, { client, network: localNetwork })

  const fetched = await fetchFiles(client, member, deps)
  const memberHosts = [
    ...tableOf(introduction).nodes.map(({ name }) => name),
    ...introduction.greeting.contacts.map(({ host }) => host),
  ]
  const inherited = inheritedArgs(fetched.args, addressOf(nodeOptions, introduction).host, {
    memberHosts,
    hasSingleSignOn: mayHaveSingleSignOn(fetched),
  })
  const args = [...inherited, ...nodeArgs(options), `--cluster.join=${printAddress(seed)}`]
  if (service.isMember(parseServiceFlags(args)))
    throw refusal(`${dataDirectory} has the data of a former node, so move it away`)
  await checkWebPorts(parseServiceFlags(args))

  // There is no service yet, so it uses no files that could be replaced
  const usedPaths = new Set<string>()
  const outsidePlan = await planOutside(fetched, usedPaths, options, deps)
  // The addresses that the member uses, such as targets and receivers, which this machine must reach too
  const endpoints = await client.send(member, 'endpoints', null)
  const environment = await joinedEnvironment(fetched, service)
  const tester = nodeRouteTester(environment.variables)
  // These warnings come first, because they may explain the problems below
  for (const warning of environment.warnings) io.printError(`Warning: ${warning}.`)

  const samplesCheck = checkBroughtSamples({ flags: parseServiceFlags(args), fetched }, service)
  const hasPings = endpoints.some(({ kind }) => kind === 'ping')
  const problems = [
    samplesCheck.problem,
    ...outsidePlan.problems,
    ...remainingProblems(fetched, outsidePlan.writes, files),
    await unreachedTargets(endpoints, tester),
    hasPings ? missingPing(environment.variables['PATH'], files) : null,
    await unreachedReceivers(endpoints, webPortsOf(parseServiceFlags(args)), tester),
  ]
  for (const problem of problems) {
    if (problem === null) continue
    if (options.force !== true) throw refusal(`${problem}, or give --force`)
    io.printError(`Warning: ${problem}.`)
  }

  for (const warning of outsidePlan.warnings) io.printError(`Warning: ${warning}.`)
  for (const warning of samplesCheck.warnings) io.printError(`Warning: ${warning}`)
  for (const arg of samplesCheck.acceptingArgs) io.print(`The service gets ${arg}, which is the hive's default.`)
  return {
    fetched,
    outsideFiles: outsidePlan.writes,
    args: [...args, ...samplesCheck.acceptingArgs],
    environment,
    hasPings,
  }
}

/** Files and directories that this machine had before may belong to another user. */
function checkServiceCanRead(paths: readonly string[], account: Account, { host, files }: NodeService): void {
  const open = (path: string): void =>
    closeSync(openSync(files.locate(path), constants.O_RDONLY | constants.O_NONBLOCK))
  const canRead = (path: string): boolean => host.asUser(account, () => unlessUnusable(() => open(path)) !== null)
  const unreadable = paths.filter((path) => !canRead(path))
  if (unreadable.length > 0)
    throw refusal(`the user promhive cannot read ${unreadable.join(', ')}, so let its group read that, or give --force`)
}

async function checkWebPorts(flags: ServeFlags): Promise<void> {
  for (const port of webPortsOf(flags)) {
    if (!(await isFree(port)))
      throw refusal(`another program has the port ${port}, which all nodes use, so stop that program`)
  }
}

/**
 * Whether to give the blackbox exporter the hive's settings, so that all nodes probe sites alike. Asks first if the
 * exporter is installed already, because other programs may rely on its settings.
 */
async function maySetUpProber(
  { files }: MemberFiles,
  { yes }: JoinFlags,
  { dialog, service }: CommandDependencies,
): Promise<boolean> {
  const hasModules = files.some(({ path }) => `${serviceDirectory}/${path}` === blackbox.modulesFile)
  if (!hasModules || !service.files.exists('/etc/debian_version')) return false
  if (yes === true || !service.files.exists(blackbox.program)) return true
  return isYes(await dialog.ask("Give the blackbox exporter the hive's modules, and keep it on loopback?", 'yes'))
}

function asNewFiles(files: readonly ServiceFile[]): NewFile[] {
  return files.map((file) => ({
    path: resolve(serviceDirectory, file.path),
    purpose: 'a copy from the hive',
    text: contentOf(file),
    isSecret: file.isSecret,
  }))
}

/** Leaves out the files that an interrupted attempt has written. Throws if an existing file has other content. */
function unwrittenFiles(machineFiles: MachineFiles, files: readonly NewFile[]): NewFile[] {
  const present = files.filter(({ path }) => machineFiles.entry(path) !== null)
  const differing = present.filter(({ path, text }) => text !== null && !machineFiles.hasContent(path, text))
  if (differing.length > 0)
    throw refusal(`it would overwrite ${differing.map(({ path }) => path).join(', ')}, so move that away`)
  return files.filter((file) => !present.includes(file))
}

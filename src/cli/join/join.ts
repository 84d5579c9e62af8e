// `promhive join`: makes this machine a node of a hive. It checks the machine, copies the configuration from a member
// (the `seed`), and starts the systemd service. Nothing is written until the machine has passed its checks.
//
// The command can be repeated: a machine that is set up already keeps its files. `words` are the command-line arguments
// of the service, and `flags` their parsed values.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { parsePeerAddress } from '../../../cluster/nats/managed/node-ports.ts'
import { findNatsServer } from '../../../cluster/nats/managed/program.ts'
import { parseSecret, readSecret } from '../../../cluster/nats/managed/secret.ts'
import { findNode, hasLeft } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../base/errors.ts'
import { serviceDirectory, serviceSecretFile } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { printAddress, splitHostPort, type Address } from '../../model/net/address.ts'
import { addressOf, checkApplicant, checkPorts, findMember } from '../../server/hive/managed/admission.ts'
import { MemberClient } from '../../server/hive/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { isFree } from '../free-port.ts'
import { terminalDialog, type Dialog } from '../init/dialog.ts'
import type { NewFile } from '../init/new-files.ts'
import { blackbox, checkProgramCanServe, installService, run, unitFiles } from '../init/service.ts'
import { dataDirectory, flagsFile } from '../init/setup.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import {
  contentOf,
  differencesElsewhere,
  fetchFiles,
  missingFiles,
  neededFiles,
  type MemberFiles,
} from './member-files.ts'
import * as service from './node-service.ts'
import { followJoin } from './progress.ts'
import { flagsOf, inheritedWords, nodeWords, withArguments, type NodeChoices } from './service-flags.ts'
import { unreachedTargets } from './target-check.ts'

/** `yes` skips the question about the blackbox exporter, and `force` accepts missing files and unreachable targets. */
export type JoinFlags = NodeChoices & Readonly<{ secretFile?: string; yes?: true; force?: true; wait: boolean }>

const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot join: ${why}`)

export async function join(member: string, options: JoinFlags, io: ToolIo): Promise<void> {
  const seed = parsePeerAddress(member, JSON.stringify(member))
  // Null if this machine has no service yet
  const existingWords = service.serviceWords('join', io)
  const dialog = terminalDialog(
    process.stdout,
    () => io.flush(),
    'Nothing was written. In a script, give --secret-file and --yes.',
  )
  const words = existingWords ?? (await setUp(seed, options, dialog, io).finally(() => dialog.close()))
  const flags = flagsOf(words)
  // Only a service that was set up as a node of a hive uses this secret file
  if (flags['cluster.secret-file'] !== serviceSecretFile)
    throw refusal(
      `this machine has a service of its own, so stop that and move ${serviceDirectory} away; its samples then join the hive`,
    )

  const client = new MemberClient(readSecret(serviceSecretFile))
  if (existingWords !== null) {
    // Throws if the seed has another secret: a repeated command must not report success for another hive
    await findMember(client, seed)

    // `isMember` is false if the data directory has not joined yet, or was lost. The node then gets this seed, because
    // its earlier one may be gone
    const wordsWithoutSeed = existingWords.filter((word) => !/^--cluster\.(init$|join=)/.test(word))
    if (!service.isMember(flags)) service.writeArguments([...wordsWithoutSeed, `--cluster.join=${printAddress(seed)}`])
  }

  io.print(
    existingWords === null ? 'Starting the service …' : 'This machine is set up already, and keeps its settings.',
  )
  io.flush()
  // Nodes exchange the target files of `promhive add`
  service.letServiceWriteTargets(flags)
  // A running member is left alone. Any other service must restart to read its new arguments
  service.controlService(service.isMember(flags) ? 'start' : 'restart')
  run(['systemctl', 'enable', 'promhive'])

  // A drained node joins again only at its start
  const { nodes, node } = await service.nodeStatus(client, flags)
  if (hasLeft(findNode(nodes, node))) service.controlService('restart')
  await followJoin(() => service.nodeStatus(client, flags), options.wait, io)
}

/** Checks this machine, and writes its files. Returns the arguments of the service. */
async function setUp(seed: Address, options: JoinFlags, dialog: Dialog, io: ToolIo): Promise<string[]> {
  checkProgramCanServe()
  await findNatsServer()
  const { secretFile } = options
  const secret =
    secretFile === undefined
      ? parseSecret(await dialog.askSecret('Secret of the hive'), 'this text')
      : readSecret(secretFile)

  const { fetched, words } = await checkMachine(new MemberClient(secret), seed, options, io)
  io.print('This machine has passed all checks.')

  const setsUpProber = await maySetUpProber(fetched, options, dialog)
  const files = [
    ...service.nodeFiles(secret),
    ...unitFiles(),
    ...(setsUpProber ? [blackbox.dropIn] : []),
    ...copiesOf(fetched, words),
  ]
  installService(withoutWritten(files), () => {
    if (options.force !== true) checkServiceCanRead(neededFiles(fetched))
    run(service.checkCommand)
  })
  io.print(`Copied the configuration to ${serviceDirectory}.`)

  if (setsUpProber && existsSync(blackbox.program)) {
    run(['systemctl', 'daemon-reload'])
    run(['systemctl', 'try-restart', 'prometheus-blackbox-exporter'])
  }
  return words
}

/** Throws if this machine cannot join. Returns the member's files, and the arguments for the new service. */
async function checkMachine(client: MemberClient, seed: Address, options: JoinFlags, io: ToolIo) {
  const { clock, disk } = toolPorts
  const node = nodeOptionsOf(flagsOf(nodeWords(options)))
  const member = await findMember(client, seed)
  // The member describes its hive: the table, and its own release, time and disk usage
  const introduction = await client.send(member, 'introduce', { dialed: member.host })

  const { freeBytes } = disk.space(existsSync(dataDirectory) ? dataDirectory : dirname(dataDirectory))
  checkApplicant({ ...node, release: buildInfo.version, nowMs: clock.nowMs(), freeBytes }, introduction)
  await checkPorts(client, node, introduction)

  const fetched = await fetchFiles(client, member, io)
  // Take over the member's flags, with this machine's host in the listen addresses
  const inherited = inheritedWords(fetched.words, addressOf(node, introduction).host)
  const words = [...inherited, ...nodeWords(options), `--cluster.join=${printAddress(seed)}`]
  if (service.isMember(flagsOf(words))) throw refusal(`${dataDirectory} has the data of a former node, so move it away`)
  await checkWebPorts(flagsOf(words))

  // --force turns these problems into warnings
  const missing = missingFiles(fetched)
  const problems = [
    differencesElsewhere(fetched),
    missing.length === 0 ? null : `the configuration needs ${missing.join(', ')}, so copy that from a member`,
    await unreachedTargets(await client.send(member, 'endpoints', null)),
  ]
  for (const problem of problems.filter((one) => one !== null)) {
    if (options.force !== true) throw refusal(`${problem}, or give --force`)
    io.printError(`Warning: ${problem}.`)
  }
  return { fetched, words }
}

/** Files that were copied by hand may still belong to the user of the other machine. */
function checkServiceCanRead(paths: readonly string[]): void {
  const canRead = (path: string): boolean =>
    spawnSync('runuser', ['-u', 'promhive', '--', 'test', '-r', path]).status === 0
  const unreadable = paths.filter((path) => !canRead(path))
  if (unreadable.length > 0)
    throw refusal(`the user promhive cannot read ${unreadable.join(', ')}, so let its group read that, or give --force`)
}

async function checkWebPorts(flags: ServeFlags): Promise<void> {
  const ofAlertmanager = flags['alertmanager.config.file'] === '' ? [] : flags['alertmanager.web.listen-address']
  for (const address of [
    ...flags['web.listen-address'],
    ...ofAlertmanager,
    ...flags['pushgateway.web.listen-address'],
  ]) {
    const port = Number(splitHostPort(address).port)
    if (port > 0 && !(await isFree(port)))
      throw refusal(`another program has the port ${port}, which all nodes use, so stop that program`)
  }
}

/**
 * Whether to give the blackbox exporter the hive's settings, so that all nodes probe sites alike. Asks first if the
 * exporter is installed already, because other programs may rely on its settings.
 */
async function maySetUpProber({ files }: MemberFiles, { yes }: JoinFlags, dialog: Dialog): Promise<boolean> {
  const hasModules = files.some(({ path }) => `${serviceDirectory}/${path}` === blackbox.modulesFile)
  if (!hasModules || !existsSync('/etc/debian_version')) return false
  if (yes === true || !existsSync(blackbox.program)) return true
  return /^y/i.test(await dialog.ask("Give the blackbox exporter the hive's modules, and keep it on loopback?", 'yes'))
}

/**
 * The member's files, the directories for added targets, and the flags file. The flags file is written last, because
 * its presence marks the machine as set up.
 */
function copiesOf({ files, flags }: MemberFiles, words: readonly string[]): NewFile[] {
  const purpose = 'a copy from the hive'
  return [
    ...files.map((file) => ({
      path: `${serviceDirectory}/${file.path}`,
      purpose,
      text: contentOf(file),
      isSecret: file.isSecret,
    })),
    ...service.targetPaths.map((path) => ({ path, purpose, text: null })),
    { path: flagsFile, purpose, text: withArguments(String(contentOf(flags)), words), isSecret: flags.isSecret },
  ]
}

/** Leaves out the files that an interrupted attempt has written. Throws if an existing file has other content. */
function withoutWritten(files: readonly NewFile[]): NewFile[] {
  const present = files.filter(({ path }) => existsSync(path))
  const differing = present.filter(({ path, text }) => text !== null && !readFileSync(path).equals(Buffer.from(text)))
  if (differing.length > 0)
    throw refusal(`it would overwrite ${differing.map(({ path }) => path).join(', ')}, so move that away`)
  return files.filter((file) => !present.includes(file))
}

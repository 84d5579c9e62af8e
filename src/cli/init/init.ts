// `promhive init`: writes the configuration of a server that monitors this machine. With --service, it also installs
// and starts a systemd service. The test notification is sent before anything is written: `init` overwrites no file, so
// a file with a wrong password would block a second attempt.
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { shellWord } from '../../core/base/escapes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { parseAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { nodeMail } from '../../core/ports/node/mail.ts'
import { sendTest } from '../amtool/receiver-test.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { freeAddress, reachable, urlOf } from './addresses.ts'
import { alertmanagerFile, receiverName } from './alertmanager-file.ts'
import { askForDestinations, destinationsOf, type Destination, type DestinationFlags } from './destinations.ts'
import { terminalDialog, type Dialog } from './dialog.ts'
import {
  describeDisks,
  findExporters,
  mountsAdvice,
  nodeExporterAdvice,
  nodeExporterPort,
  type Exporter,
} from './exporters.ts'
import { configurationFiles, mainFiles } from './files.ts'
import { readExternalUrl, readRetention } from './flag-values.ts'
import { isLoopback } from './loopback.ts'
import { printContents, refuseExisting, writeAll } from './new-files.ts'
import { adminUser, askForPassword, checkedPassword, secretIn } from './password.ts'
import { blackboxFiles, checkServiceIsPossible, installService, serviceFiles, startService } from './service.ts'
import { defaultBlackboxAddress, localUrl, serviceDirectory, type Setup } from './setup.ts'

export type InitFlags = DestinationFlags &
  Readonly<{
    service?: true
    yes?: true
    dryRun?: true
    /** False with --no-password. `notifications` and `test` are likewise false with their --no-… flags. */
    password: boolean
    passwordFile?: string
    /** In milliseconds, like `interval` and `downAfter`. */
    retention?: number
    notifications: boolean
    test: boolean
    ports: readonly number[]
    /** In percent. */
    diskThreshold: number
    interval: number
    downAfter: number
    heartbeat?: string
    blackbox?: string
    'web.externalUrl'?: string
    'web.listenAddress'?: string
    'alertmanager.web.listenAddress'?: string
  }>

const testTimeoutMs = 20_000

export async function initialize(given: string | undefined, flags: InitFlags, io: ToolIo): Promise<ExitCode> {
  if (flags.service && given !== undefined)
    throw new PromhiveError('BAD_REQUEST', `--service takes no directory: it uses ${serviceDirectory}`)
  const directory = flags.service ? serviceDirectory : (given ?? '.')
  refuseExisting(mainFiles.map((name) => join(directory, name)))
  if (flags.service && !flags.dryRun) checkServiceIsPossible()
  const needed = `a flag such as --webhook=URL or --no-notifications${flags.service ? ', and --password-file and --yes' : ''}`
  const dialog = terminalDialog(
    process.stdout,
    () => io.flush(),
    `Nothing was written. In a script, give ${needed}: see --help`,
  )
  try {
    const setup = await askForSetup(flags, dialog, io)
    if (!isLoopback(setup.address)) {
      const risk =
        setup.password === null
          ? 'everybody who reaches it can read all data'
          : 'the password is not encrypted until web.yml sets up TLS'
      io.printError(`Warning: the server will listen on ${setup.address}, and ${risk}.`)
    }
    if (setup.destinations.length === 0) io.print('Nobody is notified of alerts until alertmanager.yml says who.')
    if (flags.service) await setUpService(setup, flags, dialog, io)
    else setUpDirectory(directory, setup, flags, io)
    return exitCodes.success
  } finally {
    dialog.close()
  }
}

function setUpDirectory(directory: string, setup: Setup, flags: InitFlags, io: ToolIo): void {
  const files = configurationFiles(directory, setup)
  if (flags.dryRun) return printContents(files, io)
  // Null means that no service's group needs to read the files
  writeAll(files, null)
  const main = mainFiles.map((name) => join(directory, name))
  io.print(`\nWrote ${main.join(', ')}.`)
  io.print(`Also ${files.flatMap(({ path }) => (main.includes(path) ? [] : [path])).join(', ')}.`)
  io.print('Start the server:\n')
  // `cd` would take a name that begins with a dash for an option
  if (join(directory, '.') !== '.') io.print(`  cd ${shellWord(directory.replace(/^-/, './-'))}`)
  io.print('  promhive start')
  io.print(`\nThen open ${loginOf(setup)}`)
}

async function setUpService(setup: Setup, flags: InitFlags, dialog: Dialog, io: ToolIo): Promise<void> {
  const files = [
    ...configurationFiles(serviceDirectory, setup),
    ...serviceFiles(setup),
    ...(flags.blackbox === undefined ? blackboxFiles() : []),
  ]
  if (flags.dryRun) return printContents(files, io)
  io.print(`\nThe service will listen on ${setup.address}, with these new files:\n`)
  for (const { path, purpose } of files) io.print(`  ${path.padEnd(34)}  ${purpose}`)
  io.print('')
  if (!flags.yes && !/^y/i.test(await dialog.ask('Write them and start the service?', 'yes')))
    throw new PromhiveError('BAD_REQUEST', 'Nothing was written.')
  dialog.close()
  await installService(files)
  await startService(localUrl(setup), io)
  io.print(`Open ${loginOf(setup)}`)
  if (isLoopback(setup.address) && setup.externalUrl === urlOf(setup.address))
    io.print(
      `On another machine, forward the port first: ssh -L ${setup.address.split(':').at(-1)}:${setup.address} ${hostname()}`,
    )
  io.print('To monitor another machine or a web site: sudo promhive add HOST|URL')
}

const loginOf = ({ externalUrl, password }: Setup): string =>
  password === null ? externalUrl : `${externalUrl} as the user ${adminUser}`

/** Asks for what the flags leave open. Without --service, that is only the destination. */
async function askForSetup(flags: InitFlags, dialog: Dialog, io: ToolIo): Promise<Setup> {
  const isService = flags.service === true
  // Asks until `read` accepts the answer. Without --service, or with --yes, it takes the default without asking
  const choose = async <T>(question: string, otherwise: string, read: (text: string) => T): Promise<T> => {
    if (!isService || flags.yes) return read(otherwise)
    for (;;) {
      const answer = await dialog.ask(question, otherwise)
      try {
        return read(answer)
      } catch (thrown) {
        io.printError(messageOf(thrown))
      }
    }
  }
  const readSecret = (path: string): string => secretIn(io.readFile(path))
  const given = destinationsOf(flags, isService ? readSecret : undefined)
  const password = flags.passwordFile === undefined ? null : checkedPassword(readSecret(flags.passwordFile))
  const exporters = await exportersOf(flags.ports, io)
  const address = flags['web.listenAddress'] ?? (await freeAddress(9090, []))
  const alertmanagerAddress = flags['alertmanager.web.listenAddress'] ?? (await freeAddress(9093, [address]))
  const externalUrl =
    flags['web.externalUrl'] ?? (await choose('URL for links in notifications', urlOf(address), readExternalUrl))
  const isSent = (destinations: readonly Destination[]): Promise<boolean> =>
    tryOut(destinations, flags.test && !flags.dryRun, externalUrl, io)
  const heartbeat = flags.heartbeat?.trim()
  // A heartbeat URL is tested like a destination, with a test notification
  const isReached = (webhook: string): Promise<boolean> => isSent(destinationsOf({ webhook }))
  // Ask for a heartbeat URL only on a terminal, because scripts that pipe their answers do not expect the question
  const offersHeartbeat = isService && !flags.yes && process.stdin.isTTY
  if ((given.length > 0 && !(await isSent(given))) || (heartbeat !== undefined && !(await isReached(heartbeat))))
    throw new PromhiveError(
      'BAD_REQUEST',
      `Nothing was written.${flags.test ? ' With --no-test, no test notification is needed.' : ''}`,
    )
  return {
    isService,
    machineName: isService ? hostname() : null,
    exporters,
    address,
    alertmanagerAddress,
    externalUrl,
    blackboxAddress: reachable(flags.blackbox ?? defaultBlackboxAddress),
    intervalMs: flags.interval,
    diskPercent: flags.diskThreshold,
    downAfterMs: flags.downAfter,
    destinations: given.length > 0 || !flags.notifications ? given : await askUntilSent(isSent, dialog, io),
    heartbeatUrl: heartbeat ?? (offersHeartbeat ? await askForHeartbeat(isReached, dialog, io) : null),
    retentionMs: flags.retention ?? (isService ? await choose('How long to keep samples', '90d', readRetention) : null),
    password:
      password ??
      (isService && flags.password ? await askForPassword(`Password for the user ${adminUser}`, dialog, io) : null),
  }
}

/**
 * The exporters that were found. A missing node exporter is included, so that no file has to be edited after its
 * installation.
 */
async function exportersOf(ports: readonly number[], io: ToolIo): Promise<Exporter[]> {
  const found = await findExporters(ports, toolPorts.http)
  for (const { job, address } of found) io.print(`Found an exporter at ${address}: ${job}`)
  for (const line of found.flatMap(({ address, disks }) => describeDisks(address, disks))) io.printError(line)
  if (found.some(({ job }) => job === 'node' || job === 'windows')) return found
  const address = `127.0.0.1:${nodeExporterPort}`
  io.print("No node exporter was found. It provides this machine's CPU, memory and disks. To install it:\n")
  io.print(`  ${nodeExporterAdvice(process.platform, osRelease())}\n`)
  io.print(`The server will expect it at ${address}, and alert while it is missing.`)
  io.printError(mountsAdvice)
  return [{ job: 'node', address, disks: null }, ...found]
}

function osRelease(): string {
  try {
    return readFileSync('/etc/os-release', 'utf8')
  } catch {
    return ''
  }
}

/** Checks the destinations, and sends a test notification to them if that is wanted. Prints what fails. */
async function tryOut(
  destinations: readonly Destination[],
  sends: boolean,
  externalUrl: string,
  io: ToolIo,
): Promise<boolean> {
  const { config, problems } = parseAlertmanagerConfig(alertmanagerFile(destinations), 'alertmanager.yml')
  for (const { path, message } of problems)
    io.printError(`${path.replace(/^receivers\[0\]\.|_configs\[0\]/g, '')}: ${message}`)
  if (config === null) return false
  if (!sends || destinations.length === 0) return true
  io.print('Sending a test notification …')
  io.flush()
  const { clock, http, disk } = toolPorts
  const test = { integration: '', resolved: false, externalUrl, annotation: [], timeoutMs: testTimeoutMs }
  const session = { io, mode: 'fallback', nowMs: () => clock.nowMs() } as const
  return sendTest(config, receiverName, [], test, session, {
    clock,
    http,
    mail: nodeMail(),
    files: disk,
    environment: process.env,
  })
}

async function askForHeartbeat(
  isReached: (url: string) => Promise<boolean>,
  dialog: Dialog,
  io: ToolIo,
): Promise<string | null> {
  io.print(
    '\nThis server cannot report its own failure. It can send a heartbeat every minute to a service that notifies you when it stops.',
  )
  for (;;) {
    const url = await dialog.ask('URL for the heartbeat', 'none')
    if (url === 'none') return null
    if (await isReached(url)) return url
  }
}

async function askUntilSent(
  isSent: (destinations: readonly Destination[]) => Promise<boolean>,
  dialog: Dialog,
  io: ToolIo,
): Promise<Destination[]> {
  const answers = new Map<string, string>()
  for (;;) {
    io.print(answers.size === 0 ? '' : '\nCorrect what is wrong. Enter keeps an answer.')
    const destinations = await askForDestinations(dialog, answers)
    if (await isSent(destinations)) return destinations
  }
}

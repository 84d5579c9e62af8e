// `promhive init`: writes the configuration of a server that monitors this machine. With --service, it also installs
// and starts a systemd service. The test notification is sent before anything is written: `init` overwrites no file, so
// a file with a wrong password would block a second attempt.
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join, resolve } from 'node:path'
import { isLoopback } from '../../core/model/net/address.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { parseAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { defaultAlertmanagerPort } from '../../config/inherited-flags.ts'
import { replaceFiles } from '../../core/ports/node/files/replace-files.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { nodeExporterPort } from '../../server/targets/exporters.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { ignoreChange, ignoreFileName } from '../git/ignore-file.ts'
import { findFreeAddress, reachableAddress, browserUrlOf } from './addresses.ts'
import { alertmanagerFile, heartbeatReceiverName, receiverName, type Heartbeat } from './alertmanager-file.ts'
import { askForHeartbeat, askUntilSent, printProblems, sendTestTo, type TestOutcome } from './destination-test.ts'
import { destinationsOf, secretFilesIn, type Destination, type DestinationFlags } from './destinations.ts'
import { isYes, terminalDialog, type Dialog } from './dialog.ts'
import { describeDisks, findExporters, mountsAdvice, nodeExporterAdvice, type Exporter } from './exporters.ts'
import { configurationFiles, mainFiles } from './files.ts'
import { readExternalUrl, readRetention } from './flag-values.ts'
import { printContents, refuseExisting, writeAll, type NewFile } from './new-files.ts'
import { applyExporterChange, plannedExporterChange, type ExporterChange } from './node-exporter-flags.ts'
import { adminUser, askForPassword, checkedPassword, decodeSecret } from './password.ts'
import { pingFiles } from './ping-right.ts'
import { proxyOf, type ProxyFlags } from './proxy.ts'
import { blackboxFiles, checkServiceIsPossible, installService, serviceFiles, startService } from './service.ts'
import { defaultBlackboxAddress, localUrl, serviceDirectory, type Setup } from './setup.ts'

export type InitFlags = DestinationFlags &
  ProxyFlags &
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

/** `advises`: whether to say how the node exporter can report the disks below /mnt and /media. */
type DiscoveryOptions = Readonly<{ expectsNodeExporter: boolean; advises: boolean }>

const defaultServerPort = 9090
/** Where image/launcher.sh looks for a setup, below the volume. */
const volumeSetupDirectory = 'config'

export async function initialize(givenDirectory: string | undefined, flags: InitFlags, io: ToolIo): Promise<ExitCode> {
  if (flags.service && givenDirectory !== undefined)
    throw new PromhiveError('BAD_REQUEST', `--service takes no directory: it uses ${serviceDirectory}`)
  // Set by image/launcher.sh, unless the user has chosen a working directory
  const volume = flags.service || givenDirectory !== undefined ? undefined : process.env['PROMHIVE_VOLUME']
  const defaultDirectory = volume === undefined ? '.' : join(volume, volumeSetupDirectory)
  const directory = flags.service ? serviceDirectory : (givenDirectory ?? defaultDirectory)
  refuseExisting(mainFiles.map((name) => join(directory, name)))
  if (flags.service && !flags.dryRun) checkServiceIsPossible()
  // A service and a container ask for a password
  if (!flags.service && volume === undefined) refuseOpenAlertmanager(flags)

  const serviceAdvice = flags.service || volume !== undefined ? ', and --password-file and --yes' : ''
  const flagsForScripts = `a flag such as --webhook=URL or --no-notifications${serviceAdvice}`
  const noAnswerMessage = `Nothing was written. In a script, give ${flagsForScripts}: see --help`
  const dialog = terminalDialog(process.stdout, () => io.flush(), noAnswerMessage)
  try {
    const exporterChange = flags.service ? plannedExporterChange() : null
    const options = { expectsNodeExporter: volume === undefined, advises: exporterChange === null }
    const setup = await askForSetup(flags, volume, options, dialog, io)
    if (!isLoopback(setup.address)) {
      const risk =
        setup.password === null
          ? 'everybody who reaches it can read all data'
          : 'the password is not encrypted until web.yml sets up TLS'
      io.printError(`Warning: the server will listen on ${setup.address}, and ${risk}.`)
    }
    if (hasOpenAlertmanager(setup))
      io.printError(`Warning: everybody who reaches ${setup.alertmanagerAddress} can silence all alerts.`)
    if (setup.destinations.length === 0) io.print('Nobody is notified of alerts until you run `promhive notify add`.')

    if (flags.service) await setUpService(setup, exporterChange, flags, dialog, io)
    else setUpDirectory(directory, setup, flags, io)
    return exitCodes.success
  } finally {
    dialog.close()
  }
}

const hasOpenAlertmanager = ({ password, alertmanagerAddress }: Setup): boolean =>
  password === null && !isLoopback(alertmanagerAddress)

function refuseOpenAlertmanager({ 'alertmanager.web.listenAddress': address, ...flags }: InitFlags): void {
  if (address === undefined || isLoopback(address) || flags.passwordFile !== undefined || !flags.password) return
  throw new PromhiveError(
    'BAD_REQUEST',
    `Everybody who reaches ${address} could silence all alerts. Give --password-file, or --no-password to allow that.`,
  )
}

/** Unlike the other files, it may exist. It also covers the files with passwords that the flags name. */
function ignoreFileFor(directory: string, flags: InitFlags): Readonly<{ shown: NewFile; write: () => void }> {
  const given = [flags.passwordFile, ...secretFilesIn(flags)].flatMap((path) =>
    path === undefined ? [] : resolve(path),
  )
  const change = ignoreChange(resolve(directory), given)
  return {
    shown: {
      path: join(directory, ignoreFileName),
      purpose: 'keeps secrets and data out of git',
      text: change?.text ?? '',
    },
    write: () => replaceFiles(change === null ? [] : [change]),
  }
}

function setUpDirectory(directory: string, setup: Setup, flags: InitFlags, io: ToolIo): void {
  const files = configurationFiles(directory, setup)
  const ignoreFile = ignoreFileFor(directory, flags)
  if (flags.dryRun) return printContents([...files, ignoreFile.shown], io)

  writeAll(files, { check: ignoreFile.write })

  const mainPaths = mainFiles.map((name) => join(directory, name))
  const otherPaths = [...files, ignoreFile.shown].map(({ path }) => path).filter((path) => !mainPaths.includes(path))
  io.print(`\nWrote ${mainPaths.join(', ')}.`)
  io.print(`Also ${otherPaths.join(', ')}.`)

  if (setup.volume !== undefined) {
    io.print(`Start a container with the same volume and no command. Then open ${loginInstructions(setup)}`)
    return
  }

  io.print('Start the server:\n')
  const isCurrentDirectory = join(directory, '.') === '.'
  // `cd` would take a name that begins with a dash for an option
  if (!isCurrentDirectory) io.print(`  cd ${shellWord(directory.replace(/^-/, './-'))}`)
  io.print(`  promhive start${hasOpenAlertmanager(setup) ? ' --web.enable-silences' : ''}`)
  io.print(`\nThen open ${loginInstructions(setup)}`)
}

async function setUpService(
  setup: Setup,
  exporterChange: ExporterChange | null,
  flags: InitFlags,
  dialog: Dialog,
  io: ToolIo,
): Promise<void> {
  const files = [
    ...configurationFiles(serviceDirectory, setup),
    ...serviceFiles(setup),
    ...(setup.blackboxAddress === defaultBlackboxAddress ? blackboxFiles() : []),
  ]
  const ignoreFile = ignoreFileFor(serviceDirectory, flags)
  const shownFiles = [...files, ignoreFile.shown, ...pingFiles('GROUP-ID')]
  const changedFiles = exporterChange === null ? [] : [exporterChange]
  if (flags.dryRun) return printContents([...shownFiles, ...changedFiles], io)

  io.print(`\nThe service will listen on ${setup.address}, with these new files:\n`)
  for (const { path, purpose } of shownFiles) io.print(`  ${path.padEnd(35)}  ${purpose}`)
  for (const { path, purpose } of changedFiles)
    io.print(`\nA new flag in ${path} ${purpose}. This restarts the exporter.`)
  io.print('')
  if (!flags.yes && !isYes(await dialog.ask('Write them and start the service?', 'yes')))
    throw new PromhiveError('BAD_REQUEST', 'Nothing was written.')

  dialog.close()
  await installService(files)
  ignoreFile.write()
  if (exporterChange !== null) applyExporterChange(exporterChange, io)
  await startService(localUrl(setup), io)

  io.print(`Open ${loginInstructions(setup)}`)
  if (isLoopback(setup.address) && setup.externalUrl === browserUrlOf(setup.address)) {
    const port = setup.address.split(':').at(-1)
    io.print(`On another machine, forward the port first: ssh -L ${port}:${setup.address} ${hostname()}`)
  }
  io.print('To monitor another machine, a web site, a port or a cron job: sudo promhive add --help')
  io.print('The service makes no backups by itself. To take one: sudo promhive backup DIRECTORY')
}

const loginInstructions = ({ externalUrl, password }: Setup): string =>
  password === null ? externalUrl : `${externalUrl} as the user ${adminUser}`

/** Asks for what the flags leave open. Except for a service or a container, that is only the destination. */
async function askForSetup(
  flags: InitFlags,
  volume: string | undefined,
  discovery: DiscoveryOptions,
  dialog: Dialog,
  io: ToolIo,
): Promise<Setup> {
  const isService = flags.service === true
  const isContainer = volume !== undefined
  const isInstalled = isService || isContainer
  // Asks until `read` accepts the answer. For a plain directory, or with --yes, it takes the default without asking
  const choose = async <T>(question: string, defaultAnswer: string, read: (text: string) => T): Promise<T> => {
    if (!isInstalled || flags.yes) return read(defaultAnswer)
    for (;;) {
      const answer = await dialog.ask(question, defaultAnswer)
      try {
        return read(answer)
      } catch (thrown) {
        io.printError(messageOf(thrown))
      }
    }
  }

  const readSecret = (path: string): string => decodeSecret(io.readFile(path))
  const proxy = proxyOf(flags, readSecret, process.env)
  const options = { readSecret, proxy }
  const givenDestinations = destinationsOf(flags, options)
  const givenPassword = flags.passwordFile === undefined ? null : checkedPassword(readSecret(flags.passwordFile))
  const givenHeartbeatUrl = flags.heartbeat?.trim()
  const givenHeartbeat =
    givenHeartbeatUrl === undefined ? null : { url: givenHeartbeatUrl, proxyUrl: proxy?.(givenHeartbeatUrl) ?? null }

  const exporters = await discoverExporters(flags.ports, discovery, io)
  // A container's published port does not lead to its loopback, and its host name is unknown outside
  const address =
    flags['web.listenAddress'] ?? (isContainer ? `:${defaultServerPort}` : await findFreeAddress(defaultServerPort))
  const defaultUrl = isContainer ? `http://localhost:${address.split(':').at(-1)}` : browserUrlOf(address)
  const alertmanagerAddress =
    flags['alertmanager.web.listenAddress'] ?? (await findFreeAddress(defaultAlertmanagerPort, [address]))
  const externalUrl =
    flags['web.externalUrl'] ?? (await choose('URL for links in notifications', defaultUrl, readExternalUrl))

  const sendsTest = flags.test && !flags.dryRun
  const testDestinations = (destinations: readonly Destination[]): Promise<TestOutcome> => {
    const test = { sendsTest: sendsTest && destinations.length > 0, externalUrl }
    return checkReceiver(alertmanagerFile(destinations), receiverName, test, io)
  }
  const testHeartbeat = ({ url, proxyUrl }: Heartbeat): Promise<TestOutcome> =>
    checkReceiver(alertmanagerFile([], url, proxyUrl), heartbeatReceiverName, { sendsTest, externalUrl }, io)
  const failedTest = (): Error => {
    const advice = flags.test ? ' With --no-test, no test notification is needed.' : ''
    return new PromhiveError('BAD_REQUEST', `Nothing was written.${advice}`)
  }
  if (givenDestinations.length > 0 && (await testDestinations(givenDestinations)) !== 'passed') throw failedTest()
  if (givenHeartbeat !== null && (await testHeartbeat(givenHeartbeat)) !== 'passed') throw failedTest()

  const needsDestinations = givenDestinations.length === 0 && flags.notifications
  const destinations = needsDestinations ? await askUntilSent(testDestinations, dialog, io, options) : givenDestinations

  // Ask for a heartbeat URL only on a terminal, because scripts that pipe their answers do not expect the question
  const offersHeartbeat = isInstalled && !flags.yes && process.stdin.isTTY
  const heartbeat = givenHeartbeat ?? (offersHeartbeat ? await askForHeartbeat(testHeartbeat, proxy, dialog, io) : null)
  if (proxy !== null && heartbeat === null && destinations.every(({ integration }) => integration === 'email'))
    io.printError('Warning: nothing uses --proxy. Mail cannot pass a proxy, and `promhive add` has its own --proxy.')

  const retentionMs =
    flags.retention ?? (isInstalled ? await choose('How long to keep samples', '90d', readRetention) : null)

  const needsPassword = givenPassword === null && isInstalled && flags.password
  const password = needsPassword
    ? await askForPassword(`Password for the user ${adminUser}`, dialog, io)
    : givenPassword

  return {
    isService,
    volume,
    // The host name of a container is not that of its machine
    machineName: isContainer ? null : hostname(),
    exporters,
    address,
    alertmanagerAddress,
    externalUrl,
    blackboxAddress: flags.blackbox === undefined ? null : reachableAddress(flags.blackbox),
    intervalMs: flags.interval,
    diskPercent: flags.diskThreshold,
    downAfterMs: flags.downAfter,
    destinations,
    heartbeatUrl: heartbeat?.url ?? null,
    heartbeatProxyUrl: heartbeat?.proxyUrl ?? null,
    retentionMs,
    password,
  }
}

/**
 * The exporters that were found. A missing node exporter is included, so that no file has to be edited after its
 * installation. A container expects none, because its loopback is not the machine's.
 */
async function discoverExporters(
  ports: readonly number[],
  { expectsNodeExporter, advises }: DiscoveryOptions,
  io: ToolIo,
): Promise<Exporter[]> {
  const foundExporters = await findExporters(ports, toolPorts.http)
  for (const { job, address } of foundExporters) io.print(`Found an exporter at ${address}: ${job}`)
  for (const line of foundExporters.flatMap(({ address, disks }) => describeDisks(address, disks, { advises })))
    io.printError(line)

  const hasNodeExporter = foundExporters.some(({ job }) => job === 'node' || job === 'windows')
  if (hasNodeExporter || !expectsNodeExporter) return foundExporters

  const address = `127.0.0.1:${nodeExporterPort}`
  io.print("No node exporter was found. It provides this machine's CPU, memory and disks. To install it:\n")
  io.print(`  ${nodeExporterAdvice(process.platform, osRelease())}\n`)
  io.print(`The server will expect it at ${address}, and alert while it is missing.`)
  io.print(`To do without it, run afterwards: promhive remove ${address}`)
  if (advises) io.printError(mountsAdvice)
  return [{ job: 'node', address, disks: null }, ...foundExporters]
}

function osRelease(): string {
  try {
    return readFileSync('/etc/os-release', 'utf8')
  } catch {
    return ''
  }
}

/** Checks an alertmanager.yml, and may send a test to one receiver. Prints what fails. */
async function checkReceiver(
  text: string,
  receiver: string,
  { sendsTest, externalUrl }: Readonly<{ sendsTest: boolean; externalUrl: string }>,
  io: ToolIo,
): Promise<TestOutcome> {
  const { config, problems } = parseAlertmanagerConfig(text, 'alertmanager.yml')
  printProblems(problems, io)
  if (config === null) return 'failed'
  if (!sendsTest) return 'passed'

  io.print('Sending a test notification …')
  return sendTestTo(config, { receiver, integration: '', externalUrl, environment: process.env }, io)
}

// `promhive init`: from nothing to the files of a server that monitors this machine.
// The test notification is sent before anything is written, so that a wrong password leaves no files that a second attempt must keep.
import { lstatSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PromhiveError } from '../../base/errors.ts'
import { parseAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { nodeMail } from '../../ports/node/mail.ts'
import { sendTest } from '../amtool/receiver-test.ts'
import { isFree } from '../free-port.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { askForDestinations, destinationsOf, type Destination, type DestinationFlags } from './destinations.ts'
import { terminalDialog } from './dialog.ts'
import { findExporters, nodeExporterAdvice, nodeExporterPort, wellKnownPorts, type Exporter } from './exporters.ts'
import { alertmanagerFile, prometheusFile, receiverName, rulesFile } from './files.ts'

export type InitFlags = DestinationFlags &
  Readonly<{
    notifications: boolean
    test: boolean
    ports: readonly number[]
    diskThreshold: number
    interval: number
    'web.listenAddress'?: string
    'alertmanager.web.listenAddress'?: string
  }>

const fileNames = ['prometheus.yml', 'rules.yml', 'alertmanager.yml'] as const
const testTimeoutMs = 20_000

export async function initialize(directory: string, flags: InitFlags, io: ToolIo): Promise<ExitCode> {
  const existing = fileNames.map((name) => join(directory, name)).filter((path) => lstatSync(path, { throwIfNoEntry: false }) !== undefined)
  if (existing.length > 0)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot write ${existing.join(', ')}: init overwrites no file. Name a new directory: promhive init DIRECTORY`,
    )
  const given = destinationsOf(flags)
  const exporters = await exportersOf(flags.ports, io)
  const address = flags['web.listenAddress'] ?? (await freeAddress(9090, []))
  const alertmanager = flags['alertmanager.web.listenAddress'] ?? (await freeAddress(9093, [address]))
  const isSent = (destinations: readonly Destination[]): Promise<boolean> => tryOut(destinations, flags.test, urlOf(alertmanager), io)
  if (given.length > 0 && !(await isSent(given))) {
    io.printError(`Nothing was written.${flags.test ? ' With --no-test, no test notification is needed.' : ''}`)
    return exitCodes.failure
  }
  const destinations = given.length > 0 || !flags.notifications ? given : await askUntilSent(isSent, io)

  const start = startCommand(address, alertmanager)
  const addresses = { ownAddress: reachable(address), alertmanagerAddress: reachable(alertmanager) }
  const setup = { exporters, intervalMs: flags.interval, diskPercent: flags.diskThreshold, ...addresses, start }
  writeAll(directory, {
    'prometheus.yml': prometheusFile(setup),
    'rules.yml': rulesFile(setup),
    'alertmanager.yml': alertmanagerFile(destinations),
  })
  io.print(`\nWrote ${fileNames.map((name) => join(directory, name)).join(', ')}.`)
  if (destinations.length === 0) io.print('Nobody is notified of alerts until alertmanager.yml says who.')
  io.print('Start the server:\n')
  if (join(directory, '.') !== '.') io.print(`  cd ${shellWord(directory)}`)
  for (const line of start) io.print(`  ${line}`)
  io.print(`\nThen open ${urlOf(address)}`)
  return exitCodes.success
}

/** The exporters that were found. A missing node exporter is included, so that no file has to be edited after its installation. */
async function exportersOf(ports: readonly number[], io: ToolIo): Promise<Exporter[]> {
  const found = await findExporters(ports, toolPorts.http)
  for (const { job, address } of found) io.print(`Found an exporter at ${address}: ${job}`)
  if (found.some(({ job }) => job === 'node' || job === 'windows')) return found
  const address = `127.0.0.1:${nodeExporterPort}`
  io.print("No node exporter was found. It provides this machine's CPU, memory and disks. To install it:\n")
  io.print(`  ${nodeExporterAdvice(process.platform, osRelease())}\n`)
  io.print(`The server will expect it at ${address}, and alert while it is missing.`)
  return [{ job: 'node', address }, ...found]
}

function osRelease(): string {
  try {
    return readFileSync('/etc/os-release', 'utf8')
  } catch {
    return ''
  }
}

/** A loopback address with the usual port, or with a later one if another program, such as a Prometheus, has that. */
async function freeAddress(usualPort: number, taken: readonly string[]): Promise<string> {
  for (let port = usualPort; port < usualPort + 100; port++) {
    const isReserved = port !== usualPort && (wellKnownPorts.includes(port) || port === 9093 || port === 9094)
    if (!isReserved && !taken.some((address) => address.endsWith(`:${port}`)) && (await isFree(port))) return `127.0.0.1:${port}`
  }
  throw new PromhiveError('UNAVAILABLE', `cannot find a free port after ${usualPort}: give the addresses by flags`)
}

const isLoopback = (address: string): boolean => /^(localhost|127\.0\.0\.1|\[::1\]):/.test(address)
const reachable = (address: string): string => address.replace(/^(0\.0\.0\.0|\[::\]|):/, '127.0.0.1:')
const urlOf = (address: string): string => `http://${reachable(address)}`
const shellWord = (text: string): string =>
  /^[\w./][\w./:=-]*$/.test(text) ? text : `'${text.replace(/^-/, './-').replaceAll("'", "'\\''")}'`

function startCommand(address: string, alertmanager: string): string[] {
  // By default, links in notifications have the name of the machine, under which a server on loopback cannot be reached
  const listening = (prefix: string, at: string): string =>
    `  --${prefix}.listen-address=${shellWord(at)}${isLoopback(at) ? ` --${prefix}.external-url=${shellWord(urlOf(at))}` : ''}`
  return [
    'promhive serve --config.file=prometheus.yml --config.auto-reload --alertmanager.config.file=alertmanager.yml \\',
    `${listening('web', address)} \\`,
    listening('alertmanager.web', alertmanager),
  ]
}

/** Checks the destinations, and sends a test notification to them if that is wanted. Prints what fails. */
async function tryOut(destinations: readonly Destination[], sends: boolean, externalUrl: string, io: ToolIo): Promise<boolean> {
  const { config, problems } = parseAlertmanagerConfig(alertmanagerFile(destinations), 'alertmanager.yml')
  for (const { path, message } of problems) io.printError(`${path.replace(/^receivers\[0\]\.|_configs\[0\]/g, '')}: ${message}`)
  if (config === null) return false
  if (!sends || destinations.length === 0) return true
  io.print('Sending a test notification …')
  io.flush()
  const { clock, http, disk } = toolPorts
  const test = { integration: '', resolved: false, externalUrl, annotation: [], timeoutMs: testTimeoutMs }
  const session = { io, mode: 'fallback', nowMs: () => clock.nowMs() } as const
  return sendTest(config, receiverName, [], test, session, { clock, http, mail: nodeMail(), files: disk, environment: process.env })
}

async function askUntilSent(isSent: (destinations: readonly Destination[]) => Promise<boolean>, io: ToolIo): Promise<Destination[]> {
  const dialog = terminalDialog(() => io.flush())
  try {
    for (;;) {
      io.print('')
      const destinations = await askForDestinations(dialog)
      if (await isSent(destinations)) return destinations
    }
  } finally {
    dialog.close()
  }
}

/** Writes all files or none. A file that has appeared in the meantime is not overwritten either. */
function writeAll(directory: string, texts: Readonly<Record<(typeof fileNames)[number], string>>): void {
  mkdirSync(directory, { recursive: true })
  const written: string[] = []
  try {
    for (const name of fileNames) {
      const path = join(directory, name)
      writeFileSync(path, texts[name], { flag: 'wx', mode: name === 'alertmanager.yml' ? 0o600 : 0o666 })
      written.push(path)
    }
  } catch (thrown) {
    for (const path of written) rmSync(path)
    throw thrown
  }
}

// This machine's systemd service, as `join`, `cluster invite` and `cluster pull` configure and control it. `args` are
// the service's command-line arguments, and `flags` their parsed values.
import { constants } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { printSecrets, readSecrets, type Secrets } from '../../../cluster/nats/managed/secret.ts'
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { serviceDirectory, serviceSecretFile, targetDirectories } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import type { Host } from '../../core/ports/host.ts'
import type { MemberClient } from '../../../cluster/nats/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import type { Dialog } from '../init/dialog.ts'
import { serviceArguments } from '../init/service-arguments.ts'
import { sameOwner, type NewFile } from '../init/new-files.ts'
import { allowWriting, blackbox, program } from '../init/service.ts'
import { dataDirectory, flagsFile, targetPaths } from '../init/setup.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { changesPathUnit, changeUnits } from './change-units.ts'
import { MachineFiles } from './machine-files.ts'
import { parseServiceFlags, withArguments } from './service-flags.ts'
import { locally } from '../../../cluster/generations/addresses.ts'
import { memberFileOf } from '../../storage/data-directory/member-file.ts'

/** What the three commands work with. */
export type CommandDependencies = Readonly<{
  service: NodeService
  io: Pick<ToolIo, 'print' | 'printError' | 'flush'>
  dialog: Dialog
  /** Whether a person can answer questions that a script would not expect. */
  isInteractive: boolean
  /** Throws if this installation of Promhive cannot run as a service. */
  checkProgram: () => void
  /** Rejects if there is no usable nats-server program. */
  checkNats: () => Promise<unknown>
}>

export const serviceUnit = 'promhive.service'
const pollEveryMs = 1_000
const statusTimeoutMs = 2_000
/** How many lines of the service's log an error shows. */
const logLinesShown = 5

/** Additions to the unit. A minus before a path allows it to be missing. */
const dropIn = `[Service]
# The node stops its NATS server itself, after its last writes
KillMode=mixed
# It stores the targets that "promhive add" has written on other nodes
ReadWritePaths=${targetPaths.map((path) => `-${path}`).join(' ')}
`

/** @param unitSettings further lines for the unit. */
export const nodeFiles = (secrets: Secrets, unitSettings: readonly string[] = []): NewFile[] => [
  { path: serviceSecretFile, purpose: 'the secret of the hive', text: printSecrets(secrets), isSecret: true },
  {
    path: `/etc/systemd/system/${serviceUnit}.d/hive.conf`,
    purpose: 'settings of the unit for a hive',
    text: dropIn + unitSettings.map((line) => `${line}\n`).join(''),
  },
]

/** The absolute path of the service's data directory. */
export const dataDirectoryOf = (flags: ServeFlags): string => resolve(dataDirectory, flags['storage.tsdb.path'])

export class NodeService {
  readonly host: Host
  readonly files: MachineFiles

  constructor(host: Host) {
    this.host = host
    this.files = new MachineFiles(host)
  }

  /**
   * The service's arguments; null if there is no service yet. Throws without root's rights or systemd.
   * @param verb names the command in the error message "cannot …".
   */
  readArgs(verb: string): string[] | null {
    const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', `cannot ${verb}: ${why}`)
    if (!this.host.isSuperuser) throw refusal('run this command with sudo')
    if (!this.host.systemd.isBooted())
      throw refusal('systemd is not running, so see "Without a service" in docs/hive.md')
    return serviceArguments(this.files)
  }

  writeArgs(args: readonly string[]): void {
    const { files } = this
    // The service's group must be able to read this file, because the node sends it to machines that join
    const access = { mode: files.stat(flagsFile).mode | constants.S_IRGRP, gid: this.groupOf(parseServiceFlags(args)) }
    files.replace(flagsFile, withArguments(String(files.readFile(flagsFile)), args), access)
  }

  readSecrets(): Secrets {
    return readSecrets(this.files.locate(serviceSecretFile))
  }

  /** The group id of the service, which owns its data directory. */
  groupOf(flags: ServeFlags): number {
    return this.files.stat(dataDirectoryOf(flags)).gid
  }

  /** Whether the data directory has already founded or joined a hive. */
  isMember(flags: ServeFlags): boolean {
    return this.files.exists(memberFileOf(dataDirectoryOf(flags)))
  }

  /** Lets the service's group write to `targetPaths`, because nodes exchange these files. */
  allowWritingTargets(flags: ServeFlags): void {
    for (const path of targetPaths.filter((candidate) => this.files.exists(candidate)))
      allowWriting(this.files.locate(path), this.groupOf(flags))
  }

  /** Sets up the units that apply changes from other nodes, unless they exist. So a masked one stays masked. */
  async allowTakingChanges(flags: ServeFlags): Promise<void> {
    const missing = changeUnits(dataDirectoryOf(flags)).filter(({ path }) => this.files.entry(path) === null)
    if (missing.length === 0) return
    for (const { path, text } of missing) this.files.replace(path, text, { mode: 0o644, gid: sameOwner })
    await this.host.systemd.reloadUnits()
    if (missing.some(({ path }) => path.endsWith(changesPathUnit))) await this.host.systemd.start([changesPathUnit])
  }

  /** Releases up to 0.10 made no such folder. The service needs it for other nodes' checks, and may not make it. */
  addFolderOfChecks(flags: ServeFlags): void {
    const path = join(serviceDirectory, targetDirectories.checks)
    if (this.files.exists(path) || !this.files.exists(dirname(path))) return
    this.files.makeDirectory(path)
    allowWriting(this.files.locate(path), this.groupOf(flags))
  }

  /** Throws unless the service could load its flags and files. */
  async check(): Promise<void> {
    await this.host.run([...program, 'tool', 'check', 'service'])
  }

  async start(): Promise<void> {
    await this.host.systemd.reloadUnits()
    await this.host.systemd.start([serviceUnit])
  }

  /** Unlike a stop and a start, this is one systemd job. So the service comes back even if the command is killed. */
  async restart(): Promise<void> {
    await this.host.systemd.reloadUnits()
    await this.host.systemd.restart(serviceUnit)
  }

  /** Gives a running blackbox exporter the hive's modules, if it is set up to use them. */
  async restartProber(): Promise<void> {
    if (!this.files.exists(blackbox.dropIn.path) || !this.files.exists(blackbox.program)) return
    await this.host.systemd.reloadUnits()
    await this.host.systemd.restart('prometheus-blackbox-exporter.service', 'try-restart')
  }

  /** Waits until the node is ready, for as long as the service runs: opening a large storage has no time limit. */
  async waitForStatus(client: MemberClient, flags: ServeFlags): Promise<ClusterStatus> {
    const { systemd } = this.host
    for (;;) {
      const status = await requestLocalStatus(client, flags)
      if (status !== null) return status

      const { ActiveState } = await systemd.properties(serviceUnit)
      if (ActiveState !== 'active' && ActiveState !== 'reloading') {
        const log = await systemd.log(serviceUnit, logLinesShown)
        throw new PromhiveError('UNAVAILABLE', `The service does not run. Its log ends with:\n${log}`)
      }
      await this.host.sleep(pollEveryMs)
    }
  }
}

/** Asks the node on this machine for its status. Null if it does not respond; throws if it has another secret. */
async function requestLocalStatus(client: MemberClient, flags: ServeFlags): Promise<ClusterStatus | null> {
  const localAddress = locally(nodeOptionsOf(flags).listen)
  const noBody = null
  const status = await client.send(localAddress, 'status', noBody, statusTimeoutMs).catch(() => null)
  if (status !== null) return status

  const listener = await client.identify(localAddress, statusTimeoutMs).catch(() => null)
  if (listener?.kind !== 'otherSecret') return null
  throw new PromhiveError(
    'CONFIG_INVALID',
    `The service runs with another secret than ${serviceSecretFile} has now: sudo systemctl restart promhive`,
  )
}

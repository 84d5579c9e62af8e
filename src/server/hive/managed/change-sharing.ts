// Brings the changes of `promhive notify` and `user` to this node. The command sends them to every node. A node that
// has missed them sees another digest in a greeting, and fetches them.
//
// The server does not edit its files, which a service may not even write. It leaves the changes in its data directory
// for `promhive tool take-changes` (src/cli/share/take.ts). For a service, systemd runs that command as root.
import { accessSync, constants, readFileSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { PeerClient, PeerListener } from '../../../../cluster/generations/ports.ts'
import type { Contact, Greeting } from '../../../../protocols/bus/member-messages.ts'
import {
  decodeChanges,
  encodeChanges,
  noChanges,
  type SharedChanges,
  type TakenChanges,
} from '../../../../protocols/bus/shared-changes.ts'
import {
  receivedChangesFile,
  resultSuffix,
  serviceDirectory,
  serviceSecretFile,
  startFile,
} from '../../../config/init-layout.ts'
import { readChangesFile } from '../../../config/node/changes-file.ts'
import {
  digestOfChanges,
  filesVersion,
  hasOvertaken,
  isEmpty,
  mergeChanges,
  missingChanges,
} from '../../../config/shared-changes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { unlessAbsent, unlessUnusable } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { NodeId } from '../../../core/model/ids.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { ownerOnly, writeAtomically } from '../../../core/ports/node/files/write-atomically.ts'
import { pathExists } from '../../../core/ports/node/exists.ts'
import type { Settings } from '../../prometheus/settings.ts'
import type { ReloadResult } from '../../reload-socket.ts'

type Dependencies = Readonly<{
  settings: Settings
  client: PeerClient
  port: PeerListener
  clock: Clock
  logger: Logger
}>

/** What only the command that runs the server can do. */
export type ChangeActions = Readonly<{
  /** Reloads the server and its Alertmanager. */
  reload: () => Promise<ReloadResult>
  /** Runs `promhive tool` as this process' user. */
  runTool: (args: readonly string[], timeoutMs: number) => Promise<void>
}>

const fetchTimeoutMs = 2_000
const takeTimeoutMs = 20_000
const resultPollMs = 100
/** Changes that this node has refused are tried again after this long, because each attempt starts a process. */
const retryAfterMs = 30_000

export class ChangeSharing {
  /** Null until the server can reload. */
  actions: ChangeActions | null = null
  /** Until the server has started, it queues reloads, so none may be awaited. */
  hasStarted = false
  /** Of the changes that this node has applied; '' if there are none. */
  digest = ''
  readonly #deps: Dependencies
  /** Null if the files are not those of `promhive init` or `join`, but come from Helm or Ansible, for example. */
  readonly #directory: string | null
  /** The version of the files at the start, or at the last reload for their sake. */
  #loadedVersion: number
  #refusal: (TakenChanges & Readonly<{ atMs: number }>) | null = null
  /** Changes are taken one after the other. */
  #queue: Promise<unknown> = Promise.resolve()

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#directory = installationDirectory(deps.settings)
    this.#loadedVersion = unlessUnusable(() => filesVersion(this.#readLocal())) ?? 0
    deps.port.handle('sharedChanges', () => this.#readLocal())
    deps.port.handle('takeChanges', (changes) => this.#takeFromCommand(checked(changes)))
  }

  /** Takes the changes of the nodes whose greetings show a difference. Rejects while this node refuses any. */
  async poll(others: readonly Contact[], greetingOf: (node: NodeId) => Greeting | undefined): Promise<void> {
    if (this.#directory === null || this.actions === null) return
    const { client, clock } = this.#deps
    const local = this.#readLocal()

    const differing = others.filter(({ node }) => ![this.digest, ''].includes(greetingOf(node)?.changesDigest ?? ''))
    const fetch = (contact: Contact): Promise<SharedChanges> =>
      client.send(contact, 'sharedChanges', null, fetchTimeoutMs).then(checked, () => noChanges)
    const remote = (await Promise.all(differing.map(fetch))).reduce(mergeChanges, noChanges)

    const refusal = this.#refusal
    const isJustRefused =
      refusal?.digest === digestOfChanges(missingChanges(local, remote)) &&
      clock.monotonicMs() < refusal.atMs + retryAfterMs
    const problems = isJustRefused ? refusal.problems : await this.#take(remote)
    if (problems.length > 0) throw new PromhiveError('CONFIG_INVALID', problems.join('; '))
  }

  async #takeFromCommand(changes: SharedChanges): Promise<readonly string[]> {
    if (this.#directory === null) return ['its files are not those of `promhive init` or `join`']
    if (!this.hasStarted) throw new PromhiveError('UNAVAILABLE', 'it is starting')
    const problems = await this.#take(changes)
    if (problems.length > 0) return problems
    return hasOvertaken(this.#readLocal(), changes) ? ['it has the change of another command instead'] : []
  }

  #readLocal(): SharedChanges {
    const changes = this.#directory === null ? noChanges : readChangesFile(this.#directory).changes
    this.digest = digestOfChanges(changes)
    return changes
  }

  /** Resolves with the problems. Without any, the changes are in force. */
  #take(remote: SharedChanges): Promise<readonly string[]> {
    const result = this.#queue.then(async () => {
      const missing = missingChanges(this.#readLocal(), remote)
      const problems = isEmpty(missing) ? [] : await this.#apply(missing)
      return [...problems, ...(await this.#reloadChangedFiles())]
    })
    this.#queue = result.catch(() => {})
    return result
  }

  async #apply(changes: SharedChanges): Promise<readonly string[]> {
    const { settings, clock, logger } = this.#deps
    const digest = digestOfChanges(changes)
    const path = resolve(settings.dataDirectory, receivedChangesFile)

    let problems: readonly string[]
    try {
      rmSync(path + resultSuffix, { force: true })
      writeAtomically(path, encodeChanges(changes), { permissions: ownerOnly })
      const directory = this.#directory!
      if (directory !== serviceDirectory || isWritable(directory))
        await this.actions!.runTool(['take-changes', path, `--directory=${directory}`], takeTimeoutMs)
      problems = await this.#waitForResult(path + resultSuffix, digest)
    } finally {
      for (const file of [path, path + resultSuffix]) rmSync(file, { force: true })
    }

    this.#refusal = problems.length === 0 ? null : { digest, problems, atMs: clock.monotonicMs() }
    const files = changes.files.map((file) => file.path).join(', ')
    const users = changes.users.map((user) => user.name).join(', ')
    if (problems.length === 0) logger.info({ files, users }, 'Took the changes of commands on another node')
    return problems
  }

  async #waitForResult(path: string, digest: string): Promise<readonly string[]> {
    const { clock } = this.#deps
    const deadlineMs = clock.monotonicMs() + takeTimeoutMs
    while (clock.monotonicMs() < deadlineMs) {
      const text = unlessAbsent(() => readFileSync(path, 'utf8')) ?? ''
      // The line end shows that the file is complete
      const result = text.endsWith('\n') ? (JSON.parse(text) as TakenChanges) : null
      if (result?.digest === digest) return result.problems
      await clock.sleep(resultPollMs)
    }
    return ['promhive-changes.path has not applied the change. `cluster pull` and `cluster invite` set up that unit']
  }

  /** Also covers a command on this machine. Until all nodes have reloaded, a new rule may lack its route. */
  async #reloadChangedFiles(): Promise<string[]> {
    const version = filesVersion(this.#readLocal())
    if (!this.hasStarted || version === this.#loadedVersion) return []
    this.#loadedVersion = version
    const { errors } = await this.actions!.reload()
    return errors.length === 0 ? [] : ['it has the files, but its reload has failed, and `promhive check` says why']
  }
}

const checked = (changes: SharedChanges): SharedChanges =>
  decodeChanges(JSON.stringify(changes), 'the message of another node')

const isWritable = (path: string): boolean => unlessUnusable(() => accessSync(path, constants.W_OK)) !== null

function installationDirectory({ flags, configFile }: Settings): string | null {
  if (flags['cluster.secret-file'] === serviceSecretFile) return serviceDirectory
  const directory = dirname(resolve(configFile))
  return pathExists(join(directory, startFile)) ? directory : null
}

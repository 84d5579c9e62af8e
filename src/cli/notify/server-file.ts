// The alertmanager.yml of a directory's server, or of the service. Reads it as that server does, saves it, and makes
// the server use it.
//
// A draft has only the secrets in it that a command has set; all others stay in their files. If the installation is
// prepared for git, new secrets and templates leave the draft when it is saved.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import {
  loadAlertmanagerConfig,
  type AlertmanagerConfig,
  type AlertmanagerLoadResult,
} from '../../config/alertmanager/alertmanager-config.ts'
import { withSecrets } from '../../config/alertmanager/secret-files.ts'
import { messagesFile, secretsDirectory } from '../../config/init-layout.ts'
import type { SharedChanges } from '../../../protocols/bus/shared-changes.ts'
import { loadConfig } from '../../config/prometheus-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { printDuration } from '../../core/model/duration.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import type { YamlEdit, YamlPath } from '../../core/yaml/text-edit.ts'
import { explainProblem } from '../../core/schema/problem.ts'
import { configOrThrow } from '../../server/alertmanager/config-file.ts'
import { isInHive } from '../../server/prometheus/settings.ts'
import type { FilesContext } from '../../server/targets/context.ts'
import { makeDirectories } from '../../server/targets/directories.ts'
import { ignoreAlso, isPreparedForGit } from '../git/ignore-file.ts'
import { moveSecrets, writtenSecrets } from '../git/moved-secrets.ts'
import { isMessagesFile, moveTemplates, withCalls } from '../git/moved-templates.ts'
import { sendTestTo, type TestOutcome } from '../init/destination-test.ts'
import { unitProperty } from '../init/service-environment.ts'
import { asServiceUser } from '../init/service-user.ts'
import { isReadableByAll, recordFiles, type SharedWrite } from '../share/record.ts'
import { removeUnusedSecrets } from '../git/unused-secrets.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { findOwnInstallation, permissionsOf, readIfPresent, type Installation } from '../init/installation.ts'
import { knownTargets, type KnownTarget } from './known-targets.ts'
import { editOrExplain } from './manual-edits.ts'
import { nextEndEdits } from './team-ends.ts'
import { continueEdits } from './team-routes.ts'
import type { Version } from './version.ts'

export class ServerFile {
  readonly path: string
  readonly current: Version
  readonly #installation: Installation
  readonly #io: ToolIo
  readonly #bytes: Uint8Array
  /** What the nodes of a hive need; null outside one, and until a file is written. */
  #shared: SharedChanges | null = null

  constructor(directory: string | undefined, io: ToolIo) {
    this.#io = io
    this.#installation = findOwnInstallation(directory, io, 'alertmanager.config.file')

    const { flags, workingDirectory } = this.#installation
    if (flags['alertmanager.config.file'] === '')
      throw new PromhiveError(
        'NOT_FOUND',
        'this server has no --alertmanager.config.file. For a separate Alertmanager, give its --directory',
      )
    this.path = resolve(workingDirectory, flags['alertmanager.config.file'])
    const bytes = readIfPresent(this.path)
    if (bytes === null) throw new PromhiveError('NOT_FOUND', `cannot find ${this.path}`)
    this.#bytes = bytes
    this.current = this.versionOf(decodeText(bytes), configOrThrow(this.path, this.#load(bytes)))
  }

  get isService(): boolean {
    return this.#installation.isService
  }

  /** Whether new secrets get files of their own. */
  get movesSecrets(): boolean {
    return this.#callsTemplates || isPreparedForGit(dirname(this.path))
  }

  get #callsTemplates(): boolean {
    return this.current.config.templates.some(isMessagesFile)
  }

  /** The URL that links in notifications begin with. */
  get externalUrl(): string {
    const { flags } = this.#installation
    const url = flags['alertmanager.web.external-url'] || flags['web.external-url'] || `http://${hostname()}:9093`
    return url.replace(/\/$/, '')
  }

  /** The beginning of a command that the user is advised to run. */
  get commandPrefix(): string {
    return this.isService ? 'sudo promhive' : 'promhive'
  }

  /** Loads a draft as if it were the file. */
  load(text: string): AlertmanagerLoadResult {
    return this.#load(Buffer.from(text))
  }

  versionOf(text: string, config: AlertmanagerConfig): Version {
    return { text, config, textWithSecrets: withSecrets(this.path, text, this.#io.readFile).text }
  }

  /**
   * Returns the edited text, in which the routes of teams suit the other routes.
   * @param edits refer to `before.textWithSecrets`. A secret that they set leaves its file, which others may share.
   */
  edit(before: Version, edits: readonly YamlEdit[]): string {
    const isEdited = (setting: YamlPath): boolean => edits.some(({ path }) => path.join('/') === setting.join('/'))
    let text = editOrExplain(this.path, withSecrets(this.path, before.text, this.#io.readFile, isEdited).text, edits)

    const adjust = (editsFor: (config: AlertmanagerConfig) => readonly YamlEdit[]): boolean => {
      const { config } = this.load(text)
      const routeEdits = config === null ? [] : editsFor(config)
      text = editOrExplain(this.path, text, routeEdits)
      return routeEdits.length > 0
    }
    adjust(({ route }) => continueEdits(before.config.route, route))
    while (adjust(nextEndEdits)) continue
    return text
  }

  /**
   * Sends a test notification with the server's variables, such as those for a proxy, and only with its rights: other
   * nodes of a hive can change the file, and must not make root send them any file as a password.
   * @param integration such as `slack[1]`; '' for all of the receiver.
   */
  sendTest(config: AlertmanagerConfig, receiver: string, integration: string): Promise<TestOutcome> {
    const environment = this.isService ? Object.fromEntries(this.#installation.serviceVariables) : process.env
    const test = { receiver, integration, externalUrl: this.externalUrl, environment }
    const send = (): Promise<TestOutcome> => sendTestTo(config, test, this.#io)
    return this.isService ? asServiceUser(send) : send()
  }

  knownTargets(): KnownTarget[] {
    const { flags, workingDirectory, env } = this.#installation
    const path = resolve(workingDirectory, flags['config.file'])
    const { config, problems } = loadConfig(path, { ...this.#io, env, expandsEnv: flags['config.expand-env'] })
    if (config !== null) return knownTargets(config.scrapeJobs, this.#io)
    throw new PromhiveError('CONFIG_INVALID', problems.map((problem) => explainProblem(problem)).join('\n'))
  }

  /** Reads the server's prometheus.yml and its rule files. */
  filesContext(): FilesContext {
    const { flags, workingDirectory, env } = this.#installation
    const { readFile, glob } = this.#io
    const configFile = resolve(workingDirectory, flags['config.file'])
    return { configFile, source: { readFile, glob, env }, externalNodeName: null, ports: toolPorts }
  }

  save(text: string): void {
    configOrThrow(this.path, this.load(text))
    const { movesSecrets } = this
    // What the user has written stays as it is
    const ownSecrets = new Set(writtenSecrets(decodeText(this.#bytes)).map((secret) => secret.text))
    this.#write(this.#callsTemplates ? withCalls(text) : text, (secret) => movesSecrets && !ownSecrets.has(secret))
  }

  /** Moves all secrets and templates to files of their own. Returns the paths of the files that it has written. */
  separate(): string[] {
    const { text, config } = this.current
    const path = join(dirname(this.path), messagesFile)
    const moved = config.templates.some(isMessagesFile) || readIfPresent(path) !== null ? null : moveTemplates(text)
    if (moved === null) return this.#write(text, () => true)
    return this.#write(moved.text, () => true, [this.#newFile(path, moved.messages, { isSecret: false })])
  }

  #write(draft: string, isMoved: (secret: string) => boolean, otherFiles: readonly SharedWrite[] = []): string[] {
    const directory = dirname(this.path)
    const { text, added } = moveSecrets(draft, isMoved)
    const oldText = decodeText(this.#bytes)
    if (text === oldText) return []

    const secrets = added.map((one) => this.#newFile(join(directory, one.file), `${one.text}\n`, { isSecret: true }))
    const isSecret = writtenSecrets(text).length > 0 && !isReadableByAll(this.path)
    const writes = [...secrets, ...otherFiles, { path: this.path, before: this.#bytes, text, isSecret }]
    for (const { path } of secrets) makeDirectories(dirname(path), directory)
    const checkSaved = (): void => void configOrThrow(this.path, this.load(text))
    replaceFiles([...writes, ...this.#record(writes)], checkSaved)
    removeUnusedSecrets(this.path, oldText, text)
    return writes.map(({ path }) => path)
  }

  #newFile(path: string, text: string, { isSecret }: Readonly<{ isSecret: boolean }>): SharedWrite {
    return { path, before: null, text, isSecret, permissions: permissionsOf(this.#installation, { isSecret }) }
  }

  /** @param paths files with secrets that the user has given. */
  ignoreInGit(paths: readonly (string | undefined)[]): void {
    ignoreAlso(dirname(this.path), paths)
  }

  /** Gives the nodes of a hive further files that the command has written. */
  share(written: readonly FileChange[]): void {
    replaceFiles(this.#record(written))
  }

  #record(writes: readonly SharedWrite[]): FileChange[] {
    const record = recordFiles(this.#installation, writes)
    if (record === null) return []
    this.#shared = record.changes
    return [record.write]
  }

  /** Whether every user may read the saved file, although it has secrets. */
  get exposesSecrets(): boolean {
    return isReadableByAll(this.path) && writtenSecrets(decodeText(this.#io.readFile(this.path))).length > 0
  }

  /** Reloads the service, or says when the saved file takes effect. In a hive, the nodes reload themselves. */
  async activate(): Promise<ExitCode> {
    const io = this.#io
    const { flags } = this.#installation
    let exitCode: ExitCode = exitCodes.success
    if (this.isService && unitProperty('ActiveState') === 'active') {
      const { status } = spawnSync('systemctl', ['reload', 'promhive'])
      if (status === 0) io.print('Reloaded the service.')
      else {
        io.printError('The file is saved, but the reload of the service has failed. `sudo promhive check` says why.')
        exitCode = exitCodes.failure
      }
    } else if (this.#shared === null) {
      io.print(
        flags['config.auto-reload']
          ? `A running server notices the change within ${printDuration(flags['config.auto-reload-interval'])}.`
          : 'If the server runs, send it SIGHUP or restart it.',
      )
    }

    if (this.#shared !== null) {
      const { announce } = await import('../join/announce-change.ts')
      await announce(this.#installation, this.#shared, io)
    } else if (isInHive(flags) || flags['alertmanager.cluster.listen-address'] !== '') {
      io.print(`Any node of the cluster may notify. Copy ${this.#filesToCopy} to each of the others, and reload it.`)
    }
    return exitCode
  }

  get #filesToCopy(): string {
    const paths = [secretsDirectory, messagesFile].map((name) => join(dirname(this.path), name)).filter(existsSync)
    return [...paths, this.path].join(', ')
  }

  #load(bytes: Uint8Array): AlertmanagerLoadResult {
    const { flags, env } = this.#installation
    const readFile = (path: string): Uint8Array => (path === this.path ? bytes : this.#io.readFile(path))
    const options = { readFile, env: flags['config.expand-env'] ? env : undefined }
    return loadAlertmanagerConfig(this.path, { ...options, mode: 'fallback' })
  }
}

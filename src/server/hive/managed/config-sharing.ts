// Shares configuration between the nodes of a hive. Nodes regularly send each other greetings, which carry digests:
// - a digest of the target files of `promhive add`. A node that sees a different digest fetches the files;
// - a digest of what other commands have changed (change-sharing.ts);
// - digests of the Alertmanager's applied configuration ("routes") and of its variables. A difference is only reported.
//
// A node that is installed as a service also serves its configuration directory, for `promhive join` and `promhive
// cluster pull`.
import { hash } from 'node:crypto'
import { dirname, resolve } from 'node:path'
import type { Membership } from '../../../../actors/membership/membership.ts'
import type { PeerClient, PeerListener, SharedFiles } from '../../../../cluster/generations/ports.ts'
import { nodeNamed } from '../../../../cluster/placement/local-targets.ts'
import { nodeOf } from '../../../../protocols/bus/cluster-table.ts'
import type { Contact, Greeting } from '../../../../protocols/bus/member-messages.ts'
import { currentNodes } from '../../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { unlessUnusable } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { serviceSecretFile } from '../../../config/init-layout.ts'
import { processEnvironment } from '../../../config/node/environment.ts'
import { SharedTargets } from '../../../config/node/shared-targets.ts'
import type { NodeId } from '../../../core/model/ids.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { variableValuesIn } from '../../../core/yaml/environment.ts'
import type { Settings } from '../../prometheus/settings.ts'
import { ChangeSharing } from './change-sharing.ts'
import { readConfiguration } from './service-files.ts'

type Dependencies = Readonly<{
  settings: Settings
  client: PeerClient
  /** The listener for direct requests of other nodes. `client` sends such requests. */
  port: PeerListener
  clock: Clock
  logger: Logger
}>
type RouteDigests = Pick<Greeting, 'routesDigest' | 'routeVariablesDigest'>

const timeoutMs = 2_000
/** The digest of a node that has no such files or variables. */
const noDigest = ''
/** As the `root` that is put before all paths, this selects the real file system. */
const realRoot = ''

/**
 * Digests of the Alertmanager's file, and of the values of its variables. They are separate because older releases hash
 * only the file, and would report a combined digest as a difference.
 */
export function routeDigests(content: Uint8Array, expandsEnv: boolean): RouteDigests {
  const lookUpVariable = expandsEnv ? processEnvironment : () => undefined
  // The values are wrapped as a secret, which `reveal` unwraps
  const values = variableValuesIn(Buffer.from(content).toString(), lookUpVariable)
  return {
    routesDigest: hash('sha256', content),
    routeVariablesDigest: values.isEmpty ? noDigest : hash('sha256', values.reveal()),
  }
}

export class ConfigSharing implements SharedFiles {
  /** The paths of the main configuration file, and of the files with its jobs and rules. */
  loadedFiles: readonly string[] = []
  /** Null until this node has joined. Its name in the table may differ from the one in its flags. */
  membership: Pick<Membership, 'number' | 'table'> | null = null
  /** The Alertmanager's configuration file as it was applied; null before that, and without an Alertmanager. */
  appliedRoutes: () => Uint8Array | null = () => null
  readonly changes: ChangeSharing
  readonly #deps: Dependencies
  readonly #targets: SharedTargets
  /** The last result of `appliedRoutes`, with its digests. */
  #routes: Readonly<{ content: Uint8Array; digests: RouteDigests }> | null = null

  constructor(deps: Dependencies) {
    const { settings, port } = deps
    this.#deps = deps
    this.changes = new ChangeSharing(deps)
    this.#targets = new SharedTargets(dirname(resolve(settings.configFile)))

    port.handle('targetFiles', () => this.#targets.scan())
    port.handle('serviceFiles', () => {
      // Only an installed service serves its configuration directory. For any other server, that directory could be
      // anything, such as a user's home
      const isInstalledService = settings.flags['cluster.secret-file'] === serviceSecretFile
      if (isInstalledService)
        return readConfiguration(settings.flags, this.loadedFiles, { root: realRoot, environment: process.env })
      throw new PromhiveError(
        'BAD_REQUEST',
        'that member is not a service that `cluster invite` or `join` has set up, so copy its files yourself, and use `promhive serve --cluster.join`',
      )
    })
  }

  get digests(): SharedFiles['digests'] {
    const { digest: targetsDigest, checksDigest } = this.#targets
    return { targetsDigest, checksDigest, changesDigest: this.changes.digest, ...this.#routeDigests() }
  }

  pollChanges(others: readonly Contact[], greetingOf: (node: NodeId) => Greeting | undefined): Promise<void> {
    return this.changes.poll(others, greetingOf)
  }

  #routeDigests(): RouteDigests {
    const content = this.appliedRoutes()
    if (content !== null && content !== this.#routes?.content)
      this.#routes = { content, digests: routeDigests(content, this.#deps.settings.flags['config.expand-env']) }
    return this.#routes?.digests ?? { routesDigest: noDigest }
  }

  /** Reads this node's files again, and fetches the targets of the nodes whose greetings show a difference. */
  async poll(others: readonly Contact[], greetingOf: (node: NodeId) => Greeting | undefined): Promise<void> {
    const { client, logger } = this.#deps

    // Reads the target files again, which updates their digest
    this.#targets.scan()
    if (this.#targets.digest === noDigest) return

    // Ignores the failure in read-only directories, which does no harm while all nodes have the same files
    unlessUnusable(() => this.#markAsShared())

    for (const contact of others) {
      const { targetsDigest = noDigest, checksDigest = noDigest } = greetingOf(contact.node) ?? {}
      const differs = (remote: string, local: string): boolean => remote !== noDigest && remote !== local
      if (!differs(targetsDigest, this.#targets.digest) && !differs(checksDigest, this.#targets.checksDigest)) continue

      const remoteFiles = await client.send(contact, 'targetFiles', null, timeoutMs).catch(() => [])
      const changedFiles = this.#targets.merge(remoteFiles)
      for (const { path, base64 } of changedFiles) {
        const change = base64 === null ? 'removed' : 'written'
        logger.info({ file: path, from: contact.host }, `Another node has ${change} a file of targets`)
      }
    }
  }

  /**
   * Marks the target directories as shared, by writing this node's name and its former names beside the target files,
   * where `promhive add` reads them.
   */
  #markAsShared(): void {
    if (this.membership === null) return
    const { table, number } = this.membership
    const node = nodeOf(table, number)
    if (node === undefined) return

    // Leave out the former names that another node has taken: targets that are labelled with them now belong to it
    const members = currentNodes(table)
    const formerNames = node.formerNames?.filter((name) => nodeNamed(members, name) === node)
    this.#targets.mark(node.name, formerNames)
  }
}

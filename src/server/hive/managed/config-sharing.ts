// Shares configuration between the nodes of a hive. Their greetings (greetings.ts) carry two digests:
// - that of the target files of `promhive add`. A node that sees a different one fetches the files;
// - that of the Alertmanager's configuration ("routes"). A difference is only reported.
// A digest is '' if the node has no such files. A node that is installed as a service also serves its configuration
// directory, for `promhive join` and `promhive cluster pull`.
import { hash } from 'node:crypto'
import { dirname, resolve } from 'node:path'
import type { Greeting } from '../../../../protocols/bus/member-messages.ts'
import { PromhiveError } from '../../../base/errors.ts'
import { ifUsable } from '../../../base/file-errors.ts'
import { serviceDirectory, serviceSecretFile } from '../../../config/init-layout.ts'
import type { StartDependencies } from './first-roster.ts'
import type { Greetings } from './greetings.ts'
import type { PeerPort } from './peer-port.ts'
import type { Roster } from './roster.ts'
import { filesElsewhere, readServiceFiles } from './service-files.ts'
import { SharedTargets } from './shared-targets.ts'

type Dependencies = StartDependencies & Readonly<{ port: PeerPort; roster: Roster; greetings: Greetings }>

const timeoutMs = 2_000

export class ConfigSharing {
  /** The main file of the configuration, and those with its jobs and rules. */
  loadedFiles: readonly string[] = []
  readonly #deps: Dependencies
  readonly #targets: SharedTargets
  #routesDigest = ''

  constructor(deps: Dependencies) {
    const { settings, port } = deps
    this.#deps = deps
    this.#targets = new SharedTargets(dirname(resolve(settings.configFile)))

    port.handle('targetFiles', () => this.#targets.scan())
    port.handle('serviceFiles', () => {
      // Only a service's directory is served. That of any other server may hold anything, such as a user's home
      if (settings.flags['cluster.secret-file'] === serviceSecretFile) {
        const elsewhere = filesElsewhere([...this.loadedFiles, settings.flags['alertmanager.config.file']])
        return { ...readServiceFiles(serviceDirectory), elsewhere }
      }
      throw new PromhiveError(
        'BAD_REQUEST',
        'that member is not a service that `cluster invite` or `join` has set up, so copy its files yourself, and use `promhive serve --cluster.join`',
      )
    })
  }

  get digests(): Pick<Greeting, 'targetsDigest' | 'routesDigest'> {
    return { targetsDigest: this.#targets.digest, routesDigest: this.#routesDigest }
  }

  /** Reads this node's files again, and fetches the targets of the nodes whose greetings show a difference. */
  async poll(): Promise<void> {
    const { settings, node, roster, greetings, client, disk, logger } = this.#deps
    const routesFile = settings.flags['alertmanager.config.file']
    this.#routesDigest = routesFile === '' ? '' : hash('sha256', ifUsable(() => disk.read(routesFile)) ?? '')

    this.#targets.scan()
    if (this.#targets.digest === '') return
    // Marking the directories as shared fails if they are read-only, which does no harm while all nodes' files are
    // equal
    ifUsable(() => this.#targets.mark(node.name))

    for (const contact of roster.others) {
      if (['', this.#targets.digest].includes(greetings.of(contact.node)?.targetsDigest ?? '')) continue
      const theirs = await client.send(contact, 'targetFiles', null, timeoutMs).catch(() => [])
      for (const { path, base64 } of this.#targets.merge(theirs))
        logger.info(
          { file: path, from: contact.host },
          `Another node has ${base64 === null ? 'removed' : 'written'} a file of targets`,
        )
    }
  }
}

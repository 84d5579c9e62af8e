// The documents that users have saved by API: dashboards, rule groups and Alertmanager configurations. Each kind has a
// folder in the data directory. In a hive, every node replicates all kinds, even a node that does not allow editing.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { DocumentReplication, ReplicationDependencies } from '../../replication/documents.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { DocumentData, DocumentsBackend } from '../../web/api/prometheus/rules/saved-document-routes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { clientBytes } from '../../core/base/memory/client-memory.ts'
import { keepingCosts } from '../../core/base/memory/text-cost.ts'
import type { Sharing } from '../../config/saved/changes.ts'
import type { DocumentFolder, FolderDependencies } from '../../config/saved/folder.ts'
import { kindNames, openFolder, protectSecrets, type KindName } from '../../config/saved/kinds.ts'
import { DocumentStore } from '../../config/saved/store.ts'
import type { Random } from '../../core/ports/random.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { expansionBytes } from '../../core/base/memory/regex-size.ts'

export type DocumentDependencies = FolderDependencies &
  Readonly<{
    clock: Clock
    random: Random
    hive: Pick<ReplicationDependencies, 'bus' | 'membership'> | null
    /** The memory limit of the process. Default: none. */
    limitBytes?: number
  }>

/** The kinds whose documents belong to a tenant, their owner. */
const tenantKinds = kindNames.filter((kind) => kind !== 'sharedDashboards')
const unreadableNotice = 'Some saved rules, routes or dashboards cannot be read, and have no effect. Save them again.'

/** The memory of a parsed YAML document, plus that of the regular expressions in it. */
const yamlBytes = (text: string): number => keepingCosts.yaml(Buffer.from(text)) + expansionBytes(text)
/** Estimates the memory that a document takes. A dashboard counts as text, because it is parsed only when opened. */
const memoryEstimators = {
  dashboards: (text: string) => keepingCosts.text(Buffer.from(text)),
  rules: yamlBytes,
  alertmanager: yamlBytes,
}

export class SavedDocuments implements DocumentsBackend {
  readonly #dataDirectory: string
  readonly #deps: DocumentDependencies
  readonly #folders: Partial<Record<KindName, DocumentFolder>> = {}
  readonly #stores: Partial<Record<KindName, DocumentStore>> = {}
  readonly #replications = new Map<KindName, DocumentReplication>()
  /** The files that the last check could not read; null before the first check. */
  #unreadableFiles: readonly string[] | null = null

  constructor(dataDirectory: string, deps: DocumentDependencies) {
    this.#dataDirectory = dataDirectory
    this.#deps = deps
  }

  /**
   * Opens the store of a kind on first use. It can be read before `start`. Shared dashboards have another type of store
   * (dashboard-editing.ts), because their files are the source of truth.
   */
  store(kind: Exclude<KindName, 'sharedDashboards'>): DocumentStore {
    const bytesMax = clientBytes(this.#deps.limitBytes ?? Infinity, 'documents')
    const memoryLimit = { bytesMax, bytesOf: memoryEstimators[kind] }
    this.#stores[kind] ??= new DocumentStore(this.folder(kind), this.sharing(kind), memoryLimit)
    return this.#stores[kind]
  }

  folder(kind: KindName): DocumentFolder {
    this.#folders[kind] ??= openFolder(kind, this.#dataDirectory, this.#deps)
    return this.#folders[kind]
  }

  list(tenant?: string): DocumentData[] {
    return tenantKinds.flatMap((kind) =>
      this.store(kind)
        .list(tenant)
        .map(({ owner, name, author, timeMs }) => ({ tenant: owner, kind, name, author, timeMs })),
    )
  }

  async removeAll(owner: string, author: string): Promise<void> {
    for (const store of tenantKinds.map((kind) => this.store(kind)))
      for (const { name } of store.list(owner))
        // An edit to null deletes the document, whichever version it has
        await store.change({ owner, name, author, expected: undefined, edit: () => null })
  }

  /** Serializes changes of a document across the nodes of a hive. Null outside a hive. */
  sharing(kind: KindName): Sharing | null {
    if (this.#deps.hive === null) return null
    return {
      exclusively: (uid, change, lock) =>
        this.#replications.get(kind)?.exclusively(uid, change, lock) ??
        Promise.reject(new PromhiveError('UNAVAILABLE', 'cannot save: the server is starting')),
    }
  }

  /** Writes files, so the data directory must be locked. */
  async start(): Promise<void> {
    const { hive, disk, logger } = this.#deps
    if (!protectSecrets(disk, this.#dataDirectory))
      logger.warn(
        {},
        'Cannot make saved/alertmanager in the data directory private: other users may read the secrets of receivers',
      )

    if (hive === null) {
      // Reconciles the files with their history, from which they may differ after a crash or a full disk
      for (const kind of tenantKinds) this.folder(kind).repair()
      return
    }

    const { DocumentReplication: Replication } = await import('../../replication/documents.ts')
    const { bus, membership } = hive
    for (const kind of kindNames)
      this.#replications.set(kind, new Replication({ ...this.#deps, bus, membership, folder: this.folder(kind) }))
  }

  /** Reports unreadable documents, and prunes the history of deleted ones. Call it regularly after `start`. */
  maintain(notices: Pick<Notifications, 'add' | 'remove'>): void {
    const { clock, logger } = this.#deps
    try {
      // Documents stay in memory, so once all are readable, no further check is needed
      const wereAllReadable = this.#unreadableFiles?.length === 0
      const files = wereAllReadable ? [] : tenantKinds.flatMap((kind) => this.store(kind).unreadable())
      const hasListChanged = files.join() !== this.#unreadableFiles?.join()
      if (files.length === 0) notices.remove(unreadableNotice)
      else if (hasListChanged) {
        logger.error({ files: files.join(', ') }, unreadableNotice)
        notices.add(unreadableNotice, files, manualTopics.savedDocuments)
      }
      this.#unreadableFiles = files

      for (const kind of tenantKinds) this.store(kind).prune(clock.nowMs())
    } catch (thrown) {
      logger.error({ err: messageOf(thrown) }, 'Cannot check the files of saved documents')
    }
  }

  metrics(): MetricFamily[] {
    const help = 'Saved rule groups, routes and dashboards that have no effect, because their text or history is lost.'
    return [singleMetric('gauge', 'promhive_saved_documents_unreadable', help, this.#unreadableFiles?.length ?? 0)]
  }

  stop(): void {
    for (const replication of this.#replications.values()) replication.stop()
  }
}

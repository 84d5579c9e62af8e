// The Pushgateway: connects the store of pushed metrics, its persistence file, and the HTTP server. It runs standalone
// as `promhive pushgateway`, or inside `promhive serve` (embedded.ts), where a hive also replicates its groups.
// A group is the metrics that were pushed under one set of labels. A client with a `scope` is restricted to a tenant.
// The "edge" is the HTTP server, and a "surface" is the set of routes that it serves.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { MetricsRegistry, singleMetric, type MetricKind } from '../../core/base/metrics.ts'
import type { Route, Surface } from '../../web/api/edge/routes.ts'
import { startEdge, type Api, type FinishedWrite } from '../../web/api/edge/server.ts'
import { pushgatewaySurface, type PushgatewayBackend } from '../../web/api/pushgateway/pushgateway-api.ts'
import { pushgatewayFlagTexts, type PushgatewayFlags } from '../../config/pushgateway-flags.ts'
import type { Timer } from '../../core/ports/clock.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import { openAccess } from '../access.ts'
import { absoluteExternalUrl } from '../external-url.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { labelsFrom } from '../../core/model/labels.ts'
import type { Scope } from '../../core/model/scope.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'
import { groupInScope, readGroupPath, type GroupLabels } from '../../ingest/pushgateway/grouping.ts'
import { Persistence, writeGroups } from '../../ingest/pushgateway/persistence.ts'
import { PushReplication, type ReplicationDependencies } from '../../ingest/pushgateway/replication.ts'
import { pushFailureName, PushStore, timesOf } from '../../ingest/pushgateway/store.ts'
import type { GroupChange } from '../../ingest/pushgateway/versions.ts'
import type { FamilyType } from '../../../protocols/exposition/families.ts'
import { listenAddresses } from '../listen-addresses.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import { processMetrics } from '../prometheus/process-metrics.ts'
import { webFiles } from '../../config/node/web-files.ts'
import { requestLimits } from '../request-limits.ts'

/** The memory limit of the process, and its part for pushed metrics. */
export type PushgatewayMemory = Readonly<{ limitBytes: number; pushesBytes: number }>

const unlimited: PushgatewayMemory = { limitBytes: Infinity, pushesBytes: Infinity }
const defaultPort = '9091'
const outerSlashes = /^\/+|\/+$/g

type PushgatewayOptions = Readonly<{
  /** The access file of the server that contains this Pushgateway. */
  hostAccess?: AccessFile | null
  /** Null outside a hive. `record` stores which nodes were drained, that is, taken out of the hive. */
  hive?: Pick<ReplicationDependencies, 'peers' | 'record'> | null
  memory?: PushgatewayMemory
  /** If set, other host names are refused (../loopback-only.ts). */
  ownNames?: readonly string[] | undefined
}>

export class PushgatewayServer {
  /** Null outside a hive. */
  readonly replication: PushReplication | null
  readonly #flags: PushgatewayFlags
  readonly #logger: Logger
  readonly #onQuit: () => void
  readonly #memory: PushgatewayMemory
  readonly #ownNames: readonly string[] | undefined
  #access: AccessFile | null
  readonly #clock = nodeClock()
  readonly #startMs = this.#clock.nowMs()
  readonly #metrics = new MetricsRegistry()
  /** The types of the Pushgateway's own metrics by name, with which pushed metrics must be consistent. */
  readonly #ownMetricTypes = new Map<string, FamilyType>()
  readonly #store: PushStore
  readonly #persistence: Persistence | null
  /** Resolves when the store has the groups of the persistence file. */
  readonly #loaded = Promise.withResolvers<void>()
  #api: Api | null = null
  #saveTimer: Timer | null = null

  constructor(
    flags: PushgatewayFlags,
    logger: Logger,
    onQuit: () => void,
    { hostAccess = null, hive = null, memory = unlimited, ownNames }: PushgatewayOptions = {},
  ) {
    this.#memory = memory
    this.#ownNames = ownNames
    this.#access = hostAccess
    this.#flags = flags
    this.#logger = logger
    this.#onQuit = onQuit

    const typeOfOwnMetric = (name: string) => this.#ownMetricTypes.get(name) ?? null
    const checksConsistency = !flags['push.disable-consistency-check']
    const scopeLabel = () => this.#access?.current().scopeLabel ?? ''
    this.#store = new PushStore(typeOfOwnMetric, checksConsistency, scopeLabel, memory.pushesBytes)

    const path = flags['persistence.file']
    const persistence =
      path === '' ? null : new Persistence(this.#store, { disk: nodeDisk(), path, logger, isReplicated: hive !== null })
    this.#persistence = persistence
    this.replication =
      hive === null || persistence === null
        ? null
        : new PushReplication({ ...hive, store: this.#store, persistence, clock: this.#clock, logger })

    this.#metrics.collect(processMetrics(this.#startMs, buildInfo, 'pushgateway'))
    if (memory.pushesBytes < Infinity)
      this.#metrics.collect(() => [
        singleMetric(
          'gauge',
          'promhive_pushed_memory_bytes',
          'Estimated memory of all pushed metrics.',
          this.#store.bytes,
        ),
        singleMetric(
          'gauge',
          'promhive_pushed_memory_limit_bytes',
          'Memory beyond which pushes are refused.',
          memory.pushesBytes,
        ),
      ])
  }

  get addresses(): readonly string[] {
    return this.#api?.addresses ?? []
  }

  /**
   * Throws if the persistence file cannot be read, CONFIG_INVALID for flags, UNAVAILABLE if it cannot listen at an
   * address.
   */
  async start(onWrite?: (write: FinishedWrite) => void): Promise<void> {
    const flags = this.#flags
    const externalUrl = externalUrlOf(flags)
    const prefix = flags['web.route-prefix'] === '' ? parseHttpUrl(externalUrl)!.pathname : flags['web.route-prefix']

    this.#access ??= await openAccess(flags['web.access.file'], {
      clock: this.#clock,
      logger: this.#logger,
      // The secret for login cookies is not stored, so sessions end with the process unless the file names a secret
      ownSecret: {},
    })
    const access = this.#access
    this.#metrics.collect(() => access?.metrics() ?? [])

    await this.#persistence?.open()
    for (const err of this.#store.problems)
      this.#logger.warn({ err }, 'A stored metric is malformed and is not exposed')
    // In a hive, this resolves when this node has the groups of all nodes that respond
    const caughtUp = this.replication?.start()
    this.#loaded.resolve()

    const createSurface = (): Surface => {
      const options = {
        externalUrl,
        routePrefix: `/${prefix.replace(outerSlashes, '')}`,
        telemetryPath: flags['web.telemetry-path'],
        corsOrigin: flags['web.cors.origin'],
        ownNames: this.#ownNames,
        enableAdminApi: flags['web.enable-admin-api'],
        enableLifecycle: flags['web.enable-lifecycle'],
        utf8Names: flags['push.enable-utf8-names'],
      }
      const surface = pushgatewaySurface(options, this.#backend(), {
        logger: this.#logger,
        metrics: this.#metrics,
        monotonicMs: () => this.#clock.monotonicMs(),
        gather: () => this.#metrics.gather(),
      })
      return withHiveGuard(this.replication, caughtUp, surface)
    }
    const edgeTools = { clock: this.#clock, logger: this.#logger.child({ component: 'web' }) }
    this.#api = await startEdge(
      {
        listenAddresses: listenAddresses(flags),
        webConfig: flags['web.config.file'] === '' ? null : { path: flags['web.config.file'], files: webFiles },
        readTimeoutMs: 5 * 60_000,
        connectionsMax: 0,
        responseBytesMax: 0,
        ...requestLimits(this.#memory.limitBytes),
      },
      createSurface,
      { ...edgeTools, access, onWrite },
    )

    for (const { name, kind } of await this.#metrics.gather())
      this.#ownMetricTypes.set(name, kind.toUpperCase() as Uppercase<MetricKind>)
    this.#saveLater()
  }

  /**
   * A consistent copy of the groups and their versions. Undefined if this node was drained from its hive, and its
   * groups are outdated. The copy is made from memory, because the persistence file and its journal do not match while
   * they are being merged.
   */
  async groupsForBackup(): Promise<Uint8Array | undefined> {
    await this.#loaded.promise
    if (this.replication?.isOutdated === true) return undefined
    return writeGroups(this.#store.groups, [...(this.#persistence?.versions.values() ?? [])])
  }

  #saveLater(): void {
    if (this.#persistence === null) return
    this.#saveTimer = this.#clock.after(this.#flags['persistence.interval'], () => {
      void this.#persistence!.save().catch((thrown: unknown) => {
        this.#logger.error(
          { err: messageOf(thrown) },
          'The persistence file cannot be written: changes stay in its journal',
        )
      })
      this.#saveLater()
    })
  }

  /** Resolves when a change of the store is on the disk, and on all reachable nodes of a hive. */
  async #commit(groups: readonly GroupLabels[], change: GroupChange): Promise<void> {
    const replicated = this.replication?.changed(groups, change)
    await Promise.all([
      replicated,
      ...groups.map(async (labels) => this.#persistence?.changed(labels, this.#store.find(labels))),
    ])
  }

  #backend(): PushgatewayBackend {
    const store = this.#store
    const flags = this.#flags
    // The labels of the group that a URL's path names, plus those of the scope. Null if it names no group, and `push`
    // and `delete` then return null too
    const groupLabelsOf = (path: readonly string[], scope: Scope | null): GroupLabels | null => {
      const parsed = readGroupPath(path, flags['push.enable-utf8-names'])
      if (parsed === null) return null
      if ('problem' in parsed) throw new PromhiveError('BAD_REQUEST', parsed.problem)
      return scope === null ? parsed.labels : groupInScope(parsed.labels, scope, flags['push.enable-utf8-names'])
    }

    return {
      isUnchecked: flags['push.disable-consistency-check'],
      push: async (path, families, isReplacing, scope) => {
        const labels = groupLabelsOf(path, scope)
        if (labels === null) return null
        try {
          store.push(labels, families, isReplacing, this.#clock.nowMs())
        } catch (thrown) {
          // A refused push sets the group's failure time, on which alerts depend, so that change is committed too. A
          // disk error here must not hide the refusal from the client. The next save retries, and reports the error
          if (store.find(labels) !== null) await this.#commit([labels], { kind: 'refused' }).catch(() => {})
          throw thrown
        }
        const names = families.map(({ name }) => name).filter((name) => name !== pushFailureName)
        await this.#commit([labels], { kind: isReplacing ? 'replaced' : 'added', names })
        return 'pushed'
      },
      delete: async (path, scope) => {
        const labels = groupLabelsOf(path, scope)
        if (labels === null) return null
        store.delete(labels)
        await this.#commit([labels], { kind: 'deleted' })
        return 'deleted'
      },
      wipe: async () => {
        const wipedGroups = store.groups.map(({ labels }) => labels)
        store.wipe()
        await this.#commit(wipedGroups, { kind: 'deleted' })
      },
      gather: (scope) => {
        const visibleGroups = store.groups.filter(({ labels }) => scope?.includes(labelsFrom([...labels])) ?? true)
        return store.gather(visibleGroups)
      },
      groups: () =>
        store.groups.map((group) => ({
          labels: Object.fromEntries(group.labels),
          // These are the times of the last successful and the last failed push, where 0 means never
          isLastPushGood: group.pushedMs >= group.failedMs,
          families: [...pushTimeFamilies(group), ...group.families.values()],
        })),
      status: () => ({
        build_information: {
          branch: buildInfo.branch,
          buildDate: buildInfo.buildDate,
          buildUser: buildInfo.buildUser,
          goVersion: buildInfo.goVersion,
          revision: buildInfo.revision,
          version: buildInfo.version,
        },
        flags: pushgatewayFlagTexts({ ...flags, 'web.external-url': withoutCredentials(flags['web.external-url']) }),
        start_time: new Date(this.#startMs).toISOString(),
      }),
      quit: this.#onQuit,
    }
  }

  async stop(): Promise<void> {
    this.#saveTimer?.cancel()
    await this.#api?.close()
    this.replication?.stop()
    await this.#persistence?.close()
  }
}

/** A group's `push_time_seconds` and `push_failure_time_seconds`, each with the time at which it was last set. */
function pushTimeFamilies(group: PushStore['groups'][number]) {
  const failureSetMs = group.failedMs || group.pushedMs
  return timesOf(group).map((family) => ({
    family,
    timeMs: family.name === 'push_time_seconds' ? group.pushedMs : failureSetMs,
  }))
}

/**
 * Keeps a node of a hive from serving outdated or deleted groups: holds requests back until it has caught up after its
 * start, and refuses them while it is drained. Then it is not ready either, so load balancers avoid it.
 */
function withHiveGuard(
  replication: PushReplication | null,
  caughtUp: Promise<void> | undefined,
  surface: Surface,
): Surface {
  if (replication === null) return surface
  const routes = surface.routes.map((route): Route => ({
    ...route,
    async handler(request) {
      await caughtUp
      // Throws UNAVAILABLE if this node is drained
      if (route.path !== '/-/healthy') replication.checkMember()
      return route.handler(request)
    },
  }))
  return { ...surface, routes }
}

function externalUrlOf(flags: PushgatewayFlags): string {
  const [firstAddress = ''] = flags['web.listen-address']
  const [, port = defaultPort] = /:(\d+)$/.exec(firstAddress) ?? []
  return absoluteExternalUrl(flags['web.external-url'], { scheme: 'http', port })
}

// The backend of the routes that list and read dashboards. They come from tenants' documents, the data directory,
// --web.dashboards, Kubernetes ConfigMaps, and Promhive itself. Most of the code is loaded on first use.
import { resolve } from 'node:path'
import type { DashboardEditing } from '../../web/api/prometheus/dashboards/edit-routes.ts'
import type { DashboardsBackend, DashboardSource } from '../../web/api/prometheus/dashboards/read-routes.ts'
import type { Logger } from '../../core/base/logger.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { DashboardFiles, DashboardLibrary } from '../../web/dashboards/library.ts'
import { dashboardFiles, savedDirectory, savedFiles } from '../dashboard-files.ts'
import { cachedJobLookups } from './job-sources.ts'
import { versionOf } from '../../config/saved/history.ts'
import type { SavedDocuments } from './saved-documents.ts'
import { documentKeyOf, tenantFiles } from '../../web/dashboards/tenant-files.ts'
import { splitTenantUid } from '../../../protocols/http/dashboards/dashboards.ts'
import type { Scope } from '../../core/model/scope.ts'

export type DashboardDependencies = DashboardSource &
  Readonly<{
    /** --web.dashboards; '' if it is not given. */
    directory: string
    dataDirectory: string
    allowsEditing: boolean
    /** Whether the server has started. Only then is `configMaps` known. */
    isReady: () => boolean
    /** Dashboards in ConfigMaps; null without --kubernetes.dashboards. */
    configMaps: () => DashboardFiles | null
    documents: SavedDocuments
    /** The label whose values are the tenants; '' if there are none. */
    scopeLabel: () => string
    disk: Disk
    clock: Clock
    logger: Logger
    scrapeIntervalMs: () => number
  }>

/** The delay before the files of --web.dashboards are read in advance. It repeats until the server is ready. */
const readAfterMs = 10_000

export function dashboards(deps: DashboardDependencies): DashboardsBackend & Pick<DashboardLibrary, 'showing'> {
  const { configMaps, documents, clock } = deps
  const savedPath = savedDirectory(deps.dataDirectory)
  const saved = { directory: savedPath, files: savedFiles(savedPath) }
  // The files of --web.dashboards. Null without the flag, or if it names the directory of the saved dashboards
  const provisionedFiles = resolve(deps.directory) === resolve(saved.directory) ? null : dashboardFiles(deps.directory)
  const scrapeInterval = (): string => printDuration(deps.scrapeIntervalMs())
  // Looks up jobs and their metrics, for the dashboard that is generated for each job
  const jobLookups = cachedJobLookups(clock)

  const loadLibrary = onFirstUse(async () => {
    const [{ DashboardLibrary: Library }, { builtInDashboards }] = await Promise.all([
      import('../../web/dashboards/library.ts'),
      import('../built-in-dashboards.ts'),
    ])
    const sources = [tenantFiles(documents.store('dashboards')), saved.files, provisionedFiles, configMaps()]
    const library = new Library(
      sources.filter((source) => source !== null),
      builtInDashboards(),
      jobLookups(deps),
      clock,
    )
    documents.folder('sharedDashboards').onChange = () => library.invalidate()
    documents.store('dashboards').onChange(() => library.invalidate())
    return library
  })
  const loadEditing = onFirstUse(async (): Promise<DashboardEditing> => {
    const { dashboardEditing } = await import('./dashboard-editing.ts')
    const provisioned = provisionedFiles === null ? null : { directory: deps.directory, files: provisionedFiles }
    return dashboardEditing({ ...deps, library: await loadLibrary(), saved, provisioned, scrapeInterval })
  })

  // Reading hundreds of files takes seconds, so it begins before the first request
  const readAhead = (): void => {
    if (deps.isReady())
      loadLibrary()
        .then((library) => library.refresh())
        .catch(() => {})
    else clock.after(readAfterMs, readAhead)
  }
  if (provisionedFiles !== null) clock.after(readAfterMs, readAhead)

  // Returns a backend that reads series from `source`. With a scope, it shows only what that tenant may see
  const backendFor = (source: DashboardSource, scope?: Scope): DashboardsBackend => {
    // The jobs and tenants whose dashboards the client sees
    const viewer = {
      ...jobLookups(source, scope),
      hasTenant: scope && ((tenant: string) => scope.includes([deps.scopeLabel(), tenant])),
    }
    const existingMetrics = async (names: readonly string[]): Promise<ReadonlySet<string>> => {
      if (names.length === 0) return new Set()
      return new Set(await source.labelValues('__name__', [{ name: '__name__', kind: '=~', value: names.join('|') }]))
    }

    return {
      async list(metrics) {
        const library = await loadLibrary()
        const noMetricFilter = new Set<string>()
        if (metrics.length === 0) return library.list(noMetricFilter, existingMetrics, viewer)

        // Lists only the dashboards about these metrics, or about those that recording rules relate to them
        const { relatedMetrics } = await import('../../web/dashboards/expression-metrics.ts')
        const groups = await source.ruleGroups()
        const recordingRules = groups.flatMap(({ rules }) => rules.filter(({ kind }) => kind === 'recording'))
        return library.list(relatedMetrics(metrics, recordingRules), existingMetrics, viewer)
      },
      async open(uid) {
        const library = await loadLibrary()
        const dashboard = await library.open(uid, viewer)
        const { tenant } = dashboard
        // A conflict comes from concurrent saves on nodes that could not reach each other
        const conflict =
          tenant === undefined
            ? documents.folder('sharedDashboards').conflictOf(uid)
            : documents.store('dashboards').get(documentKeyOf({ ...splitTenantUid(uid), tenant }))?.conflict
        return {
          ...dashboard,
          scrapeInterval: scrapeInterval(),
          ...(conflict !== undefined && { conflict }),
        }
      },
      async source(uid) {
        const library = await loadLibrary()
        const { text } = await library.origin(uid, viewer)
        return { text, version: versionOf(text) }
      },
      editing: deps.allowsEditing ? loadEditing : null,
      file: async (uid) => (await loadLibrary()).file(uid, viewer),
      over: backendFor,
    }
  }

  // `showing` lists the titles of the dashboards that show each metric
  return { ...backendFor(deps), showing: async (metrics) => (await loadLibrary()).showing(metrics) }
}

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
import { jobSources } from './job-sources.ts'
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
    /** `maps` is known only once the server is ready. */
    isReady: () => boolean
    /** Dashboards in ConfigMaps; null without --kubernetes.dashboards. */
    maps: () => DashboardFiles | null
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
  const { maps, documents, clock } = deps
  const saved = { directory: savedDirectory(deps.dataDirectory), files: savedFiles(savedDirectory(deps.dataDirectory)) }
  // The files of --web.dashboards. Null without the flag, or if it names the directory of the saved dashboards
  const files = resolve(deps.directory) === resolve(saved.directory) ? null : dashboardFiles(deps.directory)
  const scrapeInterval = (): string => printDuration(deps.scrapeIntervalMs())
  // Looks up jobs and their metrics, for the dashboard that is generated for each job
  const jobsOf = jobSources(clock)
  const library = onFirstUse(async () => {
    const [{ DashboardLibrary: Library }, { ownDashboards }] = await Promise.all([
      import('../../web/dashboards/library.ts'),
      import('../../web/dashboards/own/all.ts'),
    ])
    const made = new Library(
      [tenantFiles(documents.store('dashboards')), saved.files, files, maps()].filter((one) => one !== null),
      ownDashboards,
      jobsOf(deps),
      clock,
    )
    documents.folder('sharedDashboards').onChange = () => made.invalidate()
    documents.store('dashboards').onChange(() => made.invalidate())
    return made
  })
  const editing = onFirstUse(async (): Promise<DashboardEditing> => {
    const { dashboardEditing } = await import('./dashboard-editing.ts')
    const given = files === null ? null : { directory: deps.directory, files }
    return dashboardEditing({ ...deps, library: await library(), saved, given, scrapeInterval })
  })
  // Reading hundreds of files takes seconds, so it begins before the first request
  const readAhead = (): void => {
    if (deps.isReady())
      library()
        .then((known) => known.refresh())
        .catch(() => {})
    else clock.after(readAfterMs, readAhead)
  }
  if (files !== null) clock.after(readAfterMs, readAhead)

  // Returns a backend that reads series from `source`. With a scope, it shows only what that tenant may see
  const over = (source: DashboardSource, scope?: Scope): DashboardsBackend => {
    const viewer = {
      ...jobsOf(source, scope),
      hasTenant: scope && ((tenant: string) => scope.includes([deps.scopeLabel(), tenant])),
    }
    // Which of these metrics have series
    const exists = async (names: readonly string[]): Promise<ReadonlySet<string>> =>
      new Set(
        names.length === 0
          ? []
          : await source.labelValues('__name__', [{ name: '__name__', kind: '=~', value: names.join('|') }]),
      )
    return {
      async list(metrics) {
        const known = await library()
        if (metrics.length === 0) return known.list(new Set(), exists, viewer)
        // Lists only the dashboards about these metrics, or about those that recording rules relate to them
        const { relatedMetrics } = await import('../../web/dashboards/expression-metrics.ts')
        const rules = (await source.ruleGroups()).flatMap((group) =>
          group.rules.filter(({ kind }) => kind === 'recording'),
        )
        return known.list(relatedMetrics(metrics, rules), exists, viewer)
      },
      async open(uid) {
        const dashboard = await (await library()).open(uid, viewer)
        const { tenant } = dashboard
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
        const { text } = await (await library()).origin(uid, viewer)
        return { text, version: versionOf(text) }
      },
      editing: deps.allowsEditing ? editing : null,
      file: async (uid) => (await library()).file(uid, viewer),
      over,
    }
  }
  return { ...over(deps), showing: async (metrics) => (await library()).showing(metrics) }
}

// All dashboards of this server: saved ones, those of --web.dashboards, of ConfigMaps and of tenants, and built-in
// ones. A request checks the files for changes, at most every few seconds, and reads changed ones again. Only the data
// for lists is kept in memory.
//
// A source (`DashboardFiles`) has files, and a file has one or more dashboards, its documents. An `Entry` is what stays
// in memory of a dashboard. `OwnDashboard` and `isOwn` refer to the built-in ones.
import {
  tenantUid,
  type DashboardData,
  type DashboardList,
  type ListedDashboard,
} from '../../../protocols/http/dashboards/dashboards.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { isInaccessible } from '../../core/base/file-errors.ts'
import { limits } from '../../core/base/limits.ts'
import { dashboardOf } from './dashboard.ts'
import { documentsOf, encodingProblem, isYaml, type Document } from './documents.ts'
import { metricsIn } from './expression-metrics.ts'
import { textOf, type Json } from './json.ts'
import type { JobMetrics } from './own/job-metrics.ts'
import { jobDashboard, jobUid } from './own/job.ts'

/** A file as its source lists it. */
type SourceFile = Readonly<{
  /** Relative to the directory. */
  path: string
  /** Default: the folder is derived from the path. */
  folder?: string
  sizeBytes: number
  /** Changes when the file does. */
  version: string
  /** The reason why the file must not be read, if there is one. */
  problem?: string
  /** The Kubernetes namespace, for a file in a ConfigMap. */
  namespace?: string
  /** For the dashboard of a tenant, which other tenants do not see. */
  owned?: Readonly<{ tenant: string; uid: string }>
}>

/** Files below a directory, or in ConfigMaps. */
export interface DashboardFiles {
  /** The flag that configures this source. */
  readonly name: string
  /** Throws if the directory cannot be read. */
  list(): readonly SourceFile[]
  /** Null if the file has gone, or is a link to a place outside of the directory. */
  read(path: string): string | null
  /**
   * The reason why the server cannot replace this file, or add a file to this directory ('' is the top one). Null if it
   * can.
   * Sources in ConfigMaps lack this method.
   */
  whyReadOnly?(path: string): string | null
  /** Precedes the paths in messages, to distinguish them from the paths of --web.dashboards. */
  readonly prefix?: string
}

/**
 * The text of a dashboard, and where it comes from. `files` is null for a built-in one. `readOnly` says why the
 * dashboard cannot be saved in place; '' if it can.
 */
export type DashboardOrigin = Readonly<{ text: string; files: DashboardFiles | null; path: string; readOnly: string }>
type Clock = Readonly<{ monotonicMs(): number; sleep(delayMs: number): Promise<void> }>

/** A built-in dashboard, in the format of Grafana's files. */
export type OwnDashboard = Readonly<{
  dashboard: Json
  /** The dashboard is listed only if one of these metrics exists, or if this list is empty. */
  needs: readonly string[]
}> &
  Pick<ListedDashboard, 'serviceMetric'>

/** The scrape jobs, each of which has a dashboard that is generated when it is opened. */
export interface Jobs {
  list(): Promise<readonly string[]>
  metrics(job: string): Promise<JobMetrics>
}

/**
 * The jobs and tenants that a caller may see. A Kubernetes namespace counts as the tenant of the same name. Without
 * `hasTenant`, the caller sees all tenants.
 */
export type Viewer = Jobs & Readonly<{ hasTenant?: ((tenant: string) => boolean) | undefined }>

const checkEveryMs = 5_000
const { dashboardBytesMax: fileBytesMax, dashboardFilesMax: filesMax } = limits
const builtInReason = 'it is built in'
const jobsMax = 200

type Entry = Readonly<{
  listed: ListedDashboard
  /** The metric names in the dashboard's queries. */
  metrics: ReadonlySet<string>
  /** Index among the documents of its file, or among the built-in dashboards. */
  index: number
  /** As in `OwnDashboard`. */
  needs: readonly string[]
}>
/** A file as of the last check. It is read again when its `stamp` (size and version) changes. */
type FileEntry = Pick<SourceFile, 'namespace' | 'owned'> &
  Readonly<{ path: string; stamp: string; entries: readonly Entry[]; problem: string | null; source: DashboardFiles }>
/** A dashboard that was found by its uid. `file` is null for a built-in one. */
type Located = Readonly<{ document: Document; listed: ListedDashboard; file: FileEntry | null }>

export class DashboardLibrary {
  readonly #sources: readonly DashboardFiles[]
  readonly #clock: Clock
  readonly #builtIns: readonly OwnDashboard[]
  readonly #builtInEntries: readonly Entry[]
  readonly #unrestrictedViewer: Viewer
  /** By the name of the source and the path. */
  #files = new Map<string, FileEntry>()
  #runningCheck: Promise<void> | null = null
  #checkedMs = -Infinity
  #isCheckForced = false
  /** Documents of the last opened file, because users often open several dashboards of one file. */
  #lastOpened: Readonly<{ file: FileEntry; documents: readonly Document[] }> | null = null

  constructor(sources: readonly DashboardFiles[], builtIns: readonly OwnDashboard[], jobs: Jobs, clock: Clock) {
    this.#unrestrictedViewer = jobs
    this.#sources = sources
    this.#builtIns = builtIns
    this.#clock = clock
    this.#builtInEntries = builtIns.map(({ dashboard, needs, serviceMetric }, index) => {
      const location = { path: '', defaultFolder: 'Promhive', readOnly: builtInReason }
      const { listed, metrics } = entryOf(builtInDocument(dashboard), location)
      return { listed: { ...listed, ...(serviceMetric !== undefined && { serviceMetric }) }, metrics, index, needs }
    })
  }

  /**
   * @param metrics list only dashboards that show one of these, those with the most first; empty: list all.
   * @param findExisting is given the metrics that built-in dashboards need, and returns those that exist.
   * @param viewer as for `open` and `file`. Default: one who sees everything.
   */
  async list(
    metrics: ReadonlySet<string>,
    findExisting: (metrics: readonly string[]) => Promise<ReadonlySet<string>>,
    viewer = this.#unrestrictedViewer,
  ): Promise<DashboardList> {
    await this.refresh()
    const existingMetrics = await findExisting([...new Set(this.#builtIns.flatMap(({ needs }) => needs))])
    const { entries: allEntries, problems } = this.#visibleEntries(viewer)
    const entries = allEntries.filter(
      ({ needs }) => needs.length === 0 || needs.some((name) => existingMetrics.has(name)),
    )

    if (metrics.size === 0) {
      const jobDashboards = (await viewer.list()).slice(0, jobsMax).map(jobEntry)
      return { dashboards: [...entries.map(({ listed }) => listed), ...jobDashboards], problems }
    }

    const matching = entries
      .map(({ listed, metrics: shownMetrics }) => ({
        listed,
        count: [...metrics].filter((name) => shownMetrics.has(name)).length,
      }))
      .filter(({ count }) => count > 0)
      .sort((a, b) => b.count - a.count)
    return { dashboards: matching.map(({ listed }) => listed), problems: [] }
  }

  /** The uids of all dashboards, except those of jobs. */
  async uids(): Promise<ReadonlySet<string>> {
    await this.refresh()
    return new Set(this.#visibleEntries(this.#unrestrictedViewer).entries.map(({ listed }) => listed.uid))
  }

  /** For each metric, the titles of the dashboards that show it. */
  async showing(metrics: readonly string[]): Promise<string[][]> {
    await this.refresh()
    const { entries } = this.#visibleEntries(this.#unrestrictedViewer)
    return metrics.map((name) => entries.filter((entry) => entry.metrics.has(name)).map(({ listed }) => listed.title))
  }

  /** Throws NOT_FOUND. */
  async open(uid: string, viewer = this.#unrestrictedViewer): Promise<Omit<DashboardData, 'scrapeInterval'>> {
    const { document, listed } = await this.#locate(uid, viewer)
    return {
      ...dashboardOf(document.dashboard, { ...listed, uid }),
      ...(listed.tenant !== undefined && { tenant: listed.tenant }),
    }
  }

  /** The dashboard as a file for Grafana. Throws NOT_FOUND. */
  async file(uid: string, viewer = this.#unrestrictedViewer): Promise<string> {
    return JSON.stringify((await this.#locate(uid, viewer)).document.dashboard, null, 2)
  }

  /** Throws NOT_FOUND. */
  async origin(uid: string, viewer = this.#unrestrictedViewer): Promise<DashboardOrigin> {
    const { document, listed, file } = await this.#locate(uid, viewer)
    return { text: document.text, files: file?.source ?? null, path: file?.path ?? '', readOnly: listed.readOnly }
  }

  /** Looks for a uid in the files, then among the generated dashboards of jobs, and then among the built-in ones. */
  async #locate(uid: string, viewer: Viewer): Promise<Located> {
    await this.refresh()
    const files = this.#filesFor(viewer)
    const inFile = this.#readFirst(
      files,
      ({ listed }, file) => listed.uid === uid || namespacedUid(listed.uid, file) === uid,
    )
    if (inFile !== null) return inFile

    const jobPrefix = jobUid('')
    if (uid.startsWith(jobPrefix)) return this.#generateForJob(uid.slice(jobPrefix.length), viewer)

    const builtIn = this.#builtInEntries.find(({ listed }) => listed.uid === uid)
    if (builtIn !== undefined)
      return { document: builtInDocument(this.#builtIns[builtIn.index]!.dashboard), listed: builtIn.listed, file: null }

    // A tenant's dashboard is listed under a uid that includes the tenant. Links in imported dashboards use the plain
    // uid, so a tenant may open its dashboards by that too.
    const isTenant = viewer.hasTenant !== undefined
    const byPlainUid = isTenant ? this.#readFirst(files, (_, { owned }) => owned?.uid === uid) : null
    if (byPlainUid === null) throw new PromhiveError('NOT_FOUND', `there is no dashboard ${JSON.stringify(uid)}`)
    return byPlainUid
  }

  /** Reads the first dashboard for which `isWanted` holds from its file; null if there is none. */
  #readFirst(files: readonly FileEntry[], isWanted: (entry: Entry, file: FileEntry) => boolean): Located | null {
    for (const file of files) {
      const entry = file.entries.find((candidate) => isWanted(candidate, file))
      if (entry === undefined) continue
      if (this.#lastOpened?.file !== file) {
        const text = file.source.read(file.path)
        // The file was deleted since the last check
        if (text === null) continue
        this.#lastOpened = { file, documents: documentsOf(text, file.path) }
      }
      const document = this.#lastOpened.documents[entry.index]
      if (document !== undefined) return { document, listed: entry.listed, file }
    }
    return null
  }

  /**
   * The files that a viewer may see, in the order of precedence. ConfigMaps of other namespaces come last, so that they
   * cannot hide one of the viewer's dashboards by using its uid.
   */
  #filesFor({ hasTenant = () => true }: Viewer): FileEntry[] {
    const isForeign = ({ namespace }: FileEntry): boolean => namespace !== undefined && !hasTenant(namespace)
    const visible = [...this.#files.values()].filter(({ owned }) => owned === undefined || hasTenant(owned.tenant))
    return [...visible.filter((file) => !isForeign(file)), ...visible.filter(isForeign)]
  }

  async #generateForJob(job: string, jobs: Jobs): Promise<Located> {
    const metrics = await jobs.metrics(job)
    if (metrics.names.length === 0)
      throw new PromhiveError('NOT_FOUND', `there are no metrics of a job ${JSON.stringify(job)}`)
    return { document: builtInDocument(await jobDashboard(job, metrics)), listed: jobEntry(job), file: null }
  }

  /**
   * All dashboards. Of several with the same uid, the first hides the others. But one from another Kubernetes namespace
   * is listed too, under its `namespacedUid`. A file replaces a built-in dashboard.
   */
  #visibleEntries(viewer: Viewer): Readonly<{ entries: readonly Entry[]; problems: DashboardList['problems'] }> {
    const byUid = new Map<string, Readonly<{ file: string; namespace: string | undefined; entry: Entry }>>()
    const problems: { file: string; problem: string }[] = []
    for (const { source, path, entries, problem, namespace } of this.#filesFor(viewer)) {
      const file = (source.prefix ?? '') + path
      if (problem !== null) problems.push({ file, problem })
      for (const entry of entries) {
        const { uid: uidInFile, folder } = entry.listed
        const namespaceWithUid = byUid.get(uidInFile)?.namespace
        const isTakenByOtherNamespace = namespaceWithUid !== undefined && namespaceWithUid !== namespace
        const uid = isTakenByOtherNamespace ? namespacedUid(uidInFile, { namespace }) : uidInFile

        const winner = byUid.get(uid) ?? { file, namespace, entry }
        if (winner.entry !== entry)
          problems.push({ file, problem: `its uid ${uid} is that of a dashboard in ${winner.file}, which is shown` })

        // If the shown dashboard has no folder, it takes the folder of the one that it hides. So an edited and saved
        // version stays in the folder of its original
        const listed = { ...winner.entry.listed, uid, folder: winner.entry.listed.folder || folder }
        byUid.set(uid, { ...winner, entry: { ...winner.entry, listed } })
      }
    }

    const entries = Array.from(byUid.values(), ({ entry }) => entry)
    return { entries: [...entries, ...this.#builtInEntries.filter(({ listed }) => !byUid.has(listed.uid))], problems }
  }

  /** Makes the next request check the files, even if the last check was a moment ago. */
  invalidate(): void {
    this.#isCheckForced = true
  }

  /** Reads files that have changed since the last check, unless that was a moment ago. */
  async refresh(): Promise<void> {
    while (this.#runningCheck !== null) await this.#runningCheck
    if (!this.#isCheckForced && this.#clock.monotonicMs() - this.#checkedMs < checkEveryMs) return
    this.#isCheckForced = false
    this.#runningCheck = this.#readChanged().finally(() => {
      this.#runningCheck = null
      this.#checkedMs = this.#clock.monotonicMs()
    })
    await this.#runningCheck
  }

  async #readChanged(): Promise<void> {
    const files = new Map<string, FileEntry>()
    for (const source of this.#sources) {
      // A problem of the whole source is listed like a file without dashboards
      const report = (path: string, problem: string): void => {
        // No file has the stamp '', so the next check reads the file again
        files.set(path, { path, stamp: '', entries: [], problem, source })
      }
      let listedFiles: readonly SourceFile[] = []
      try {
        listedFiles = source.list()
      } catch (thrown) {
        report(source.name, messageOf(thrown))
      }

      // The files of tenants are exempt from `filesMax`, because their number is limited when they are saved
      const filesToRead = listedFiles.filter(({ owned }, i) => owned !== undefined || i < filesMax)
      for (const file of filesToRead) {
        const key = `${source.name}: ${file.path}`
        const stamp = `${file.sizeBytes} ${file.version}`
        const previous = this.#files.get(key)
        files.set(key, previous?.stamp === stamp ? previous : await this.#readFile(source, file, stamp))
      }
      if (listedFiles.length > filesToRead.length)
        report(`${source.name} …`, `there are ${listedFiles.length} files, of which the first ${filesMax} are read`)
    }
    this.#files = files
  }

  async #readFile(source: DashboardFiles, file: SourceFile, stamp: string): Promise<FileEntry> {
    const { path, folder, sizeBytes, problem, owned } = file
    const failed = (problem: string): FileEntry => ({ ...file, stamp, entries: [], problem, source })
    if (problem !== undefined) return failed(problem)
    if (sizeBytes > fileBytesMax) return failed(`it has ${sizeBytes} bytes, and the limit is ${fileBytesMax}`)

    try {
      const text = source.read(path)
      if (text === null) return failed('it cannot be read, or is a link that leads out of the directory')
      // In the API, `readOnly` is '' for a dashboard that can be changed
      const readOnly = readOnlyReason(source, path) ?? ''
      const directory = path.split('/').slice(0, -1).join('/')

      const entries: Entry[] = []
      for (const [index, document] of documentsOf(text, path).entries()) {
        // Lets other work run while hundreds of dashboards are read for the first time
        await this.#clock.sleep(0)
        const { listed, metrics } = entryOf(document, { path, defaultFolder: folder ?? directory, readOnly })
        // A tenant's folders are below its name, so that its dashboards cannot pass for those of others
        const tenantFields = owned && {
          uid: tenantUid(owned.uid, owned.tenant),
          tenant: owned.tenant,
          folder: listed.folder === owned.tenant ? owned.tenant : `${owned.tenant}/${listed.folder}`,
        }
        entries.push({ listed: { ...listed, ...tenantFields }, metrics, index, needs: [] })
      }
      return { ...file, stamp, problem: encodingProblem(text), entries, source }
    } catch (thrown) {
      // A file that is only inaccessible for now is read again by the next check
      return { ...failed(messageOf(thrown)), ...(isInaccessible(thrown) && { stamp: '' }) }
    }
  }
}

/** An alternative uid for a dashboard in a ConfigMap, which cannot collide with those of other namespaces. */
const namespacedUid = (uid: string, { namespace }: Readonly<{ namespace?: string | undefined }>): string =>
  namespace === undefined ? uid : `${uid}~${namespace}`

const builtInDocument = (dashboard: Json): Document => ({
  name: '',
  folder: '',
  dashboard,
  text: `${JSON.stringify(dashboard, null, 2)}\n`,
})

/** List entry for the dashboard of a job. The number of panels is unknown until the dashboard is generated. */
const jobEntry = (job: string): ListedDashboard => ({
  uid: jobUid(job),
  title: `Job ${job}`,
  folder: 'Jobs',
  tags: ['job'],
  panels: 0,
  drawn: 0,
  isOwn: true,
  readOnly: builtInReason,
})

type Location = Readonly<{
  /** '' for a built-in dashboard. */
  path: string
  /** The folder of a dashboard that names none itself. */
  defaultFolder: string
  /** Why the dashboard cannot be saved in place; '' if it can. */
  readOnly: string
}>

/** The uid of a dashboard that has none: the path of its file and its name within the file, without extensions. */
function uidFromPath(path: string, { name }: Document): string {
  const parts = [path.replace(/\.[a-z]+$/i, ''), name.replace(/\.json$/i, '')]
  return parts.filter((part) => part !== '').join('/')
}

function entryOf(document: Document, { path, defaultFolder, readOnly }: Location): Pick<Entry, 'listed' | 'metrics'> {
  const isOwn = path === ''
  const uid = textOf(document.dashboard['uid']) || uidFromPath(path, document)
  const folder = document.folder || textOf(document.dashboard['folderTitle']) || defaultFolder

  const { title, tags, panels } = dashboardOf(document.dashboard, { uid, folder, isOwn, readOnly })
  const panelsWithoutRows = panels.filter(({ kind }) => kind !== 'row')
  const listed = {
    uid,
    title,
    folder,
    tags,
    panels: panelsWithoutRows.length,
    // The kind `none` is a panel that the web application cannot draw
    drawn: panelsWithoutRows.filter(({ kind }) => kind !== 'none').length,
    isOwn,
    readOnly,
  }

  const queries = panelsWithoutRows.flatMap((panel) => panel.queries)
  return { listed, metrics: new Set(queries.flatMap(({ expr }) => [...metricsIn(expr)])) }
}

/** Why the dashboards in a file cannot be changed; null if they can. */
function readOnlyReason(source: DashboardFiles, path: string): string | null {
  if (isYaml(path)) return 'it is in a YAML file'
  if (source.whyReadOnly === undefined) return 'it is in a ConfigMap'
  return source.whyReadOnly(path)
}

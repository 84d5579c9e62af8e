// All dashboards of this server: saved ones, those of --web.dashboards, those in ConfigMaps, and built-in ones. A request checks the files
// for changes, at most every few seconds, and reads changed ones again. Only the data for lists is kept in memory.
import type { DashboardData, DashboardList, ListedDashboard } from '../../protocols/http/dashboards.ts'
import { messageOf, PromhiveError } from '../base/errors.ts'
import { limits } from '../base/limits.ts'
import { dashboardOf } from './dashboard.ts'
import { documentsOf, isYaml, type Document } from './documents.ts'
import { metricsIn } from './expression-metrics.ts'
import { textOf, type Json } from './json.ts'
import { jobDashboard, jobUid, type MetricTypes } from './own/job.ts'

/** Files below a directory, or in ConfigMaps. */
export interface DashboardFiles {
  /** The flag that names them. */
  readonly name: string
  /**
   * The files by their paths in the directory. `version` changes when the file does. Without `folder`, the folder comes from the path.
   * A file with a `problem` is not read. Throws if the directory cannot be read.
   */
  list(): readonly Readonly<{ path: string; folder?: string; sizeBytes: number; version: string; problem?: string }>[]
  /** Null if the file has gone, or is a link to a place outside of the directory. */
  read(path: string): string | null
  /** Why the server cannot replace a file, or for the path '' add one; '' if it can. Missing if the files are in ConfigMaps. */
  whyReadOnly?(path: string): string
  /** Precedes the paths in messages, to tell them from those of --web.dashboards. */
  readonly prefix?: string
}

/** The text of a dashboard, and where it comes from. `files` is null for a built-in one. */
export type DashboardOrigin = Readonly<{ text: string; files: DashboardFiles | null; path: string; readOnly: string }>
type Clock = Readonly<{ monotonicMs(): number; sleep(delayMs: number): Promise<void> }>

/** A built-in dashboard, in the format of Grafana's files. */
export type OwnDashboard = Readonly<{
  dashboard: Json
  /**
   * Shown only if one of these metrics exists; an empty list: always. */ needs: readonly string[]
}>

/** The scrape jobs, each of which has a dashboard that is generated when it is opened. */
export interface Jobs {
  list(): Promise<readonly string[]>
  /** Names of the job's metrics, and their known types. */
  metrics(job: string): Promise<Readonly<{ names: readonly string[]; types: MetricTypes }>>
}

const checkEveryMs = 5_000
const { dashboardBytesMax: fileBytesMax, dashboardFilesMax: filesMax } = limits
const builtIn = 'it is built in'
const jobsMax = 200

type Entry = Readonly<{
  listed: ListedDashboard
  metrics: ReadonlySet<string>
  /**
   * Index among the documents of its file. */ at: number
  needs: readonly string[]
}>
type FileEntry = Readonly<{ path: string; stamp: string; entries: readonly Entry[]; problem: string; source: DashboardFiles }>
type Located = Readonly<{ document: Document; listed: ListedDashboard; file: FileEntry | null }>
type Found = ReturnType<DashboardFiles['list']>[number]

export class DashboardLibrary {
  readonly #sources: readonly DashboardFiles[]
  readonly #clock: Clock
  readonly #own: readonly OwnDashboard[]
  readonly #ownEntries: readonly Entry[]
  readonly #jobs: Jobs
  /** By the name of the source and the path. */
  #known = new Map<string, FileEntry>()
  #runningCheck: Promise<void> | null = null
  #checkedMs = -Infinity
  #isOutdated = false
  /** Documents of the last opened file, because users often open several dashboards of one file. */
  #opened: Readonly<{ file: FileEntry; documents: readonly Document[] }> | null = null

  constructor(sources: readonly DashboardFiles[], own: readonly OwnDashboard[], jobs: Jobs, clock: Clock) {
    this.#jobs = jobs
    this.#sources = sources
    this.#own = own
    this.#clock = clock
    this.#ownEntries = own.map(({ dashboard, needs }, at) => ({
      ...entryOf(builtInDocument(dashboard), '', 'Promhive', builtIn),
      at,
      needs,
    }))
  }

  /**
   * @param metrics list only dashboards that show one of these, those with the most first; empty: list all.
   * @param exists returns which of the metrics that built-in dashboards need exist.
   * @param jobs the jobs that the caller may see, as for `open` and `file`. Default: all.
   */
  async list(
    metrics: ReadonlySet<string>,
    exists: (metrics: readonly string[]) => Promise<ReadonlySet<string>>,
    jobs = this.#jobs,
  ): Promise<DashboardList> {
    await this.refresh()
    const there = await exists([...new Set(this.#own.flatMap(({ needs }) => needs))])
    const { entries: all, problems } = this.#entries()
    const entries = all.filter(({ needs }) => needs.length === 0 || needs.some((name) => there.has(name)))
    if (metrics.size === 0) {
      const ofJobs = (await jobs.list()).slice(0, jobsMax).map(jobEntry)
      return { dashboards: [...entries.map(({ listed }) => listed), ...ofJobs], problems }
    }
    const matching = entries
      .map(({ listed, metrics: own }) => ({ listed, count: [...metrics].filter((name) => own.has(name)).length }))
      .filter(({ count }) => count > 0)
      .sort((a, b) => b.count - a.count)
    return { dashboards: matching.map(({ listed }) => listed), problems: [] }
  }

  /** For each metric, the titles of the dashboards that show it. */
  async showing(metrics: readonly string[]): Promise<string[][]> {
    await this.refresh()
    const { entries } = this.#entries()
    return metrics.map((name) => entries.filter((entry) => entry.metrics.has(name)).map(({ listed }) => listed.title))
  }

  /** Throws NOT_FOUND. */
  async open(uid: string, jobs = this.#jobs): Promise<Omit<DashboardData, 'scrapeInterval'>> {
    const { document, listed } = await this.#document(uid, jobs)
    return dashboardOf(document.dashboard, listed)
  }

  /** The dashboard as a file for Grafana. Throws NOT_FOUND. */
  async file(uid: string, jobs = this.#jobs): Promise<string> {
    return JSON.stringify((await this.#document(uid, jobs)).document.dashboard, null, 2)
  }

  /** Throws NOT_FOUND. */
  async origin(uid: string, jobs = this.#jobs): Promise<DashboardOrigin> {
    const { document, listed, file } = await this.#document(uid, jobs)
    return { text: document.text, files: file?.source ?? null, path: file?.path ?? '', readOnly: listed.readOnly }
  }

  async #document(uid: string, jobs: Jobs): Promise<Located> {
    await this.refresh()
    for (const file of this.#known.values()) {
      const entry = file.entries.find(({ listed }) => listed.uid === uid)
      if (entry === undefined) continue
      if (this.#opened?.file !== file) {
        const text = file.source.read(file.path)
        // The file was deleted since the last check
        if (text === null) continue
        this.#opened = { file, documents: documentsOf(text, file.path) }
      }
      const document = this.#opened.documents[entry.at]
      if (document !== undefined) return { document, listed: entry.listed, file }
    }
    if (uid.startsWith(jobUid(''))) return this.#ofJob(uid.slice(jobUid('').length), jobs)
    const own = this.#ownEntries.find(({ listed }) => listed.uid === uid)
    if (own === undefined) throw new PromhiveError('NOT_FOUND', `there is no dashboard ${JSON.stringify(uid)}`)
    return { document: builtInDocument(this.#own[own.at]!.dashboard), listed: own.listed, file: null }
  }

  async #ofJob(job: string, jobs: Jobs): Promise<Located> {
    const { names, types } = await jobs.metrics(job)
    if (names.length === 0) throw new PromhiveError('NOT_FOUND', `there are no metrics of a job ${JSON.stringify(job)}`)
    return { document: builtInDocument(jobDashboard(job, names, types)), listed: jobEntry(job), file: null }
  }

  /** All dashboards. Of several with the same uid, the first is used. A file replaces a built-in dashboard. */
  #entries(): Readonly<{ entries: readonly Entry[]; problems: DashboardList['problems'] }> {
    const shown = new Map<string, Readonly<{ file: string; entry: Entry }>>()
    const problems: { file: string; problem: string }[] = []
    for (const { source, path, entries, problem } of this.#known.values()) {
      const file = (source.prefix ?? '') + path
      if (problem !== '') problems.push({ file, problem })
      for (const entry of entries) {
        const { uid, folder } = entry.listed
        const first = shown.get(uid) ?? { file, entry }
        if (first.entry !== entry)
          problems.push({ file, problem: `its uid ${uid} is that of a dashboard in ${first.file}, which is shown` })
        // A dashboard that a hive has saved stays in the folder of the file that it replaces
        const listed = { ...first.entry.listed, folder: first.entry.listed.folder || folder }
        shown.set(uid, { file: first.file, entry: { ...first.entry, listed } })
      }
    }
    const entries = Array.from(shown.values(), ({ entry }) => entry)
    return { entries: [...entries, ...this.#ownEntries.filter(({ listed }) => !shown.has(listed.uid))], problems }
  }

  /** Makes the next request check the files, even if the last check was a moment ago. */
  invalidate(): void {
    this.#isOutdated = true
  }

  /** Reads files that have changed since the last check, unless that was a moment ago. */
  async refresh(): Promise<void> {
    while (this.#runningCheck !== null) await this.#runningCheck
    if (!this.#isOutdated && this.#clock.monotonicMs() - this.#checkedMs < checkEveryMs) return
    this.#isOutdated = false
    this.#runningCheck = this.#readChanged().finally(() => {
      this.#runningCheck = null
      this.#checkedMs = this.#clock.monotonicMs()
    })
    await this.#runningCheck
  }

  async #readChanged(): Promise<void> {
    const next = new Map<string, FileEntry>()
    for (const source of this.#sources) {
      const report = (path: string, problem: string): void => void next.set(path, { path, stamp: '', entries: [], problem, source })
      let found: readonly Found[] = []
      try {
        found = source.list()
      } catch (thrown) {
        report(source.name, messageOf(thrown))
      }
      for (const file of found.slice(0, filesMax)) {
        const [key, stamp] = [`${source.name}: ${file.path}`, `${file.sizeBytes} ${file.version}`]
        const before = this.#known.get(key)
        next.set(key, before?.stamp === stamp ? before : await this.#readFile(source, file, stamp))
      }
      if (found.length > filesMax) report(`${source.name} …`, `there are ${found.length} files, of which the first ${filesMax} are read`)
    }
    this.#known = next
  }

  async #readFile(source: DashboardFiles, { path, folder, sizeBytes, problem }: Found, stamp: string): Promise<FileEntry> {
    const failed = (problem: string): FileEntry => ({ path, stamp, entries: [], problem, source })
    if (problem !== undefined) return failed(problem)
    if (sizeBytes > fileBytesMax) return failed(`it has ${sizeBytes} bytes, and the limit is ${fileBytesMax}`)
    try {
      const text = source.read(path)
      if (text === null) return failed('it cannot be read, or is a link that leads out of the directory')
      const readOnly = isYaml(path) ? 'it is in a YAML file' : (source.whyReadOnly?.(path) ?? 'it is in a ConfigMap')
      const entries: Entry[] = []
      for (const [at, document] of documentsOf(text, path).entries()) {
        // lets other work run while hundreds of dashboards are read for the first time
        await this.#clock.sleep(0)
        entries.push({ ...entryOf(document, path, folder ?? path.split('/').slice(0, -1).join('/'), readOnly), at, needs: [] })
      }
      return { path, stamp, problem: '', entries, source }
    } catch (thrown) {
      return failed(messageOf(thrown))
    }
  }
}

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
  readOnly: builtIn,
})

/** @param path '' for a built-in dashboard. */
function entryOf(document: Document, path: string, pathFolder: string, readOnly: string): Pick<Entry, 'listed' | 'metrics'> {
  const isOwn = path === ''
  // a dashboard without a uid gets one from the path of its file
  const uid =
    textOf(document.dashboard['uid']) ||
    [path.replace(/\.[a-z]+$/i, ''), document.name.replace(/\.json$/i, '')].filter((part) => part !== '').join('/')
  const folder = document.folder || pathFolder
  const { title, tags, panels } = dashboardOf(document.dashboard, { uid, folder, isOwn, readOnly })
  const shown = panels.filter(({ kind }) => kind !== 'row')
  const listed = {
    uid,
    title,
    folder,
    tags,
    panels: shown.length,
    drawn: shown.filter(({ kind }) => kind !== 'none').length,
    isOwn,
    readOnly,
  }
  return { listed, metrics: new Set(shown.flatMap(({ queries }) => queries.flatMap(({ expr }) => [...metricsIn(expr)]))) }
}

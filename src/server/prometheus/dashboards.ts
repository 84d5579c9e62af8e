// The dashboards of this node. Their code is loaded with the first request for them.
import type { DashboardsBackend, DashboardSource } from '../../api/prometheus/dashboard-routes.ts'
import { printDuration } from '../../model/duration.ts'
import { labelValue } from '../../model/labels.ts'
import type { Clock } from '../../ports/clock.ts'
import type { DashboardFiles, DashboardLibrary, Jobs } from '../../dashboards/library.ts'
import { dashboardFiles } from '../dashboard-files.ts'

export type DashboardDependencies = DashboardSource &
  Readonly<{
    /** --web.dashboards; '' if it is not given. */
    directory: string
    /** Dashboards in ConfigMaps; null without --kubernetes.dashboards. */
    maps: () => DashboardFiles | null
    clock: Clock
    scrapeIntervalMs: () => number
  }>

const readAfterMs = 10_000

export function dashboards({
  directory,
  maps,
  clock,
  scrapeIntervalMs,
  ...everything
}: DashboardDependencies): DashboardsBackend & Pick<DashboardLibrary, 'showing'> {
  let opened: Promise<DashboardLibrary> | null = null
  const library = (): Promise<DashboardLibrary> =>
    (opened ??= Promise.all([import('../../dashboards/library.ts'), import('../../dashboards/own/all.ts')]).then(
      ([{ DashboardLibrary: Library }, { ownDashboards }]) =>
        new Library(
          [dashboardFiles(directory), maps()].filter((one) => one !== null),
          ownDashboards,
          jobsOf(everything),
          clock,
        ),
    ))
  // Reading hundreds of files takes seconds, so it begins before the first request
  if (directory !== '')
    clock.after(
      readAfterMs,
      () =>
        void library().then(
          (known) => known.refresh(),
          () => {},
        ),
    )
  const over = (source: DashboardSource): DashboardsBackend => {
    const jobs = jobsOf(source)
    const exists = async (names: readonly string[]): Promise<ReadonlySet<string>> =>
      new Set(names.length === 0 ? [] : await source.labelValues('__name__', [{ name: '__name__', kind: '=~', value: names.join('|') }]))
    return {
      async list(metrics) {
        const known = await library()
        if (metrics.length === 0) return known.list(new Set(), exists, jobs)
        const { relatedMetrics } = await import('../../dashboards/expression-metrics.ts')
        const rules = (await source.ruleGroups()).flatMap((group) => group.rules.filter(({ kind }) => kind === 'recording'))
        return known.list(relatedMetrics(metrics, rules), exists, jobs)
      },
      open: async (uid) => ({ ...(await (await library()).open(uid, jobs)), scrapeInterval: printDuration(scrapeIntervalMs()) }),
      file: async (uid) => (await library()).file(uid, jobs),
      over,
    }
  }
  return { ...over(everything), showing: async (metrics) => (await library()).showing(metrics) }
}

function jobsOf({ labelValues, metadata }: DashboardSource): Jobs {
  return {
    list: () => labelValues('job', []),
    async metrics(job) {
      const names = await labelValues('__name__', [{ name: 'job', kind: '=', value: job }])
      const entries = (await metadata()).filter(({ target }) => labelValue(target, 'job') === job).flatMap((one) => one.entries)
      return { names, types: new Map(entries.map(({ metric, type, help }) => [metric, { type, help }])) }
    },
  }
}

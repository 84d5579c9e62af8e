// The dashboards of this node. Their code is loaded with the first request for them.
import type { DashboardsBackend } from '../../api/prometheus/dashboard-routes.ts'
import { printDuration } from '../../model/duration.ts'
import { labelValue } from '../../model/labels.ts'
import type { Matcher } from '../../model/matcher.ts'
import type { Clock } from '../../ports/clock.ts'
import type { DashboardFiles, DashboardLibrary, Jobs } from '../../dashboards/library.ts'
import type { RuleGroupStatus, TargetMetadata } from '../../../protocols/bus/status.ts'
import { dashboardFiles } from '../dashboard-files.ts'

export type DashboardDependencies = Readonly<{
  /** --web.dashboards; '' if it is not given. */
  directory: string
  /** Dashboards in ConfigMaps; null without --kubernetes.dashboards. */
  maps: () => DashboardFiles | null
  clock: Clock
  scrapeIntervalMs: () => number
  ruleGroups: () => Promise<readonly RuleGroupStatus[]>
  /** Values of a label in all matching series. */
  labelValues: (label: string, matchers: readonly Matcher[]) => Promise<readonly string[]>
  metadata: () => Promise<readonly TargetMetadata[]>
}>

const readAfterMs = 10_000

export function dashboards({
  directory,
  maps,
  clock,
  scrapeIntervalMs,
  ruleGroups,
  labelValues,
  metadata,
}: DashboardDependencies): DashboardsBackend & Pick<DashboardLibrary, 'showing'> {
  let opened: Promise<DashboardLibrary> | null = null
  const jobs: Jobs = {
    list: () => labelValues('job', []),
    async metrics(job) {
      const names = await labelValues('__name__', [{ name: 'job', kind: '=', value: job }])
      const entries = (await metadata()).filter(({ target }) => labelValue(target, 'job') === job).flatMap((one) => one.entries)
      return { names, types: new Map(entries.map(({ metric, type, help }) => [metric, { type, help }])) }
    },
  }
  const library = (): Promise<DashboardLibrary> =>
    (opened ??= Promise.all([import('../../dashboards/library.ts'), import('../../dashboards/own/all.ts')]).then(
      ([{ DashboardLibrary: Library }, { ownDashboards }]) =>
        new Library(
          [dashboardFiles(directory), maps()].filter((one) => one !== null),
          ownDashboards,
          jobs,
          clock,
        ),
    ))
  const exists = async (names: readonly string[]): Promise<ReadonlySet<string>> =>
    names.length === 0 ? new Set() : new Set(await labelValues('__name__', [{ name: '__name__', kind: '=~', value: names.join('|') }]))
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
  return {
    async list(metrics) {
      const known = await library()
      if (metrics.length === 0) return known.list(new Set(), exists)
      const { relatedMetrics } = await import('../../dashboards/expression-metrics.ts')
      const rules = (await ruleGroups()).flatMap((group) => group.rules.filter(({ kind }) => kind === 'recording'))
      return known.list(relatedMetrics(metrics, rules), exists)
    },
    open: async (uid) => ({ ...(await (await library()).open(uid)), scrapeInterval: printDuration(scrapeIntervalMs()) }),
    showing: async (metrics) => (await library()).showing(metrics),
    file: async (uid) => (await library()).file(uid),
  }
}

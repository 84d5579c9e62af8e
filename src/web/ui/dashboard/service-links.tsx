// On the dashboard Machine, links to the dashboards of the services on that machine.
import { LayoutDashboard } from 'lucide'
import type { DashboardList } from '../../../../protocols/http/dashboards/dashboards.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { equalMatchers, matchersText, type Matcher } from '../alerts/matchers.ts'
import { LinkButton } from '../design/button.tsx'
import { loadMachineMatcher } from '../pages/silences/machine-matchers.ts'
import { callApi, formOf } from '../server/api.ts'
import { nowMs } from '../server/clock.ts'
import { useLoad } from '../server/load.ts'
import type { LabelSet } from '../text.ts'
import { matchersOf, readFilter } from './variables/filters.ts'

type ServiceLink = Readonly<{ uid: string; title: string; instance: string }>

/** @param time the dashboard's range as URL parameters. */
type Props = Readonly<{ instance: string; filters: readonly string[]; time: string }>

export function ServiceLinks({ instance, filters: allFilters, time }: Props) {
  // The filters tell this machine from others with the same address. Its services have other jobs
  const filters = allFilters.filter((filter) => readFilter(filter)?.label !== 'job')
  const links =
    useLoad([instance, ...filters].join('\n'), (signal) => loadLinks(instance, filters, signal)).answer ?? []
  return links.map((link) => (
    <LinkButton
      key={`${link.uid} ${link.instance}`}
      kind="plain"
      icon={LayoutDashboard}
      href={`dashboard?${formOf({ uid: link.uid, 'var-instance': link.instance, 'var-filters': filters }).toString()}&${time}`}
    >
      <span>
        {link.title}
        {links.some((other) => other !== link && other.uid === link.uid) && ` ${link.instance}`}
      </span>
    </LinkButton>
  ))
}

async function loadLinks(instance: string, filters: readonly string[], signal: AbortSignal): Promise<ServiceLink[]> {
  const { data: list } = await callApi<DashboardList>('api/promhive/dashboards', {}, signal)
  const dashboards = list.dashboards.filter(({ serviceMetric }) => serviceMetric !== undefined)
  if (dashboards.length === 0) return []

  const selector = (metric: string, matcher: Matcher): string =>
    `${metric}{${[matchersText([matcher]), matchersOf(filters)].filter(Boolean).join(', ')}}`

  // A service on another address belongs to the machine by its label
  const own = await loadSeries([selector('up', equalMatchers({ instance })[0]!)], signal)
  const byLabel = own.flatMap(({ machine }) => (machine === undefined ? [] : equalMatchers({ machine })))
  const onMachine = [await loadMachineMatcher(instance, signal), ...byLabel]

  const series = await loadSeries(
    dashboards.flatMap(({ serviceMetric }) => onMachine.map((matcher) => selector(serviceMetric!, matcher))),
    signal,
  )
  return dashboards.flatMap(({ uid, title, serviceMetric }) => {
    const instances = series.flatMap((labels) =>
      labels['__name__'] === serviceMetric ? (labels['instance'] ?? []) : [],
    )
    return Array.from(new Set(instances), (one) => ({ uid, title, instance: one }))
  })
}

async function loadSeries(selectors: readonly string[], signal: AbortSignal): Promise<readonly LabelSet[]> {
  // A service that is down must keep its link
  const start = String((nowMs() - dayMs) / 1000)
  const { data } = await callApi<readonly LabelSet[]>('api/v1/series', { 'match[]': selectors, start }, signal)
  return data
}

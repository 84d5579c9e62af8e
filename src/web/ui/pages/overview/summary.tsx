// The top of the overview: the headline, and the numbers behind it with their sparklines.
//
// Sites are the web sites that the blackbox exporter probes. Blind spots are faults that keep alerts from firing or
// arriving. `combined` joins named expressions into one query, whose result has their names in the label `tag`. An
// alert's `fate` is `active` unless it is suppressed.
import type {
  AlertCounts,
  SeriesData,
  TargetsOverview,
  WireSeries,
} from '../../../../../protocols/http/prometheus-responses.ts'
import { isInformational, levelOf } from '../../alerts/severity.ts'
import { Icon } from '../../design/icon.tsx'
import { stateIcons, type StateKind } from '../../design/state.tsx'
import type { Point } from '../../graphs/columns.ts'
import type { SampledRange } from '../../graphs/sampled-range.ts'
import { Sparkline } from '../../graphs/sparkline.tsx'
import { isHive, useFlags } from '../../server/flags.ts'
import { isReliable, useApi, type Loaded, type LoadedApi } from '../../server/load.ts'
import { countText, queryLink } from '../../text.ts'
import type { useBlindSpots } from './blind-spots.tsx'
import { combined, tag } from './combined-query.ts'
import type { useAlerts } from './firing.tsx'
import { headlineOf, type Health } from './headline.ts'
import type { useMachines } from './machines.tsx'
import styles from './overview-summary.module.css'
import type { useSites } from './sites.tsx'
import { useTrends } from './trends.tsx'

const down = 'count(up) - sum(up)'
const series = 'sum(scrape_samples_post_metric_relabeling)'
const totalsQuery = combined({ targets: 'count(up)', down, series })
const trendExpressions = {
  // Without alerts, the line is at zero while `up` has samples. Otherwise nothing is known, and it has a gap
  alerts: 'count by (severity) (ALERTS{alertstate="firing"}) or 0 * count(up)',
  down,
  sites: 'count(probe_success) - sum(probe_success)',
  series,
}

type Props = Readonly<{
  alerts: ReturnType<typeof useAlerts>
  targets: LoadedApi<TargetsOverview>
  blindSpots: ReturnType<typeof useBlindSpots>
  sites: ReturnType<typeof useSites>
  machines: ReturnType<typeof useMachines>
  range: SampledRange
}>

export function Summary(props: Props) {
  const { alerts, targets, sites, range } = props
  const totals = useApi<SeriesData>('api/v1/query', { parameters: { query: totalsQuery }, everyMs: 10_000 })
  const hive = useApi<AlertCounts>('api/promhive/alert_counts', { everyMs: 10_000, isEnabled: isHive(useFlags()) })
  // One range query for all sparklines. `trends(name)` gives the series of one expression
  const trends = useTrends(trendExpressions, range)
  const health = healthOf(props, totals, hive)
  const { level, text } = headlineOf(health)
  const pending = alerts.all.length - alerts.firing.length
  const suppressed = health.alerts.filter((one) => one === 'suppressed').length
  const scraped = totalOf(totals, 'series')
  return (
    <section class={styles.summary} aria-label="Summary">
      <div class={styles.headline} data-state={level}>
        <Icon of={stateIcons[level]} />
        <b role="status">{text}</b>
        <span>{health.data !== 'uncertain' && 'Numbers are current. '}Graphs show the time range.</span>
      </div>
      <div class={styles.tiles}>
        <Tile
          title="Alerts firing"
          link={health.alerts.length > 0 ? 'alerts?state=firing' : 'alerts'}
          count={health.alerts.length}
          note={[
            suppressed > 0 && `(${countText(suppressed)} suppressed)`,
            pending > 0 && `+${countText(pending)} pending`,
          ]
            .filter(Boolean)
            .join(' ')}
          level={health.alerts.includes('bad') ? 'bad' : 'warning'}
          source={alerts.loaded}
          points={sumOf(trends('alerts').filter(({ metric }) => !isInformational(metric)))}
          range={range}
        />
        <Tile
          title="Targets down"
          link={targetsLink(health.targets.down, targets)}
          {...downAmong(health.targets, health.targets.unknown, 'not scraped yet')}
          level="bad"
          source={targets}
          points={sumOf(trends('down'))}
          range={range}
        />
        {health.sites.total > 0 && (
          <Tile
            title="Sites down"
            link={health.sites.down > 0 ? 'targets?health=down' : 'dashboard?uid=promhive-sites'}
            {...downAmong(health.sites, health.sites.missing, 'without data')}
            level="bad"
            source={sites.loaded}
            points={sumOf(trends('sites'))}
            range={range}
          />
        )}
        {scraped > 0 && (
          <Tile
            title="Series scraped"
            link="tsdb-status?view=series"
            count={scraped}
            source={totals}
            points={sumOf(trends('series'))}
            range={range}
          />
        )}
      </div>
    </section>
  )
}

/** Leaves unchecked targets or sites out of the total, because "0 of 2" would say that both are up. */
function downAmong(
  all: Readonly<{ down: number; total: number }>,
  unchecked: number,
  reason: string,
): Pick<TileProps, 'count' | 'note'> {
  const checked = Math.max(all.down, all.total - unchecked)
  if (unchecked === 0) return { count: all.down, note: `of ${countText(checked)}` }
  const rest = `${countText(unchecked)} ${reason}`
  return checked === 0
    ? { count: null, note: `(${rest})` }
    : { count: all.down, note: `of ${countText(checked)} (+${rest})` }
}

const totalOf = ({ answer }: LoadedApi<SeriesData>, name: string): number =>
  Number(answer?.data.result.find(({ metric }) => metric[tag] === name)?.value?.[1] ?? 0)

/** Where to see the `count` targets that are down. */
function targetsLink(count: number, { answer }: LoadedApi<TargetsOverview>): string {
  if (count === 0) return 'targets'
  if (count <= (answer?.data.counts.down ?? 0)) return 'targets?health=down'

  // Only a query finds the targets of agents. Its own range ends now, whereas the page's range may end in the past.
  return `${queryLink('up == 0', 'table')}&g0.range_input=1h`
}

function healthOf(
  { alerts, targets, blindSpots, sites, machines }: Props,
  totals: LoadedApi<SeriesData>,
  hive: LoadedApi<AlertCounts>,
): Health {
  const count = <T,>(all: readonly T[], name: keyof T, value: string): number =>
    all.filter((one) => one[name] === value).length
  const { up = 0, down: failed = 0, unknown = 0 } = targets.answer?.data.counts ?? {}
  return {
    data: reliabilityOf([alerts.loaded, targets, blindSpots.loaded, sites.loaded, machines.loaded, totals, hive]),
    alerts: alertsOf(alerts),
    rules: {
      total: alerts.rules.length,
      failing: count(alerts.rules, 'health', 'err'),
      unevaluated: count(alerts.rules, 'health', 'unknown'),
    },
    // The series `up` also has the targets of agents that send by remote write
    targets: {
      total: Math.max(up + failed + unknown, totalOf(totals, 'targets')),
      down: Math.max(failed, totalOf(totals, 'down')),
      unknown,
    },
    sites: {
      total: sites.all.length,
      down: count(sites.all, 'state', 'down'),
      missing: count(sites.all, 'state', 'no data'),
    },
    blindSpots: blindSpots.all.length + blindSpots.omitted,
    machinesMissing: count(machines.all, 'state', 'missing'),
    nodesUnresponsive: hive.answer?.data.nodesSilent ?? 0,
  }
}

function reliabilityOf(sources: readonly Loaded<unknown>[]): Health['data'] {
  const unreliable = sources.filter((one) => one.isWanted && !isReliable(one))
  if (unreliable.length === 0) return 'reliable'
  return unreliable.every(({ state }) => state === 'loading') ? 'loading' : 'uncertain'
}

/** Leaves out informational alerts, because a heartbeat such as `Watchdog` fires while everything works. */
function alertsOf({ firing }: Props['alerts']): Health['alerts'] {
  return firing
    .filter(({ alert }) => !isInformational(alert.labels))
    .map(({ alert, fate }) => {
      if (fate !== 'active') return 'suppressed'
      return levelOf(alert.labels) === 'bad' ? 'bad' : 'warning'
    })
}

function sumOf(all: readonly WireSeries[]): readonly Point[] {
  const byTime = Map.groupBy(
    all.flatMap(({ values = [] }) => values),
    ([time]) => time,
  )
  return Array.from(byTime, ([time, points]) => [
    time,
    String(points.reduce((sum, [, value]) => sum + Number(value), 0)),
  ])
}

type TileProps = Readonly<{
  title: string
  link: string
  /** Null if unknown. */
  count: number | null
  note?: string
  /** The colour of the tile while its count is above zero. */
  level?: StateKind
  /** The request from which the count comes. */
  source: Loaded<unknown>
  points: readonly Point[]
  range: SampledRange
}>

function Tile({ title, link, count, note, level, source, points, range }: TileProps) {
  const isPositive = count !== null && count > 0
  const state = isPositive ? level : undefined
  // A zero is good news, which needs reliable data
  const isKnown = isPositive || isReliable(source)
  const placeholder = source.state === 'loading' ? '–' : '?'
  return (
    <a
      class={styles.tile}
      href={link}
      data-state={state}
      data-stale={(source.state === 'outdated' && source.problem !== '') || undefined}
    >
      <span>{title}</span>
      <span>
        <b>{isKnown && count !== null ? countText(count) : placeholder}</b> {isKnown && note}
      </span>
      <Sparkline class={styles.trend} points={points} range={range} high={2} level={state} text={countText} isInLink />
    </a>
  )
}

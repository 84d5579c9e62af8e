// The top of the overview: the headline, and the numbers behind it with their sparklines.
//
// Sites are all checks and blackbox probes. Blind spots are faults that keep alerts from firing or
// arriving. `combined` joins named expressions into one query, whose result has their names in the label `tag`. An
// alert's `fate` is `active` unless it is suppressed.
import { checkMetrics } from '../../../../../protocols/http/checks.ts'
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
import { noTeam, teamLink, teamMatcher, type Team } from '../../parts/team-choice.tsx'
import { isHive, useFlags } from '../../server/flags.ts'
import { isReliable, useApi, type Loaded, type LoadedApi } from '../../server/load.ts'
import { capitalized, countText, queryLink } from '../../text.ts'
import type { useBlindSpots } from './blind-spots.tsx'
import { combined, tag } from './combined-query.ts'
import { headlineOf, teamHeadlineOf, type Health, type TeamHealth } from './headline.ts'
import styles from './overview-summary.module.css'
import { viewOfTeam, type View } from './team-view.ts'
import { useTrends } from './trends.tsx'

const seriesOf = (metric: string, team: Team): string => (team === null ? metric : `${metric}{${teamMatcher(team)}}`)
const downExpr = (metric: string, team: Team): string =>
  `count(${seriesOf(metric, team)}) - sum(${seriesOf(metric, team)})`
const scrapedSeriesExpr = (team: Team): string => `sum(${seriesOf('scrape_samples_post_metric_relabeling', team)})`

/** Sites whose scrape works are left to their own tile. Among the targets, even a failing one would count as up. */
const scrapedSitesExpr = (team: Team): string =>
  `count(${seriesOf('up', team)} == 1 and on (job, instance) (probe_success or ${checkMetrics.info}))`

const totalsQuery = (team: Team): string =>
  combined({
    targets: `count(${seriesOf('up', team)})`,
    down: downExpr('up', team),
    sites: scrapedSitesExpr(team),
    series: scrapedSeriesExpr(team),
    ...(team !== null && { downWithoutTeam: downExpr('up', noTeam) }),
  })

const trendExpressions = (team: Team) => ({
  // Without alerts, the line is at zero while `up` has samples. Otherwise nothing is known, and it has a gap
  alerts: `count by (severity) (ALERTS{alertstate="firing", ${teamMatcher(team)}}) or 0 * count(up)`,
  down: downExpr('up', team),
  sites: downExpr('probe_success', team),
  series: scrapedSeriesExpr(team),
})

type Props = Readonly<{
  /** What all teams have. */
  everything: View
  team: Team
  blindSpots: ReturnType<typeof useBlindSpots>
  range: SampledRange
}>

export function Summary({ everything, team, blindSpots, range }: Props) {
  const view = viewOfTeam(everything, team)
  const { alerts, targets, sites } = view
  const totals = useApi<SeriesData>('api/v1/query', { parameters: { query: totalsQuery(team) }, everyMs: 10_000 })
  const hive = useApi<AlertCounts>('api/promhive/alert_counts', { everyMs: 10_000, isEnabled: isHive(useFlags()) })
  // One range query for all sparklines. `trends(name)` gives the series of one expression
  const trends = useTrends(trendExpressions(team), range)

  const health = healthOf(view, blindSpots, totals, hive)
  const withoutTeam = () =>
    teamHealthOf(viewOfTeam(everything, noTeam), { total: 0, sites: 0, down: totalOf(totals, 'downWithoutTeam') })
  const { level, text } = team === null ? headlineOf(health) : teamHeadlineOf(team, health, withoutTeam())
  const pendingCount = alerts.all.length - alerts.firing.length
  const suppressedCount = health.alerts.filter((state) => state === 'suppressed').length
  const scrapedSeriesCount = totalOf(totals, 'series')
  const alertNotes = [
    suppressedCount > 0 && `(${countText(suppressedCount)} suppressed)`,
    pendingCount > 0 && `+${countText(pendingCount)} pending`,
  ].filter(Boolean)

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
          link={teamLink(health.alerts.length > 0 ? 'alerts?state=firing' : 'alerts', team)}
          count={health.alerts.length}
          note={alertNotes.join(' ')}
          level={health.alerts.includes('bad') ? 'bad' : 'warning'}
          source={isReliable(alerts.loaded) ? alerts.incidents : alerts.loaded}
          points={sumOf(trends('alerts').filter(({ metric }) => !isInformational(metric)))}
          range={range}
        />
        <Tile
          title="Targets down"
          link={targetsLink(health.targets.down, targets)}
          {...downCountAndNote(health.targets, health.targets.unknown, 'not scraped yet')}
          level="bad"
          source={targets}
          points={sumOf(trends('down'))}
          range={range}
        />
        {health.sites.total > 0 && (
          <Tile
            title={capitalized(`${sites.noun}s down`)}
            link={health.sites.down > 0 ? 'targets?health=down' : 'dashboard?uid=promhive-sites'}
            {...downCountAndNote(health.sites, health.sites.missing, 'without data')}
            level="bad"
            source={sites.loaded}
            points={sumOf(trends('sites'))}
            range={range}
          />
        )}
        {scrapedSeriesCount > 0 && (
          <Tile
            title="Series scraped"
            link="tsdb-status?view=series"
            count={scrapedSeriesCount}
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
function downCountAndNote(
  counts: Readonly<{ down: number; total: number }>,
  unchecked: number,
  reason: string,
): Pick<TileProps, 'count' | 'note'> {
  const checked = Math.max(counts.down, counts.total - unchecked)
  if (unchecked === 0) return { count: counts.down, note: `of ${countText(checked)}` }
  const uncheckedText = `${countText(unchecked)} ${reason}`
  return checked === 0
    ? { count: null, note: `(${uncheckedText})` }
    : { count: counts.down, note: `of ${countText(checked)} (+${uncheckedText})` }
}

/** The value of one expression of `totalsQuery`; 0 if it has none. */
function totalOf({ answer }: LoadedApi<SeriesData>, name: string): number {
  const sample = answer?.data.result.find(({ metric }) => metric[tag] === name)
  const [, value = 0] = sample?.value ?? []
  return Number(value)
}

/** Where to see the `count` targets that are down. */
function targetsLink(count: number, { answer }: LoadedApi<TargetsOverview>): string {
  if (count === 0) return 'targets'
  if (count <= (answer?.data.counts.down ?? 0)) return 'targets?health=down'

  // Only a query finds the targets of agents. The link sets a range that ends now, because the page's range may end in
  // the past.
  return `${queryLink('up == 0', 'table')}&g0.range_input=1h`
}

const countWhere = <T,>(items: readonly T[], field: keyof T, value: string): number =>
  items.filter((item) => item[field] === value).length

function healthOf(
  view: View,
  blindSpots: Props['blindSpots'],
  totals: LoadedApi<SeriesData>,
  hive: LoadedApi<AlertCounts>,
): Health {
  const { alerts, targets, sites, machines } = view
  return {
    ...teamHealthOf(view, {
      total: totalOf(totals, 'targets'),
      sites: totalOf(totals, 'sites'),
      down: totalOf(totals, 'down'),
    }),
    data: reliabilityOf([
      alerts.loaded,
      alerts.incidents,
      targets,
      blindSpots.loaded,
      sites.loaded,
      machines.loaded,
      totals,
      hive,
    ]),
    rules: {
      total: alerts.rules.length,
      failing: countWhere(alerts.rules, 'health', 'err'),
      unevaluated: countWhere(alerts.rules, 'health', 'unknown'),
    },
    blindSpots: blindSpots.all.length + blindSpots.omitted,
    nodesUnresponsive: hive.answer?.data.nodesSilent ?? 0,
  }
}

/** @param upSeries the counts of the series `up`, which also has the targets of agents that send by remote write. */
function teamHealthOf(
  { alerts, targets, sites, machines }: View,
  upSeries: Readonly<{ total: number; sites: number; down: number }>,
): TeamHealth {
  const { up = 0, down = 0, unknown = 0 } = targets.answer?.data.counts ?? {}
  return {
    alerts: alertsOf(alerts),
    targets: {
      total: Math.max(up + down + unknown, upSeries.total) - upSeries.sites,
      down: Math.max(down, upSeries.down),
      unknown,
    },
    sites: {
      noun: sites.noun,
      total: sites.all.length,
      down: countWhere(sites.all, 'state', 'down'),
      missing: countWhere(sites.all, 'state', 'no data') + countWhere(sites.all, 'state', 'not checked'),
    },
    machinesMissing: countWhere(machines.all, 'state', 'missing'),
  }
}

function reliabilityOf(sources: readonly Loaded<unknown>[]): Health['data'] {
  const unreliable = sources.filter((source) => source.isWanted && !isReliable(source))
  if (unreliable.length === 0) return 'reliable'
  return unreliable.every(({ state }) => state === 'loading') ? 'loading' : 'uncertain'
}

/** Leaves out informational alerts, because a heartbeat such as `Watchdog` fires while everything works. */
function alertsOf({ firing }: View['alerts']): Health['alerts'] {
  return firing
    .filter(({ alert }) => !isInformational(alert.labels))
    .map(({ alert, fate }) => {
      if (fate !== 'active') return 'suppressed'
      return levelOf(alert.labels) === 'bad' ? 'bad' : 'warning'
    })
}

/** Adds the series up to one line. */
function sumOf(seriesList: readonly WireSeries[]): readonly Point[] {
  const byTime = Map.groupBy(
    seriesList.flatMap(({ values = [] }) => values),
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

// /tsdb-status, with two views. "Disk" shows the disk space and how long it will last. "Series" shows what has grown
// and what has the most series, either overall or within one job, metric or label.
import { ChevronRight } from 'lucide'
import { Fragment } from 'preact'
import type { GrowthData, MetricUseData } from '../../../../protocols/http/cardinality-responses.ts'
import type { LimitsResponse } from '../../../../protocols/http/limit-responses.ts'
import type { TsdbStatusData } from '../../../../protocols/http/prometheus-responses.ts'
import { useAddress, useParameter } from '../navigation/address.ts'
import { viewsOfPages } from '../navigation/views.ts'
import { useApi } from '../server/load.ts'
import { Segments } from '../design/choices.tsx'
import { classes } from '../design/classes.ts'
import { Icon } from '../design/icon.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { Long } from '../design/labels.tsx'
import { clockText, countText, roughly } from '../text.ts'
import { CountList, selectorOf } from './storage/cardinality-lists.tsx'
import { DiskUsage, slowRefreshMs, TenantDiskUsage } from './storage/disk-usage.tsx'
import { MetricUses, UseMark } from './explore/metric-use.tsx'
import { ScopeLink, type Scope } from '../parts/scope-link.tsx'
import { SeriesLimits, TenantLimits, useLimits } from '../parts/limits.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { ShareBar } from '../parts/share-bar.tsx'
import { isTenant } from '../server/caller.ts'
import styles from './storage/cardinality.module.css'
import { bytesText } from '../parts/bytes-text.ts'

/** The choices for how recently a series must have been created to count as new. */
const windows = [
  ['10m', '10 minutes'],
  ['1h', '1 hour'],
  ['2h', '2 hours'],
] as const

const nameLengthMax = 80

/** A scope restricts the page to the series of a job, a metric or a label. '' means no restriction. */
const isUnrestricted = ({ job, metric, label }: Scope): boolean => job === '' && metric === '' && label === ''

export default function TsdbPage() {
  const { parameters } = useAddress()
  const job = parameters.get('job') ?? ''
  const metric = parameters.get('metric') ?? ''
  const label = parameters.get('label') ?? ''
  const scope = { job, metric, label }
  const [view, setView] = useParameter('view', 'disk')

  if (!isUnrestricted(scope))
    return (
      <>
        <PageHeader title="Storage" />
        <Breadcrumbs scope={scope} />
        {/* The key keeps the lists of one scope from being shown under the name of the next */}
        <Cardinality key={JSON.stringify(scope)} scope={scope} />
      </>
    )
  if (isTenant)
    return (
      <>
        <PageHeader title="Storage" />
        <TenantDiskUsage />
        <h2>Series</h2>
        <AllSeries scope={scope} />
      </>
    )
  return (
    <>
      <PageHeader title="Storage">
        <Segments label="Show" value={view} choose={setView} options={viewsOfPages['tsdb-status']} isTabs />
      </PageHeader>
      {view === 'series' ? <AllSeries scope={scope} /> : <DiskUsage />}
    </>
  )
}

const AllSeries = ({ scope }: { scope: Scope }) => <Cardinality scope={scope} limits={useLimits()} />

/** Breadcrumbs from all series down to the current scope. */
function Breadcrumbs({ scope: { job, metric, label } }: { scope: Scope }) {
  const steps = [
    { kind: 'job', name: job, to: { job, metric: '', label: '' } },
    { kind: 'metric', name: metric, to: { job, metric, label: '' } },
    { kind: 'label', name: label, to: { job, metric, label } },
  ].filter(({ name }) => name !== '')
  return (
    <div class={styles.path}>
      <ScopeLink to={{ job: '', metric: '', label: '' }}>All series</ScopeLink>
      {steps.map(({ kind, name, to }, i) => (
        <Fragment key={kind}>
          <Icon of={ChevronRight} />
          <span class="quiet">{kind}</span>{' '}
          {i === steps.length - 1 ? (
            <b>
              <Long text={name} most={nameLengthMax} />
            </b>
          ) : (
            <ScopeLink to={to}>{name}</ScopeLink>
          )}
        </Fragment>
      ))}
    </div>
  )
}

function Cardinality({ scope, limits }: Readonly<{ scope: Scope; limits?: LimitsResponse | undefined }>) {
  const { job, metric, label } = scope
  const coversAllSeries = isUnrestricted(scope)
  const [window, setWindow] = useParameter('window', '1h')

  // The server also counts the series by each value of `focusLabel`
  const query = { 'match[]': selectorOf(scope), focusLabel: label === '' ? 'job' : label, limit: '20' }
  const status = useApi<TsdbStatusData>('api/v1/status/tsdb', { parameters: query, everyMs: slowRefreshMs })
  const growthRequest = useApi<GrowthData>('api/promhive/cardinality/growth', {
    parameters: { ...query, limit: '10', window },
    everyMs: slowRefreshMs,
  })
  const counts = status.answer?.data
  const growth = growthRequest.answer?.data

  const listedMetrics = [...(growth?.seriesByMetricName ?? []), ...(counts?.seriesCountByMetricName ?? [])].map(
    ({ name }) => name,
  )
  // Which rules, dashboards and queries use the listed metrics is requested once both lists have arrived
  const areMetricsListed = counts !== undefined && growthRequest.state !== 'loading' && label === ''
  const metricUseRequest = useApi<MetricUseData>('api/promhive/cardinality/use', {
    liveParameters: { metric: [...new Set(listedMetrics)].sort() },
    everyMs: slowRefreshMs,
    isEnabled: areMetricsListed && !isTenant,
  })
  const metricUse = metricUseRequest.answer?.data
  if (counts === undefined) return null

  const { seriesCountByFocusLabelValue: countsByFocusLabel = [] } = counts
  const metricListProps = {
    what: 'Metric',
    scopeOf: (name: string): Scope => ({ job, metric: name, label: '' }),
    note: (name: string) => <UseMark use={metricUse?.metrics.find((entry) => entry.name === name)} />,
  }
  const jobListProps = { what: 'Job', scopeOf: (name: string): Scope => ({ job: name, metric, label: '' }) }
  const labelListProps = {
    what: 'Label',
    unit: 'Values',
    scopeOf: (name: string): Scope => ({ job, metric, label: name }),
  }

  const showsLabels = label === ''
  const showsJobs = showsLabels && job === ''
  const showsMetrics = showsLabels && metric === ''
  const isFixedByScope = (name: string): boolean =>
    (name === '__name__' && metric !== '') || (name === 'job' && job !== '')
  const varyingLabels = <T extends Readonly<{ name: string }>>(rows: readonly T[]): T[] =>
    rows.filter(({ name }) => !isFixedByScope(name))

  return (
    <>
      <Figures counts={counts} growth={growth} limits={limits} coversAllSeries={coversAllSeries} />
      {coversAllSeries && <SeriesLimits data={limits} />}
      {coversAllSeries && isTenant && <TenantLimits />}
      <div class={styles.heading}>
        <h2>What grew</h2>
        <Segments value={window} choose={setWindow} options={windows} label="Time in which series count as new" />
      </div>
      {growth !== undefined && <Cause growth={growth} scope={scope} />}
      {growth !== undefined && (
        <div class={classes('columns', styles.lists)}>
          {showsMetrics && (
            <CountList title="Metrics with the most new series" rows={growth.seriesByMetricName} {...metricListProps} />
          )}
          {showsJobs && (
            <CountList title="Jobs with the most new series" rows={growth.seriesByFocusLabelValue} {...jobListProps} />
          )}
          {showsLabels && metric !== '' && (
            <CountList
              title="Labels with the most values in new series"
              rows={varyingLabels(growth.newValuesByLabelName)}
              {...labelListProps}
            />
          )}
          {!showsLabels && (
            <CountList title="Values with the most new series" what={label} rows={growth.seriesByFocusLabelValue} />
          )}
        </div>
      )}
      <h2>Highest cardinality</h2>
      <div class={classes('columns', styles.lists)}>
        {showsMetrics && (
          <CountList title="Metrics with the most series" rows={counts.seriesCountByMetricName} {...metricListProps} />
        )}
        {showsJobs && <CountList title="Jobs with the most series" rows={countsByFocusLabel} {...jobListProps} />}
        {showsLabels && (
          <CountList
            title="Labels with the most values"
            rows={varyingLabels(counts.labelValueCountByLabelName)}
            {...labelListProps}
          />
        )}
        {!showsLabels && <CountList title="Values with the most series" what={label} rows={countsByFocusLabel} />}
        {coversAllSeries && (
          <CountList
            title="Label values with the most series"
            what="Label and value"
            rows={counts.seriesCountByLabelValuePair}
          />
        )}
        {coversAllSeries && (
          <CountList
            title="Labels that take the most memory"
            rows={counts.memoryInBytesByLabelName}
            {...labelListProps}
            unit="Size"
            format={bytesText}
          />
        )}
      </div>
      {metric !== '' && metricUse !== undefined && <MetricUses data={metricUse} job={job} />}
    </>
  )
}

type FiguresProps = Readonly<{
  counts: TsdbStatusData
  growth: GrowthData | undefined
  limits: LimitsResponse | undefined
  coversAllSeries: boolean
}>

function Figures({ counts, growth, limits, coversAllSeries }: FiguresProps) {
  // `totalSeries` counts the series in the scope, and `head.numSeries` all series in memory
  const { headStats: head, totalSeries = head.numSeries } = counts
  // The limits below are refreshed more often, so the count of the lists would contradict them
  const allSeries = limits === undefined || limits.isEstimate || isTenant ? head.numSeries : limits.series
  return (
    <KeyFigures>
      <KeyFigure
        name="Series in memory"
        value={countText(coversAllSeries ? allSeries : totalSeries)}
        suffix={coversAllSeries ? undefined : `of ${countText(head.numSeries)}`}
      >
        {coversAllSeries ? (
          'including ended series'
        ) : (
          <ShareBar shares={[['plain', totalSeries]]} total={head.numSeries} />
        )}
      </KeyFigure>
      <KeyFigure name="New series" value={growth === undefined ? '–' : countText(growth.addedSeries)}>
        {growth !== undefined && `since ${clockText(growth.sinceMs)}`}
      </KeyFigure>
      {coversAllSeries && !isTenant && <KeyFigure name="Label pairs" value={countText(head.numLabelPairs)} />}
      {coversAllSeries && head.maxTime > 0 && (
        <KeyFigure name="Samples in memory" value={roughly(head.maxTime - head.minTime)}>
          since {clockText(head.minTime)}
        </KeyFigure>
      )}
    </KeyFigures>
  )
}

/** Names the metric with the most new series, the job with most of those, and their label with the most values. */
function Cause({ growth, scope }: { growth: GrowthData; scope: Scope }) {
  const { cause, addedSeries, sinceMs, seriesByMetricName } = growth
  if (cause === null)
    return (
      <p class="hint">No series has been added. Those that a new server finds in its first scrapes do not count.</p>
    )

  const { job, metric, label, labelValues } = cause
  return (
    <p class="name">
      Since {clockText(sinceMs)}, there {addedSeries === 1 ? 'is' : 'are'} <b>{countText(addedSeries)}</b> new series.{' '}
      {scope.metric === '' && (
        <>
          Of these, {Math.round((100 * seriesByMetricName[0]!.added) / addedSeries)}% belong to{' '}
          <ScopeLink to={{ job, metric, label: '' }}>{metric}</ScopeLink>
          {job !== '' && scope.job === '' && <>, mostly in the job {job}</>}.{' '}
        </>
      )}
      {labelValues > 1 && scope.label === '' && (
        <>
          The label <ScopeLink to={{ job: scope.job, metric, label }}>{label}</ScopeLink> has {countText(labelValues)}{' '}
          values in these series.
        </>
      )}
    </p>
  )
}

// /tsdb-status, with two views. "Disk" shows the disk space and how long it will last. "Series" shows what has grown
// and what has the most series, either overall or within one job, metric or label.
import { ChevronRight } from 'lucide'
import { Fragment } from 'preact'
import type { GrowthData, MetricUseData } from '../../../../protocols/http/cardinality-responses.ts'
import type { LimitsResponse } from '../../../../protocols/http/limit-responses.ts'
import type { TsdbStatusData } from '../../../../protocols/http/prometheus-responses.ts'
import { useAddress, useParameter } from '../navigation/address.ts'
import { takesOrders, useFlags } from '../server/flags.ts'
import { useLaterIf } from '../navigation/later.ts'
import { useApi } from '../server/load.ts'
import { Segments } from '../design/choices.tsx'
import { classes } from '../design/classes.ts'
import { Icon } from '../design/icon.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { Long } from '../design/labels.tsx'
import { clockText, countText, roughly } from '../text.ts'
import { CountList, selectorOf } from './storage/cardinality-lists.tsx'
import { DiskUsage, TenantDiskUsage } from './storage/disk-usage.tsx'
import { UnusedMetrics } from './storage/unused-metrics.tsx'
import { MetricUses, UseMark } from './explore/metric-use.tsx'
import { ScopeLink, type Scope } from '../parts/scope-link.tsx'
import { SeriesLimits, TenantLimits, useLimits } from '../parts/limits.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { ShareBar } from '../parts/share-bar.tsx'
import { isTenant } from '../server/caller.ts'
import styles from './storage/cardinality.module.css'
import { bytesText } from '../parts/bytes-text.ts'

const views = [
  ['disk', 'Disk'],
  ['series', 'Series'],
] as const

/** The choices for how recently a series must have been created to count as new. */
const windows = [
  ['10m', '10 minutes'],
  ['1h', '1 hour'],
  ['2h', '2 hours'],
] as const

export default function TsdbPage() {
  const { parameters } = useAddress()
  const job = parameters.get('job') ?? ''
  const metric = parameters.get('metric') ?? ''
  const label = parameters.get('label') ?? ''
  // The scope restricts the page to some series. '' means no restriction
  const scope = { job, metric, label }
  const [view, setView] = useParameter('view', 'disk')
  if (job + metric + label !== '')
    return (
      <>
        <PageHeader title="Storage" />
        <Path scope={scope} />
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
        <Segments label="Show" value={view} choose={setView} options={views} isTabs />
      </PageHeader>
      {view === 'series' ? <AllSeries scope={scope} /> : <Disk />}
    </>
  )
}

function Disk() {
  // The form is loaded only if the admin API is enabled, and the user may use it
  const Deleting = useLaterIf(
    takesOrders(useFlags()),
    async () => (await import('./storage/delete-samples.tsx')).DeleteSamples,
  )
  return (
    <DiskUsage>
      <UnusedMetrics />
      {Deleting !== null && <Deleting />}
    </DiskUsage>
  )
}

const AllSeries = ({ scope }: { scope: Scope }) => <Cardinality scope={scope} limits={useLimits()} />

/** Breadcrumbs from all series down to the current scope. */
function Path({ scope: { job, metric, label } }: { scope: Scope }) {
  const steps: readonly (readonly [kind: string, name: string, scope: Scope])[] = [
    ['job', job, { job, metric: '', label: '' }],
    ['metric', metric, { job, metric, label: '' }],
    ['label', label, { job, metric, label }],
  ]
  return (
    <div class={styles.path}>
      <ScopeLink to={{ job: '', metric: '', label: '' }}>All series</ScopeLink>
      {steps
        .filter(([, name]) => name !== '')
        .map(([kind, name, to], i, shown) => (
          <Fragment key={kind}>
            <Icon of={ChevronRight} />
            <span class="quiet">{kind}</span>{' '}
            {i === shown.length - 1 ? (
              <b>
                <Long text={name} most={80} />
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
  // Whether the page covers all series
  const isTop = job + metric + label === ''
  const [window, setWindow] = useParameter('window', '1h')
  // The server also counts the series by each value of `focusLabel`
  const query = { 'match[]': selectorOf(scope), focusLabel: label === '' ? 'job' : label, limit: '20' }
  const status = useApi<TsdbStatusData>('api/v1/status/tsdb', { parameters: query })
  const grown = useApi<GrowthData>('api/promhive/cardinality/growth', { parameters: { ...query, limit: '10', window } })
  const counts = status.answer?.data
  const growth = grown.answer?.data
  const listed = [...(growth?.seriesByMetricName ?? []), ...(counts?.seriesCountByMetricName ?? [])].map(
    ({ name }) => name,
  )
  // Which rules, dashboards and queries use the listed metrics is requested once both lists have arrived
  const isKnown = counts !== undefined && grown.state !== 'loading' && label === ''
  const used = useApi<MetricUseData>('api/promhive/cardinality/use', {
    parameters: {
      metric: [...new Set(listed)],
    },
    isEnabled: isKnown && !isTenant,
  })
  const use = used.answer?.data
  if (counts === undefined) return null

  const { seriesCountByFocusLabelValue: focused = [] } = counts
  const metrics = {
    what: 'Metric',
    scopeOf: (name: string): Scope => ({ job, metric: name, label: '' }),
    note: (name: string) => <UseMark use={use?.metrics.find((one) => one.name === name)} />,
  }
  const jobs = { what: 'Job', scopeOf: (name: string): Scope => ({ job: name, metric, label: '' }) }
  const labels = { what: 'Label', unit: 'Values', scopeOf: (name: string): Scope => ({ job, metric, label: name }) }
  const showsJobs = job + label === ''
  const showsMetrics = metric + label === ''
  const showsLabels = label === ''
  /** Leaves out the labels that the scope fixes to one value. */
  const ownLabels = <T extends Readonly<{ name: string }>>(rows: readonly T[]): T[] =>
    rows.filter(({ name }) => (name !== '__name__' || metric === '') && (name !== 'job' || job === ''))
  return (
    <>
      <Figures counts={counts} growth={growth} limits={limits} isTop={isTop} />
      {isTop && <SeriesLimits data={limits} />}
      {isTop && isTenant && <TenantLimits />}
      <div class={styles.heading}>
        <h2>What grew</h2>
        <Segments value={window} choose={setWindow} options={windows} label="Time in which series count as new" />
      </div>
      {growth !== undefined && <Cause growth={growth} scope={scope} />}
      {growth !== undefined && (
        <div class={classes('columns', styles.lists)}>
          {showsMetrics && (
            <CountList title="Metrics with the most new series" rows={growth.seriesByMetricName} {...metrics} />
          )}
          {showsJobs && (
            <CountList title="Jobs with the most new series" rows={growth.seriesByFocusLabelValue} {...jobs} />
          )}
          {showsLabels && metric !== '' && (
            <CountList
              title="Labels with the most values in new series"
              rows={ownLabels(growth.newValuesByLabelName)}
              {...labels}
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
          <CountList title="Metrics with the most series" rows={counts.seriesCountByMetricName} {...metrics} />
        )}
        {showsJobs && <CountList title="Jobs with the most series" rows={focused} {...jobs} />}
        {showsLabels && (
          <CountList
            title="Labels with the most values"
            rows={ownLabels(counts.labelValueCountByLabelName)}
            {...labels}
          />
        )}
        {!showsLabels && <CountList title="Values with the most series" what={label} rows={focused} />}
        {isTop && (
          <CountList
            title="Label values with the most series"
            what="Label and value"
            rows={counts.seriesCountByLabelValuePair}
          />
        )}
        {isTop && (
          <CountList
            title="Labels that take the most memory"
            rows={counts.memoryInBytesByLabelName}
            {...labels}
            unit="Size"
            format={bytesText}
          />
        )}
      </div>
      {metric !== '' && use !== undefined && <MetricUses data={use} job={job} />}
    </>
  )
}

type FiguresProps = Readonly<{
  counts: TsdbStatusData
  growth: GrowthData | undefined
  limits: LimitsResponse | undefined
  isTop: boolean
}>

function Figures({ counts, growth, limits, isTop }: FiguresProps) {
  // `totalSeries` counts the series in the scope, and `head.numSeries` all series in memory
  const { headStats: head, totalSeries = head.numSeries } = counts
  // The limits below are refreshed, so a count from the time of loading would soon contradict them
  const allSeries = limits === undefined || limits.isEstimate || isTenant ? head.numSeries : limits.series
  return (
    <KeyFigures>
      <KeyFigure
        name="Series in memory"
        value={countText(isTop ? allSeries : totalSeries)}
        suffix={isTop ? undefined : `of ${countText(head.numSeries)}`}
      >
        {isTop ? 'including ended series' : <ShareBar shares={[['plain', totalSeries]]} total={head.numSeries} />}
      </KeyFigure>
      <KeyFigure name="New series" value={growth === undefined ? '–' : countText(growth.addedSeries)}>
        {growth !== undefined && `since ${clockText(growth.sinceMs)}`}
      </KeyFigure>
      {isTop && !isTenant && <KeyFigure name="Label pairs" value={countText(head.numLabelPairs)} />}
      {isTop && head.maxTime > 0 && (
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

// The view Disk of the page Storage, in the order of a user's questions: how long does the disk last, what takes its
// space, and what can go.
import type { UnusedMetricsData } from '../../../../../protocols/http/cardinality-responses.ts'
import type { NamedBytes, StorageContentsData, StorageData } from '../../../../../protocols/http/storage-responses.ts'
import { manualTopics } from '../../../../../protocols/http/manual-topics.ts'
import { classes } from '../../design/classes.ts'
import { Notice } from '../../design/notice.tsx'
import { useLaterIf } from '../../navigation/later.ts'
import { bytesText } from '../../parts/bytes-text.ts'
import { KeyFigure, KeyFigures } from '../../parts/key-figures.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { takesOrders, useFlags } from '../../server/flags.ts'
import { useApiState } from '../../server/load.ts'
import { BlockTimeline } from './block-timeline.tsx'
import { CountList } from './cardinality-lists.tsx'
import listStyles from './cardinality.module.css'
import { DenseCard } from './dense-card.tsx'
import styles from './disk-usage.module.css'
import { counted, minuteText, outlookOf, spanText } from './outlook.ts'
import { RetentionRules } from './retention-rules.tsx'
import { SpaceCard, usedBytesOf } from './space-card.tsx'
import { UnusedMetrics } from './unused-metrics.tsx'

const refreshMs = 15_000
/** For the reports for which the server reads series of every metric. */
export const slowRefreshMs = 60_000

export function DiskUsage() {
  const usage = useApiState<StorageData>('api/promhive/storage', { everyMs: refreshMs })
  const loadedContents = useContents()
  const unused = useApiState<UnusedMetricsData>('api/promhive/cardinality/unused', { everyMs: slowRefreshMs })
  // The form is loaded only if the admin API is enabled, and the user may use it
  const DeleteSamples = useLaterIf(
    takesOrders(useFlags()),
    async () => (await import('./delete-samples.tsx')).DeleteSamples,
  )
  const reloadAll = (): void => {
    for (const { again } of [usage, loadedContents, unused]) again()
  }

  const data = usage.answer?.data
  const contents = loadedContents.answer?.data
  return (
    <>
      <section>
        <h2>How long does it last?</h2>
        <LoadBoundary of={[usage]}>
          {data !== undefined && (
            <>
              <Summary data={data} />
              <h2>What takes the space?</h2>
              <div class={classes('columns', styles.cards)}>
                <SpaceCard data={data} />
                <BlockTimeline data={data} />
              </div>
            </>
          )}
        </LoadBoundary>
      </section>
      <section>
        <LoadBoundary of={[loadedContents]}>
          {contents !== undefined && <LargestMetricsAndJobs contents={contents} />}
        </LoadBoundary>
      </section>
      <section>
        <h2>What can go?</h2>
        {data !== undefined && <RetentionRules data={data} />}
        {data !== undefined && <DenseCard data={data} estimate={contents?.dense} />}
        <UnusedMetrics loaded={unused} />
        {DeleteSamples !== null && <DeleteSamples onChange={reloadAll} />}
      </section>
    </>
  )
}

/** A tenant sees only the size of its own series. */
export function TenantDiskUsage() {
  const loadedContents = useContents()
  const contents = loadedContents.answer?.data
  return (
    <section>
      {contents !== undefined && contents.metrics.length > 0 && <h2>What takes the space?</h2>}
      <LoadBoundary of={[loadedContents]}>
        {contents !== undefined && <LargestMetricsAndJobs contents={contents} />}
      </LoadBoundary>
    </section>
  )
}

/** Loads the estimate of what takes the space. */
const useContents = () => useApiState<StorageContentsData>('api/promhive/storage/contents', { everyMs: slowRefreshMs })

function Summary({ data }: { data: StorageData }) {
  const { nowMs, isInHive, hasBucket, disk, oldestMs, retention, forecast, rules } = data
  // Retention rules keep some series for their own time. The entry with a null `match` stands for all other series
  const hasRules = rules.some(({ match }) => match !== null)
  const { kind, title, detail } = outlookOf(data)

  // A limit of 0 is no limit
  const hasTimeLimit = retention.timeMs > 0
  const hasSizeLimit = retention.sizeBytes > 0
  // Without a time limit, the retention needs as much as its size limit allows
  const isLimitedOnlyBySize = hasSizeLimit && !hasTimeLimit
  const neededBytes = forecast?.neededBytes ?? (isLimitedOnlyBySize ? retention.sizeBytes : null)
  const limitTexts = [
    hasRules ? 'with its rules' : hasTimeLimit && `for ${spanText(retention.timeMs)}`,
    retention.availabilityMs !== undefined && `availability for ${spanText(retention.availabilityMs)}`,
    hasSizeLimit && `limited to ${bytesText(retention.sizeBytes)}`,
  ]

  return (
    <>
      <Notice kind={kind} manual={manualTopics.diskForecast}>
        <b>{title}</b> {detail}
      </Notice>
      {isInHive && (
        <p class="hint">
          These figures are for the disk of this node. See <a href="cluster">all nodes</a>.
          {hasSizeLimit && ' The fullest node with this size limit ends the history for all of them.'}
        </p>
      )}
      <KeyFigures>
        <KeyFigure name="Space in use" value={bytesText(usedBytesOf(data))}>
          {disk !== null && `${bytesText(disk.freeBytes)} free`}
        </KeyFigure>
        <KeyFigure
          name={hasBucket ? 'Oldest sample on disk' : 'Oldest sample'}
          value={oldestMs === null ? '–' : spanText(nowMs - oldestMs)}
          suffix={oldestMs === null ? undefined : 'ago'}
        >
          {oldestMs !== null && minuteText(oldestMs)}
        </KeyFigure>
        <KeyFigure name="Growth in a day" {...estimateProps(forecast?.bytesPerDay ?? null)}>
          {forecast === null ? 'too little data' : `${forecast.bytesPerSample.toFixed(2)} bytes a sample`}
        </KeyFigure>
        <KeyFigure name="Retention needs" {...estimateProps(neededBytes)}>
          {limitTexts.filter(Boolean).join(', ')}
        </KeyFigure>
      </KeyFigures>
    </>
  )
}

const estimateProps = (bytes: number | null) =>
  bytes === null ? { value: '–' } : { value: bytesText(bytes), suffix: 'estimated' }

/** The sizes are estimated from a sample of the series. `skippedBlocks` counts blocks that were left out. */
function LargestMetricsAndJobs({ contents: { metrics, jobs, skippedBlocks } }: { contents: StorageContentsData }) {
  if (metrics.length === 0 && skippedBlocks === 0) return null

  const listProps = (sizes: readonly NamedBytes[]) => ({
    rows: sizes.map(({ name, bytes }) => ({ name, value: bytes })),
    unit: 'Estimated size',
    shownFirst: 5,
    format: bytesText,
  })
  return (
    <>
      <div class={classes('columns', listStyles.lists)}>
        <CountList
          title="Metrics with the most bytes"
          what="Metric"
          scopeOf={(metric) => ({ job: '', metric, label: '' })}
          {...listProps(metrics)}
        />
        <CountList
          title="Jobs with the most bytes"
          what="Job"
          scopeOf={(job) => ({ job, metric: '', label: '' })}
          {...listProps(jobs)}
        />
      </div>
      <p class="hint small">
        Samples in the head count with the size that they will have in a block. Deleted samples in blocks count until
        their space is freed.
        {skippedBlocks > 0 && ` ${counted(skippedBlocks, 'block')} had just been replaced, or could not be read.`}
      </p>
    </>
  )
}

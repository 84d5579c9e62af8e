// The view Disk of the page Storage, in the order of a user's questions: how long does the disk last, what takes its
// space, and what can go.
import type { ComponentChildren } from 'preact'
import type { NamedBytes, StorageContentsData, StorageData } from '../../../../../protocols/http/storage-responses.ts'
import { manualTopics } from '../../../../../protocols/http/manual-topics.ts'
import { classes } from '../../design/classes.ts'
import { Notice } from '../../design/notice.tsx'
import { bytesText } from '../../parts/bytes-text.ts'
import { KeyFigure, KeyFigures } from '../../parts/key-figures.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { useApiState } from '../../server/load.ts'
import { BlockTimeline } from './block-timeline.tsx'
import { CountList } from './cardinality-lists.tsx'
import listStyles from './cardinality.module.css'
import { DenseCard } from './dense-card.tsx'
import styles from './disk-usage.module.css'
import { counted, minuteText, outlookOf, spanText } from './outlook.ts'
import { RetentionRules } from './retention-rules.tsx'
import { SpaceCard, usedBytesOf } from './space-card.tsx'

const refreshMs = 15_000

/** The children are further ways to free space. */
export function DiskUsage({ children }: { children: ComponentChildren }) {
  const usage = useApiState<StorageData>('api/promhive/storage', { everyMs: refreshMs })
  const loadedContents = useContents()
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
        {children}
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
      {contents !== undefined && contents.sampledSeries > 0 && <h2>What takes the space?</h2>}
      <LoadBoundary of={[loadedContents]}>
        {contents !== undefined && <LargestMetricsAndJobs contents={contents} />}
      </LoadBoundary>
    </section>
  )
}

/** Loads the estimate of what takes the space. It is not polled, because the server reads blocks to compute it. */
const useContents = () => useApiState<StorageContentsData>('api/promhive/storage/contents')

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
function LargestMetricsAndJobs({
  contents: { metrics, jobs, sampledSeries, skippedBlocks },
}: {
  contents: StorageContentsData
}) {
  if (sampledSeries === 0 && skippedBlocks === 0) return null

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
      {skippedBlocks > 0 && (
        <p class="hint small">{counted(skippedBlocks, 'block')} had just been replaced, or could not be read.</p>
      )}
    </>
  )
}

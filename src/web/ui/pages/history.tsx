// /history: each server's blocks in the bucket, with time ranges and resolutions, waiting uploads, and problems.
//
// A group is the blocks with the same external labels and resolution. Its `gaps` are the time ranges without a block,
// and `isOwn` marks the groups of this server or hive.
import { Archive } from 'lucide'
import type { HistoryGroup, HistoryOverview } from '../../../../protocols/http/history-responses.ts'
import { largest, smallest } from '../../../core/base/extremes.ts'
import { hasHistory, isHive, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { List } from '../design/list.tsx'
import { Labels } from '../design/labels.tsx'
import { Empty } from '../design/empty.tsx'
import { Problem } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { agoText, clockText, countText, durationText, timeText } from '../text.ts'
import styles from './storage/bucket-history.module.css'
import { bytesText } from '../parts/bytes-text.ts'

const listedGapsMax = 5
const drawnGapsMax = 200
const problemsMax = 100

export default function HistoryPage() {
  const flags = useFlags()
  const { answer } = useApi<HistoryOverview>('api/promhive/history', { everyMs: 15_000, isEnabled: hasHistory(flags) })
  if (answer === null)
    return (
      <>
        <PageHeader title="History" />
        {flags !== null && !hasHistory(flags) && (
          <Empty icon={Archive} title="This server has no bucket.">
            With <code>--objstore.config-file</code> it keeps years of samples in object storage.
          </Empty>
        )}
      </>
    )

  // `listedMs` is when the bucket was last listed; null before the first time. `waiting` are the blocks to upload
  const { bucket, listedMs, uploadedUntilMs, groups, waiting, partialBlocks, problems } = answer.data
  const [oldest] = waiting
  const serverOrHive = isHive(flags) ? 'this hive' : 'this server'
  const sumOverGroups = (valueOf: (group: HistoryGroup) => number): number =>
    groups.reduce((total, group) => total + valueOf(group), 0)
  return (
    <>
      <PageHeader
        title="History"
        about={`${bucket}, ${listedMs === null ? 'not listed yet' : `listed ${agoText(listedMs)}`}`}
      />
      <KeyFigures>
        <KeyFigure name="Uploaded up to" value={uploadedUntilMs === null ? '–' : agoText(uploadedUntilMs)}>
          {uploadedUntilMs === null ? (
            <State of="waiting">nothing of {serverOrHive} is uploaded yet</State>
          ) : (
            timeText(uploadedUntilMs)
          )}
        </KeyFigure>
        <KeyFigure name="Blocks to upload" value={countText(waiting.length)}>
          {oldest !== undefined && <State of="waiting">the oldest from {clockText(oldest.startMs)}</State>}
        </KeyFigure>
        <KeyFigure
          name="Blocks in the bucket"
          value={listedMs === null ? '–' : countText(sumOverGroups(({ blocks }) => blocks))}
        >
          {partialBlocks > 0 && `and ${countText(partialBlocks)} incomplete, which queries skip`}
        </KeyFigure>
        <KeyFigure name="Size" value={listedMs === null ? '–' : bytesText(sumOverGroups(({ bytes }) => bytes))} />
      </KeyFigures>
      {problems.length > 0 && (
        <section>
          <h2>Problems</h2>
          {problems.slice(0, problemsMax).map((text) => (
            <Problem key={text} text={text} />
          ))}
          {problems.length > problemsMax && <p class="hint">And {countText(problems.length - problemsMax)} more.</p>}
        </section>
      )}
      {groups.length > 0 && <Groups groups={groups} serverOrHive={serverOrHive} />}
      {listedMs !== null && groups.length === 0 && <Empty icon={Archive} title="The bucket has no blocks." />}
    </>
  )
}

function Groups({ groups, serverOrHive }: { groups: readonly HistoryGroup[]; serverOrHive: string }) {
  // All bars share one time axis
  const firstMs = smallest(groups.map(({ startMs }) => startMs))
  const lengthMs = largest(groups.map(({ endMs }) => endMs)) - firstMs
  const position = ({ startMs, endMs }: HistoryGroup['gaps'][number]) => ({
    left: `${(100 * (startMs - firstMs)) / lengthMs}%`,
    width: `${(100 * (endMs - startMs)) / lengthMs}%`,
  })
  return (
    <section>
      <h2>Blocks by server and resolution</h2>
      <List class={styles.groups}>
        {groups.map(({ labels, isOwn, resolutionMs, startMs, endMs, gaps, blocks, bytes }) => (
          <li key={`${JSON.stringify(labels)} ${resolutionMs}`}>
            <div>
              {isOwn && <b>{serverOrHive}</b>} <Labels labels={labels} />
              <div class="quiet small">
                {resolutionMs === 0 ? 'raw samples' : `downsampled to ${durationText(resolutionMs)}`}
              </div>
            </div>
            <div class={styles.range}>
              <div class={styles.coverage} aria-hidden="true">
                <i style={position({ startMs, endMs })} />
                {gaps.slice(0, drawnGapsMax).map((gap) => (
                  <i key={gap.startMs} data-gap style={position(gap)} />
                ))}
              </div>
              <div class="quiet">
                {timeText(startMs)} to {timeText(endMs)}
              </div>
              {gaps.slice(0, listedGapsMax).map((gap) => (
                <div key={gap.startMs}>
                  <State of="warning">
                    Gap of {durationText(gap.endMs - gap.startMs)} from {timeText(gap.startMs)}
                  </State>
                </div>
              ))}
              {gaps.length > listedGapsMax && `and ${countText(gaps.length - listedGapsMax)} more`}
            </div>
            <div class="number">
              {bytesText(bytes)}
              <div class="quiet small">
                {countText(blocks)} {blocks === 1 ? 'block' : 'blocks'}
              </div>
            </div>
          </li>
        ))}
      </List>
    </section>
  )
}

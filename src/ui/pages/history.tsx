// /history: each server's blocks in the bucket, with time ranges and resolutions, waiting uploads, and problems.
import type { HistoryGroup, HistoryOverview } from '../../../protocols/http/history-responses.ts'
import { hasHistory, isHive, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { Table } from '../design/table.tsx'
import { Labels } from '../design/labels.tsx'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { agoText, bytesText, countText, durationText, timeText } from '../text.ts'

const gapsMax = 5
const problemsMax = 100

export default function HistoryPage() {
  const flags = useFlags()
  const { answer } = useApi<HistoryOverview>(hasHistory(flags) ? 'api/promhive/history' : '', {}, 15_000)
  if (answer === null)
    return (
      <>
        <h1>History</h1>
        {flags !== null && !hasHistory(flags) && (
          <p class="empty">This server has no bucket. With --objstore.config-file it keeps years of samples in one.</p>
        )}
      </>
    )
  const { bucket, listedMs, uploadedUntilMs, groups, waiting, partialBlocks, problems } = answer.data
  const oldest = waiting[0]
  const own = isHive(flags) ? 'this hive' : 'this server'
  return (
    <>
      <div class="bar">
        <h1>History</h1>
        <span class="quiet">
          {bucket}, {listedMs === null ? 'not listed yet' : `listed ${agoText(listedMs)}`}
        </span>
      </div>
      <p>
        <State of={uploadedUntilMs === null || oldest !== undefined ? 'waiting' : 'good'}>
          {uploadedUntilMs === null
            ? `Nothing of ${own} is in the bucket yet.`
            : `The samples of ${own} are in the bucket up to ${timeText(uploadedUntilMs)}.`}
        </State>{' '}
        {oldest === undefined
          ? 'No block waits to be uploaded.'
          : `${waiting.length === 1 ? 'One block waits' : `${waiting.length} blocks wait`} to be uploaded, the oldest from ${timeText(oldest.startMs)}.`}{' '}
        {partialBlocks > 0 &&
          `${partialBlocks === 1 ? 'One block is' : `${countText(partialBlocks)} blocks are`} half uploaded, and not read until whole.`}
      </p>
      {problems.length > 0 && (
        <>
          <h2>What is wrong</h2>
          {problems.slice(0, problemsMax).map((text) => (
            <Problem key={text} text={text} />
          ))}
          {problems.length > problemsMax && <p class="hint">And {countText(problems.length - problemsMax)} more.</p>}
        </>
      )}
      {groups.length > 0 && <Groups groups={groups} own={own} />}
      {listedMs !== null && groups.length === 0 && <p class="empty">The bucket has no blocks.</p>}
    </>
  )
}

function Groups({ groups, own }: { groups: readonly HistoryGroup[]; own: string }) {
  return (
    <Table columns={['Server', 'Resolution', 'From', 'To', 'Missing in between', '#Blocks', '#Size']}>
      {groups.map(({ labels, isOwn, resolutionMs, startMs, endMs, gaps, blocks, bytes }) => (
        <tr key={`${JSON.stringify(labels)} ${resolutionMs}`}>
          <td>
            {isOwn && (
              <div>
                <b>{own}</b>
              </div>
            )}
            <Labels labels={labels} />
          </td>
          <td>{resolutionMs === 0 ? 'as scraped' : durationText(resolutionMs)}</td>
          <td>{timeText(startMs)}</td>
          <td>{timeText(endMs)}</td>
          <td>
            {gaps.slice(0, gapsMax).map((gap) => (
              <div key={gap.startMs}>
                {durationText(gap.endMs - gap.startMs)} from {timeText(gap.startMs)}
              </div>
            ))}
            {gaps.length === 0 ? '–' : gaps.length > gapsMax && `and ${countText(gaps.length - gapsMax)} more`}
          </td>
          <td class="number">{countText(blocks)}</td>
          <td class="number">{bytesText(bytes)}</td>
        </tr>
      ))}
    </Table>
  )
}

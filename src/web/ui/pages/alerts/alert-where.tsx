// Other active alerts with the same name: the labels that they share show whether a disk, its machine or the whole zone
// is affected.
import type { AlertData, TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { useApi } from '../../server/load.ts'
import { countSharedLabels } from './alert-rows.ts'
import { countText, type LabelSet } from '../../text.ts'
import { Labels } from '../../design/labels.tsx'
import { Notice } from '../../design/notice.tsx'

/** @param siblings all active alerts of this name, including this one. */
export function Where({ labels, siblings }: { labels: LabelSet; siblings: readonly AlertData[] }) {
  if (siblings.length < 2) return null

  const siblingLabels = siblings.map((sibling) => sibling.labels)
  // This alert's labels, grouped by the number of siblings that have the same value
  const labelsByCount = Map.groupBy(countSharedLabels(labels, siblingLabels), ({ count }) => count)
  const whoHasText = (count: number): string => {
    if (count === siblings.length) return 'All have'
    return count === 1 ? 'Only this one has' : `${countText(count)} have`
  }
  // An empty `by` turns the list's grouping off
  const listLink = `alerts?${new URLSearchParams({ search: labels['alertname'] ?? '', by: '' }).toString()}`
  return (
    <p class="hint small">
      <a href={listLink}>{countText(siblings.length)} alerts of this name</a> are active.{' '}
      {Array.from(labelsByCount, ([count, sharedLabels]) => (
        <span key={count}>
          {whoHasText(count)}{' '}
          <Labels labels={Object.fromEntries(sharedLabels.map(({ name, value }) => [name, value]))} />{' '}
        </span>
      ))}
    </p>
  )
}

/** For alerts about `up`: the error of the target's last scrape. */
export function ScrapeError({ labels }: { labels: LabelSet }) {
  const { instance = '', job = '' } = labels
  const downTargets = useApi<TargetsOverview>('api/v1/targets/overview', {
    parameters: { health: 'down', search: `${job} ${instance}` },
    everyMs: 10_000,
  }).answer?.data
  const agreesWithAlert = (targetLabels: LabelSet): boolean =>
    Object.entries(targetLabels).every(([name, value]) => labels[name] === undefined || labels[name] === value)
  const target = downTargets?.pools
    .flatMap(({ targets }) => targets)
    .find((candidate) => agreesWithAlert(candidate.labels))
  if (target === undefined) return null

  const errorWithoutUrl = target.lastError.replace(/^Get "[^"]*": /, '')
  return (
    <Notice>
      The scrape of{' '}
      <a href={`targets?${new URLSearchParams({ search: target.scrapeUrl }).toString()}`}>{target.scrapeUrl}</a> fails:{' '}
      {errorWithoutUrl}
    </Notice>
  )
}

// Other active alerts with the same name: the labels that they share show whether a disk, its machine or the whole zone
// is affected.
import type { AlertData, TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { useApi } from '../../server/load.ts'
import { alikeOf } from './alert-rows.ts'
import { countText, type LabelSet } from '../../text.ts'
import { Labels } from '../../design/labels.tsx'
import { Notice } from '../../design/notice.tsx'

/** @param siblings all active alerts of this name, including this one. */
export function Where({ labels, siblings }: { labels: LabelSet; siblings: readonly AlertData[] }) {
  if (siblings.length < 2) return null
  // This alert's labels, grouped by the number of siblings that have the same value
  const groups = Map.groupBy(
    alikeOf(
      labels,
      siblings.map((one) => one.labels),
    ),
    ({ count }) => count,
  )
  return (
    <p class="hint small">
      <a href={`alerts?${new URLSearchParams({ search: labels['alertname'] ?? '', by: '' }).toString()}`}>
        {countText(siblings.length)} alerts of this name
      </a>{' '}
      are active.{' '}
      {Array.from(groups, ([count, some]) => (
        <span key={count}>
          {count === siblings.length ? 'All have' : count === 1 ? 'Only this one has' : `${countText(count)} have`}{' '}
          <Labels labels={Object.fromEntries(some.map(({ name, value }) => [name, value]))} />{' '}
        </span>
      ))}
    </p>
  )
}

/** For alerts about `up`: the error of the target's last scrape. */
export function ScrapeError({ labels }: { labels: LabelSet }) {
  const { instance = '', job = '' } = labels
  const found = useApi<TargetsOverview>('api/v1/targets/overview', {
    parameters: { health: 'down', search: `${job} ${instance}` },
    everyMs: 10_000,
  }).answer?.data
  const target = found?.pools
    .flatMap(({ targets }) => targets)
    .find((one) =>
      Object.entries(one.labels).every(([name, value]) => labels[name] === undefined || labels[name] === value),
    )
  if (target === undefined) return null
  return (
    <Notice>
      The scrape of{' '}
      <a href={`targets?${new URLSearchParams({ search: target.scrapeUrl }).toString()}`}>{target.scrapeUrl}</a> fails:{' '}
      {target.lastError.replace(/^Get "[^"]*": /, '')}
    </Notice>
  )
}

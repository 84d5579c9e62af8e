// Other active alerts with the same name: the labels that they share show whether a disk, its machine or the whole zone is affected.
import type { AlertData, TargetsOverview } from '../../../../protocols/http/prometheus-responses.ts'
import { useApi } from '../../server/load.ts'
import { alikeOf } from './alert-rows.ts'
import { countText, type LabelSet } from '../../text.ts'

export function Where({ labels, siblings }: { labels: LabelSet; siblings: readonly AlertData[] }) {
  if (siblings.length < 2) return null
  const groups = Map.groupBy(
    alikeOf(
      labels,
      siblings.map((one) => one.labels),
    ),
    ({ count }) => count,
  )
  return (
    <section>
      <h2>Where</h2>
      <p>
        <a href={`alerts?${new URLSearchParams({ search: labels['alertname'] ?? '', by: '' }).toString()}`}>
          {countText(siblings.length)} alerts of this name
        </a>{' '}
        are active.{' '}
        {Array.from(groups, ([count, some]) => (
          <span key={count}>
            {count === siblings.length ? 'All of them have' : count === 1 ? 'Only this one has' : `${countText(count)} have`}{' '}
            {some.map(({ name, value }, i) => (
              <span key={name} class="label">
                {name}=<b>{value.slice(0, 80)}</b>
                {i < some.length - 1 ? ', ' : '. '}
              </span>
            ))}
          </span>
        ))}
      </p>
    </section>
  )
}

/** For alerts about `up`: the error of the target's last scrape. */
export function ScrapeError({ labels }: { labels: LabelSet }) {
  const { instance = '', job = '' } = labels
  const found = useApi<TargetsOverview>('api/v1/targets/overview', { health: 'down', search: `${job} ${instance}` }, 10_000).answer?.data
  const target = found?.pools
    .flatMap(({ targets }) => targets)
    .find((one) => Object.entries(one.labels).every(([name, value]) => labels[name] === undefined || labels[name] === value))
  if (target === undefined) return null
  return (
    <p class="problem">
      The scrape of <a href={`targets?${new URLSearchParams({ search: target.scrapeUrl }).toString()}`}>{target.scrapeUrl}</a> fails:{' '}
      {target.lastError.replace(/^Get "[^"]*": /, '')}
    </p>
  )
}

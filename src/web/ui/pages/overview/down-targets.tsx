// The targets whose scrapes fail, with their errors. While all are up, the summary says so and this shows nothing.
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { formOf } from '../../server/api.ts'
import type { LoadedApi } from '../../server/load.ts'
import { countText } from '../../text.ts'
import { withoutUrl } from '../targets/target-status.ts'
import styles from './overview.module.css'
import { OverviewSection } from './section.tsx'

const linesMax = 4

export function DownTargets({ loaded }: { loaded: LoadedApi<TargetsOverview> }) {
  const shown = (loaded.answer?.data.pools ?? [])
    .flatMap(({ name, targets }) => targets.map((target) => ({ pool: name, ...target })))
    .filter(({ health }) => health === 'down')
    .slice(0, linesMax)
  if (shown.length === 0) return <WithoutRows title="Targets" loaded={loaded} />

  const hiddenCount = loaded.answer!.data.counts.down - shown.length
  const links = (
    <>
      {hiddenCount > 0 && <a href="targets?health=down">{countText(hiddenCount)} more down</a>}
      <a href="targets">All targets</a>
    </>
  )
  return (
    <OverviewSection title="Targets" aside={links} of={[loaded]}>
      <List class={styles.targets}>
        {shown.map(({ pool, labels, scrapeUrl, lastError }, i) => (
          <li key={i} data-state="bad">
            <State of="bad" isBadge children="down" />
            <a href={`targets?${formOf({ pool, health: 'down' }).toString()}`}>{labels['instance'] ?? scrapeUrl}</a>
            <span class="quiet">{labels['job'] ?? pool}</span>
            <span class={styles.error}>
              <Long text={withoutUrl(lastError)} most={150} />
            </span>
          </li>
        ))}
      </List>
    </OverviewSection>
  )
}

// The list of sites and other checks, with the causes of their failures. A server without any shows nothing.
import { useState } from 'preact/hooks'
import type { TargetRename } from '../../../../../protocols/http/targets/changed-targets.ts'
import { formOf } from '../../server/api.ts'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import type { SampledRange } from '../../graphs/sampled-range.ts'
import { Sparkline } from '../../graphs/sparkline.tsx'
import { capitalized } from '../../text.ts'
import type { MachineSample } from './machine-rows.ts'
import { teamLink, useTeam } from '../../parts/team-choice.tsx'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { useApiState } from '../../server/load.ts'
import { anyOf } from './combined-query.ts'
import styles from './overview-sites.module.css'
import { useWithoutLeftovers } from './changed-targets.ts'
import { allInstancesOf, pointsOf, withCurrentNames } from './renamed-series.ts'
import { OverviewSection } from './section.tsx'
import { nounFor, selectorOf, siteLevels, sitesOf, sitesQuery, type Site } from './site-rows.ts'
import { secondsText, ShowMore, sparklinesMax, Trend, useTrends } from './trends.tsx'

const initialRowCount = 12
const rowsPerClick = 500

export function useSites(isWanted = true) {
  const loaded = useApiState<Readonly<{ result: readonly MachineSample[] }>>('api/v1/query', {
    parameters: { query: sitesQuery },
    everyMs: 10_000,
    isEnabled: isWanted,
  })
  const remaining = useWithoutLeftovers(loaded, sitesOf, ({ state }) => state === 'no data')
  return { ...remaining, noun: nounFor(remaining.all) }
}

const dashboardLink = (instance: string): string =>
  `dashboard?${formOf({ uid: 'promhive-sites', 'var-instance': instance }).toString()}`

/** @param range adds sparklines of the response times. */
export function Sites({
  loaded,
  all,
  renames,
  noun,
  range,
}: ReturnType<typeof useSites> & Readonly<{ range?: SampledRange }>) {
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  const team = useTeam()
  const aside = (
    <>
      <a href={teamLink('availability', team)}>Availability</a> Response time
    </>
  )
  const title = capitalized(`${noun}s`)
  if (all.length === 0) return <WithoutRows title={title} loaded={loaded} />
  return (
    <OverviewSection title={title} aside={range && aside} of={[loaded]}>
      <SiteList sites={all.slice(0, rowsMax)} renames={renames} range={range} />
      <ShowMore count={Math.min(rowsPerClick, all.length - rowsMax)} show={() => setRowsMax(rowsMax + rowsPerClick)} />
    </OverviewSection>
  )
}

type ListProps = Readonly<{ sites: readonly Site[]; renames: readonly TargetRename[]; range: SampledRange | undefined }>

function SiteList({ sites, renames, range }: ListProps) {
  const targets = sites.slice(0, sparklinesMax).map(({ labels }) => labels)
  const instances = allInstancesOf(targets, renames)
  const trends = useTrends({ seconds: `probe_duration_seconds{${anyOf('instance', instances)}}` }, range)
  const bySite = Map.groupBy(withCurrentNames(trends('seconds'), renames), ({ metric }) => selectorOf(metric))
  return (
    <List class={styles.sites}>
      {sites.map(({ selector, name, distinction, state, cause, seconds, lastReport, postponement }) => (
        <li key={selector}>
          <State of={siteLevels[state]} isBadge children={state} />
          <span class={styles.site}>
            <a class="name" href={dashboardLink(name)} title={selector}>
              {name}
            </a>
            {distinction !== '' && <span class="name quiet">{distinction}</span>}
            {postponement !== '' && <span class="quiet">{postponement}</span>}
            {cause !== '' && <span class={styles.cause}>{cause}</span>}
          </span>
          <Trend value={seconds === null ? lastReport : secondsText(seconds)}>
            {range && bySite.has(selector) && (
              <Sparkline
                points={pointsOf(bySite.get(selector))!}
                range={range}
                level={siteLevels[state]}
                text={secondsText}
              />
            )}
          </Trend>
        </li>
      ))}
    </List>
  )
}

// The list of web sites that the blackbox exporter probes. A server without probes shows nothing.
import { useMemo, useState } from 'preact/hooks'
import { formOf } from '../../server/api.ts'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import type { SampledRange } from '../../graphs/sampled-range.ts'
import { Sparkline } from '../../graphs/sparkline.tsx'
import { queryLink, seriesText, type LabelSet } from '../../text.ts'
import type { MachineSample } from './machine-rows.ts'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { useApiState } from '../../server/load.ts'
import { anyOf, tag } from './combined-query.ts'
import styles from './overview-sites.module.css'
import { OverviewSection } from './section.tsx'
import { secondsText, ShowMore, sparklinesMax, Trend, useTrends } from './trends.tsx'

/** The second part finds sites that are no longer probed, for example because the exporter is down. */
const query =
  '{__name__=~"probe_success|probe_http_status_code|probe_duration_seconds"} or on (job, instance) count_over_time(probe_success[1h])'
/** The colour of each state of a site. Sites are sorted in this order. */
const levels = { down: 'bad', 'no data': 'off', up: 'good' } as const
const initialRowCount = 12
const rowsPerClick = 500

export type Site = Readonly<{
  labels: LabelSet
  selector: string
  name: string
  state: keyof typeof levels
  detail: string
  link: string
}>

/** Identifies a site by its labels, without the metric name and the label (`tag`) that `useTrends` adds. */
const selectorOf = ({ __name__: _name, [tag]: _expression, ...labels }: LabelSet): string => seriesText(labels)

function siteOf([selector, samples]: readonly [string, readonly MachineSample[]]): Site {
  const valueOf = (name: string) => samples.find(({ metric }) => metric['__name__'] === name)?.value[1]
  const success = valueOf('probe_success')
  const status = valueOf('probe_http_status_code')
  const seconds = valueOf('probe_duration_seconds')

  const name = samples[0]!.metric['instance'] ?? selector
  // The dashboard has only HTTP probes
  const link =
    status === undefined
      ? queryLink(`probe_success${selector}`)
      : `dashboard?${formOf({ uid: 'promhive-sites', 'var-instance': name }).toString()}`
  const site = { labels: samples[0]!.metric, selector, name, link }

  if (success === undefined) return { ...site, state: 'no data', detail: '' }
  if (success === '0') return { ...site, state: 'down', detail: Number(status) > 0 ? `HTTP ${status}` : '' }
  return { ...site, state: 'up', detail: seconds === undefined ? '' : secondsText(Number(seconds)) }
}

export function useSites(isWanted = true) {
  const loaded = useApiState<Readonly<{ result: readonly MachineSample[] }>>('api/v1/query', {
    parameters: { query },
    everyMs: 10_000,
    isEnabled: isWanted,
  })
  const all = useMemo(() => {
    const probes = Map.groupBy(loaded.answer?.data.result ?? [], ({ metric }) => selectorOf(metric))
    const rank = ({ state }: Site): number => Object.keys(levels).indexOf(state)
    return Array.from(probes, siteOf).sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name))
  }, [loaded.answer])
  return { loaded, all }
}

/** @param range adds sparklines of the response times. */
export function Sites({ loaded, all, range }: ReturnType<typeof useSites> & Readonly<{ range?: SampledRange }>) {
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  if (all.length === 0) return <WithoutRows title="Sites" loaded={loaded} />
  return (
    <OverviewSection title="Sites" aside={range && 'Response time'} of={[loaded]}>
      <SiteList sites={all.slice(0, rowsMax)} range={range} />
      <ShowMore count={Math.min(rowsPerClick, all.length - rowsMax)} show={() => setRowsMax(rowsMax + rowsPerClick)} />
    </OverviewSection>
  )
}

function SiteList({ sites, range }: { sites: readonly Site[]; range: SampledRange | undefined }) {
  const instances = sites.slice(0, sparklinesMax).map(({ labels }) => labels['instance'] ?? '')
  const trends = useTrends({ seconds: `probe_duration_seconds{${anyOf('instance', instances)}}` }, range)
  const bySite = new Map(trends('seconds').map(({ metric, values = [] }) => [selectorOf(metric), values]))
  return (
    <List class={styles.sites}>
      {sites.map(({ selector, name, state, detail, link }) => (
        <li key={selector}>
          <State of={levels[state]} isBadge children={state} />
          <a class="name" href={link} title={selector}>
            {name}
          </a>
          <Trend value={detail}>
            {range && bySite.has(selector) && (
              <Sparkline points={bySite.get(selector)!} range={range} level={levels[state]} text={secondsText} />
            )}
          </Trend>
        </li>
      ))}
    </List>
  )
}

// Sites, from the probes of the blackbox exporter. A server without probes shows nothing.
import { useMemo, useState } from 'preact/hooks'
import { formOf } from '../../server/api.ts'
import { Button } from '../../design/button.tsx'
import { State } from '../../design/state.tsx'
import { Section } from '../../parts/load-boundary.tsx'
import { countText, durationText, queryLink, seriesText, type LabelSet } from '../../text.ts'
import type { MachineSample } from './machine-rows.ts'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { useApiState } from '../../server/load.ts'

/** The second part finds sites that are no longer probed, for example because the exporter is down. */
const query =
  '{__name__=~"probe_success|probe_http_status_code|probe_duration_seconds"} or on (job, instance) count_over_time(probe_success[1h])'
/** The worst first. */
const levels = { down: 'bad', 'no data': 'off', up: 'good' } as const
const [firstRows, moreRows] = [12, 500]

export type Site = Readonly<{ labels: LabelSet; selector: string; name: string; state: keyof typeof levels; detail: string; link: string }>

function siteOf([selector, samples]: readonly [string, readonly MachineSample[]]): Site {
  const [success, status, seconds] = ['success', 'http_status_code', 'duration_seconds'].map(
    (suffix) => samples.find(({ metric }) => metric['__name__'] === `probe_${suffix}`)?.value[1],
  )
  const name = samples[0]!.metric['instance'] ?? selector
  // The dashboard has only HTTP probes
  const link =
    status === undefined
      ? queryLink(`probe_success${selector}`)
      : `dashboard?${formOf({ uid: 'promhive-sites', 'var-instance': name }).toString()}`
  const site = { labels: samples[0]!.metric, selector, name, link }
  if (success === undefined) return { ...site, state: 'no data', detail: '' }
  if (success === '0') return { ...site, state: 'down', detail: Number(status) > 0 ? `HTTP ${status}` : '' }
  return { ...site, state: 'up', detail: seconds === undefined ? '' : durationText(Number(seconds) * 1000) }
}

export function useSites(isWanted = true) {
  const loaded = useApiState<Readonly<{ result: readonly MachineSample[] }>>(isWanted ? 'api/v1/query' : '', { query }, 15_000)
  const all = useMemo(() => {
    const probes = Map.groupBy(loaded.answer?.data.result ?? [], ({ metric: { __name__: _, ...labels } }) => seriesText(labels))
    const rank = ({ state }: Site): number => Object.keys(levels).indexOf(state)
    return Array.from(probes, siteOf).sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name))
  }, [loaded.answer])
  return { loaded, all }
}

export function Sites({ loaded, all }: ReturnType<typeof useSites>) {
  const [rowsMax, setRowsMax] = useState(firstRows)
  if (all.length === 0) return <WithoutRows title="Sites" loaded={loaded} />
  return (
    <Section title="Sites" of={[loaded]}>
      <ul class="cards sites">
        {all.slice(0, rowsMax).map(({ selector, name, state, detail, link }) => (
          <li key={selector} class={state === 'down' ? 'firing' : ''}>
            <State of={levels[state]}>{state}</State>
            <a class="name" href={link} title={selector}>
              {name}
            </a>
            <span class="quiet push">{detail}</span>
          </li>
        ))}
      </ul>
      {all.length > rowsMax && (
        <p>
          <Button onClick={() => setRowsMax(rowsMax + moreRows)}>Show {countText(Math.min(moreRows, all.length - rowsMax))} more</Button>
        </p>
      )}
    </Section>
  )
}

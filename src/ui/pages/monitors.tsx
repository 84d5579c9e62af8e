// /monitors: the state of prometheus-operator's resources. Rejected ones come first, with the reason.
import type { MonitorsStatus } from '../../../protocols/http/monitor-responses.ts'
import { useChoices, useParameter } from '../navigation/address.ts'
import { useApi } from '../server/load.ts'
import { Chips, Filter } from '../design/choices.tsx'
import { matches, countText } from '../text.ts'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'

type Resource = MonitorsStatus['resources'][number]
const states = {
  rejected: { name: 'Rejected', shape: 'bad' },
  waiting: { name: 'Waiting', shape: 'waiting' },
  idle: { name: 'No targets', shape: 'waiting' },
  used: { name: 'Used', shape: 'good' },
  unselected: { name: 'Not selected', shape: 'off' },
} as const

/** A used resource without any targets has a state of its own here. */
const shownState = ({ state, scrapePools, targets }: Resource): keyof typeof states =>
  state === 'used' && scrapePools.length > 0 && targets === 0 ? 'idle' : state

const shownMax = 500

export default function MonitorsPage() {
  const [search, setSearch] = useParameter('search')
  const [chosen, choose] = useChoices('state')
  const { answer } = useApi<MonitorsStatus>('api/promhive/monitors', {}, 10_000)
  const { problems, resources } = answer?.data ?? { problems: [], resources: [] }
  const shown = resources.filter(
    (resource) =>
      (chosen.length === 0 || chosen.includes(shownState(resource))) &&
      matches(search, `${resource.kind} ${resource.namespace}/${resource.name} ${resource.reason}`),
  )
  return (
    <>
      <div class="bar">
        <h1>Monitors</h1>
        <Filter value={search} set={setSearch} what="resources" />
        <Chips
          chips={Object.entries(states).map(([value, { name }]) => ({
            value,
            name,
            count: resources.filter((resource) => shownState(resource) === value).length,
          }))}
          chosen={chosen}
          choose={choose}
          waits={answer === null}
        />
      </div>
      {problems.map(({ kind, namespace, message }) => (
        <Problem
          key={`${kind} ${namespace}`}
          text={`Cannot read ${kind} resources${namespace === '' ? '' : ` in ${namespace}`}: ${message}`}
        />
      ))}
      {answer !== null && shown.length === 0 && (
        <p class="empty">
          {resources.length > 0
            ? 'No resource matches the filter.'
            : 'No ServiceMonitor, PodMonitor, Probe, ScrapeConfig or PrometheusRule was found.'}
        </p>
      )}
      {shown.length > 0 && (
        <ul class="alerts resources">
          {shown.slice(0, shownMax).map((resource) => (
            <Row key={`${resource.kind} ${resource.namespace}/${resource.name}`} of={resource} />
          ))}
        </ul>
      )}
      {shown.length > shownMax && <p class="hint">{countText(shown.length - shownMax)} more: filter to see them.</p>}
    </>
  )
}

function Row({ of }: { of: Resource }) {
  const { kind, namespace, name, reason, scrapePools, targets, ruleGroups } = of
  const state = shownState(of)
  return (
    <li class={state}>
      <State of={states[state].shape}>{states[state].name}</State>
      <div class="name">
        <b>{name}</b>
        <div class="small quiet">
          {kind} in {namespace}
        </div>
      </div>
      <div class="name">
        {reason}
        {targets > 0 && `${countText(targets)} ${targets === 1 ? 'target' : 'targets'}`}
        {scrapePools.map((pool) => (
          <div key={pool}>
            <a href={`targets?${new URLSearchParams({ pool }).toString()}`}>{pool}</a>
          </div>
        ))}
        {ruleGroups > 0 && (
          <a href={`rules?${new URLSearchParams({ search: `prometheusRule/${namespace}/${name}` }).toString()}`}>
            {ruleGroups} {ruleGroups === 1 ? 'rule group' : 'rule groups'}
          </a>
        )}
      </div>
    </li>
  )
}

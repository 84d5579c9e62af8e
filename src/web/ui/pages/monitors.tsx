// /monitors: the state of prometheus-operator's resources. Rejected ones come first, with the reason.
import { ScanEye, SearchX } from 'lucide'
import type { MonitorsStatus } from '../../../../protocols/http/monitor-responses.ts'
import { useChoices, useParameter } from '../navigation/address.ts'
import { ApiFailure, callApi } from '../server/api.ts'
import { useLoad } from '../server/load.ts'
import { Chips, Filter } from '../design/choices.tsx'
import { matches, countText } from '../text.ts'
import { Problem } from '../design/notice.tsx'
import { Empty } from '../design/empty.tsx'
import { List } from '../design/list.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { useFirst } from '../parts/fold-card.tsx'
import styles from './targets/monitors.module.css'

type Resource = MonitorsStatus['resources'][number]

const rowsShownAtFirst = 200
const rowsAddedPerClick = 500

/** The text of each state's badge, and its `shape`, which chooses icon and colour. */
const states = {
  rejected: { name: 'Rejected', shape: 'bad' },
  waiting: { name: 'Waiting', shape: 'waiting' },
  idle: { name: 'No targets', shape: 'waiting' },
  used: { name: 'Used', shape: 'good' },
  unselected: { name: 'Not selected', shape: 'off' },
} as const

/** The server's state, except that a used resource whose scrape pools have no targets is `idle`. */
const shownState = ({ state, scrapePools, targets }: Resource): keyof typeof states =>
  state === 'used' && scrapePools.length > 0 && targets === 0 ? 'idle' : state

/** `disabled` if the server reads no resources. */
async function loadMonitors(signal: AbortSignal): Promise<MonitorsStatus | 'disabled'> {
  try {
    return (await callApi<MonitorsStatus>('api/promhive/monitors', {}, signal)).data
  } catch (thrown) {
    if (thrown instanceof ApiFailure && thrown.kind === 'not_found') return 'disabled'
    throw thrown
  }
}

export default function MonitorsPage() {
  const [search, setSearch] = useParameter('search')
  const [chosenStates, toggleState] = useChoices('state')
  const { answer } = useLoad('monitors', loadMonitors, { everyMs: 10_000 })
  const { problems, resources } = answer === null || answer === 'disabled' ? { problems: [], resources: [] } : answer
  const matching = resources.filter(
    (resource) =>
      (chosenStates.length === 0 || chosenStates.includes(shownState(resource))) &&
      matches(search, `${resource.kind} ${resource.namespace}/${resource.name} ${resource.reason}`),
  )
  const [listed, moreButton] = useFirst(matching, rowsShownAtFirst, rowsAddedPerClick)

  if (answer === 'disabled')
    return (
      <>
        <PageHeader title="Monitors" />
        <Empty icon={ScanEye} title="This server reads no resources of prometheus-operator.">
          Start it with <code>--kubernetes.monitors</code> to use ServiceMonitors, PodMonitors and PrometheusRules.
        </Empty>
      </>
    )
  return (
    <>
      <PageHeader title="Monitors" about="The resources of prometheus-operator in this Kubernetes cluster." />
      <div class="bar">
        <Filter value={search} set={setSearch} what="resources" />
        <Chips
          chips={Object.entries(states).map(([value, { name }]) => ({
            value,
            name,
            count: resources.filter((resource) => shownState(resource) === value).length,
          }))}
          chosen={chosenStates}
          choose={toggleState}
          waits={answer === null}
        />
      </div>
      {problems.map(({ kind, namespace, message }) => (
        <Problem
          key={`${kind} ${namespace}`}
          text={`Cannot read ${kind} resources${namespace === '' ? '' : ` in ${namespace}`}: ${message}`}
        />
      ))}
      {answer !== null && resources.length === 0 && (
        <Empty icon={ScanEye} title="There are no monitors.">
          No ServiceMonitor, PodMonitor, Probe, ScrapeConfig or PrometheusRule was found.
        </Empty>
      )}
      {resources.length > 0 && matching.length === 0 && (
        <Empty icon={SearchX} title="No resource matches the filter." />
      )}
      <List class={styles.resources}>
        {listed.map((resource) => (
          <Row key={`${resource.kind} ${resource.namespace}/${resource.name}`} resource={resource} />
        ))}
      </List>
      {moreButton !== null && <p>{moreButton}</p>}
    </>
  )
}

function Row({ resource }: { resource: Resource }) {
  const { kind, namespace, name, reason, scrapePools, targets, ruleGroups } = resource
  const badge = states[shownState(resource)]
  return (
    <li data-state={badge.shape}>
      <span>
        <State of={badge.shape} isBadge>
          {badge.name}
        </State>
      </span>
      <div class="name">
        <b>{name}</b>
        <div class="small quiet">
          {kind} in {namespace}
        </div>
      </div>
      <div class={styles.result}>
        {reason !== '' && <div>{reason}</div>}
        {targets > 0 && (
          <div>
            {countText(targets)} {targets === 1 ? 'target' : 'targets'}
          </div>
        )}
        {scrapePools.map((pool) => (
          <a key={pool} href={`targets?${new URLSearchParams({ pool }).toString()}`}>
            {pool}
          </a>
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

// The table of machines on the overview. A server without node exporters shows nothing.
import { useCallback, useState } from 'preact/hooks'
import type { TargetRename } from '../../../../../protocols/http/targets/changed-targets.ts'
import { machineDashboardUid } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { printFilter } from '../../dashboard/variables/filters.ts'
import { Chips, Choice, Filter, stateChips } from '../../design/choices.tsx'
import { Labels } from '../../design/labels.tsx'
import { State } from '../../design/state.tsx'
import type { Point } from '../../graphs/columns.ts'
import type { SampledRange } from '../../graphs/sampled-range.ts'
import { Sparkline } from '../../graphs/sparkline.tsx'
import { useChoices, useParameter } from '../../navigation/address.ts'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { formOf } from '../../server/api.ts'
import { isReliable, useApiState } from '../../server/load.ts'
import { alertLink, countText, matches } from '../../text.ts'
import type { Row } from '../alerts/alert-rows.ts'
import { anyOf } from './combined-query.ts'
import {
  alertLevel,
  byName,
  hostOf,
  keyOf,
  machinesOf,
  machinesQuery,
  resources,
  usageExpressions,
} from './machine-rows.ts'
import type { Machine, MachineSample, Usage } from './machine-rows.ts'
import styles from './overview-machines.module.css'
import { useWithoutLeftovers } from './changed-targets.ts'
import { allInstancesOf, pointsOf, withCurrentNames } from './renamed-series.ts'
import { NoRows, OverviewSection } from './section.tsx'
import { ShowMore, sparklinesMax, Trend, TrendTable, useTrends } from './trends.tsx'

const initialRowCount = 10
const rowsPerClick = 500
const alertsMax = 2
const titles = { cpu: 'CPU', memory: 'Memory', disk: 'Fullest disk' } as const
const stateNames = { down: 'Down', missing: 'No data', up: 'Up' }
const percentText = (ratio: number): string => `${Math.round(Math.max(0, ratio) * 100)}%`

export function useMachines(firing: readonly Row[]) {
  const loaded = useApiState<Readonly<{ result: readonly MachineSample[] }>>('api/v1/query', {
    parameters: { query: machinesQuery },
    everyMs: 15_000,
  })
  const rowsOf = useCallback((samples: readonly MachineSample[]) => machinesOf(samples, firing), [firing])
  return useWithoutLeftovers(loaded, rowsOf, ({ state }) => state === 'missing')
}

export function Machines({
  loaded,
  all,
  renames,
  range,
}: ReturnType<typeof useMachines> & Readonly<{ range: SampledRange }>) {
  const [search, setSearch] = useParameter('search')
  const [states, chooseState] = useChoices('state')
  const [order, setOrder] = useParameter('sort')
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  if (all.length === 0) return <WithoutRows title="Machines" loaded={loaded} />

  const searched = all.filter((machine) => matches(search, searchableText(machine)))
  const filtered = sorted(searched, order).filter(({ state }) => states.length === 0 || states.includes(state))
  const searchedStates = searched.map(({ state }) => state)
  const chips = stateChips(stateNames, searchedStates).filter(
    ({ value, count }) => count !== 0 || states.includes(value),
  )
  const upText = `${countText(all.filter(({ state }) => state === 'up').length)} of ${countText(all.length)} up`
  const isFilteredOrSorted = search !== '' || order !== '' || states.length > 0

  return (
    <OverviewSection title="Machines" aside={isReliable(loaded) && upText} of={[loaded]}>
      {(all.length > initialRowCount || isFilteredOrSorted) && (
        <div class={styles.filters} data-undimmed>
          <Filter value={search} set={setSearch} what="machines" />
          <Chips chips={chips} chosen={states} choose={chooseState} />
          <Choice
            aria-label="Sort by"
            value={order}
            choose={setOrder}
            options={[['', 'Worst first'], ['name', 'Name'], ...Object.entries(titles)]}
          />
        </div>
      )}
      {filtered.length > 0 ? (
        <MachineTable machines={filtered.slice(0, rowsMax)} renames={renames} range={range} />
      ) : (
        <NoRows>No machine matches the filter.</NoRows>
      )}
      <ShowMore
        count={Math.min(rowsPerClick, filtered.length - rowsMax)}
        show={() => setRowsMax(rowsMax + rowsPerClick)}
      />
    </OverviewSection>
  )
}

const searchableText = ({ hostname, labels, alerts }: Machine): string =>
  [
    hostname,
    ...Object.entries(labels).map((pair) => pair.join('=')),
    ...alerts.map(({ alert }) => alert.labels['alertname']),
  ].join(' ')

function sorted(machines: readonly Machine[], order: string): readonly Machine[] {
  const resource = resources.find((name) => name === order)
  if (resource === undefined) return order === 'name' ? machines.toSorted(byName) : machines

  // Machines without a value come last
  const ratioOf = ({ usage }: Machine): number => usage[resource]?.ratio ?? -1
  return machines.toSorted((a, b) => ratioOf(b) - ratioOf(a))
}

type TableProps = Readonly<{ machines: readonly Machine[]; renames: readonly TargetRename[]; range: SampledRange }>

function MachineTable({ machines, renames, range }: TableProps) {
  const targets = machines.slice(0, sparklinesMax).map(({ labels }) => labels)
  const instances = allInstancesOf(targets, renames)
  // One range query for all sparklines. `trends(resource)` gives the series of one resource
  const trends = useTrends(usageExpressions(anyOf('instance', instances)), range)
  const columns = resources.map((resource) => ({
    resource,
    seriesByMachine: Map.groupBy(withCurrentNames(trends(resource), renames), ({ metric }) => keyOf(metric)),
  }))
  return (
    <TrendTable columns={['Machine', ...Object.values(titles)]}>
      {machines.map((machine) => (
        <tr key={machine.key}>
          <MachineName machine={machine} />
          {machine.state === 'up' ? (
            columns.map(({ resource, seriesByMachine }) => (
              <UsageCell
                key={resource}
                usage={machine.usage[resource]}
                // A machine has several series if its name or its fullest disk has changed within the range
                points={pointsOf(seriesByMachine.get(machine.key))}
                range={range}
              />
            ))
          ) : (
            <td colSpan={resources.length}>
              <NotUpBadge machine={machine} />
            </td>
          )}
        </tr>
      ))}
    </TrendTable>
  )
}

const NotUpBadge = ({ machine: { state, instance } }: { machine: Machine }) =>
  state === 'down' ? (
    <a href={`targets?${formOf({ search: instance }).toString()}`} title="Show the error">
      <State of="bad" isBadge children="down" />
    </a>
  ) : (
    <State of="off" isBadge children="no data" />
  )

/**
 * `distinction` has the labels that tell this machine from others with the same `instance`. The link passes them to the
 * dashboard as filters. An alert's `fate` is `active`, or the reason why it is suppressed.
 */
function MachineName({ machine: { instance, hostname, distinction, alerts } }: { machine: Machine }) {
  const filters = Object.entries(distinction).map(([label, value]) => printFilter({ label, operator: '=', value }))
  return (
    <th scope="row" class={styles.machine}>
      <a
        href={`dashboard?${formOf({ uid: machineDashboardUid, 'var-instance': instance, 'var-filters': filters }).toString()}`}
      >
        {instance || 'unnamed'}
      </a>{' '}
      {!instance.startsWith(hostname) && <small>{hostname}</small>}{' '}
      {filters.length > 0 && <Labels labels={distinction} />}
      {alerts.length > 0 && (
        <ul aria-label="Alerts">
          {alerts.slice(0, alertsMax).map((row, i) => (
            <li key={i}>
              <a href={alertLink(row.alert.labels)}>
                <State of={alertLevel(row)}>
                  {row.alert.labels['alertname']}
                  {jobSuffix(row, instance)}
                  {row.fate !== 'active' && ` (${row.fate})`}
                </State>
              </a>
            </li>
          ))}
          {alerts.length > alertsMax && (
            <li>
              <a href={`alerts?${formOf({ search: hostOf(instance) }).toString()}`}>
                {countText(alerts.length - alertsMax)} more
              </a>
            </li>
          )}
        </ul>
      )}
    </th>
  )
}

/** Names the job of an alert from another port, so that `TargetDown` is not read as the state of the machine. */
function jobSuffix({ alert: { labels } }: Row, machineInstance: string): string {
  const { instance, job } = labels
  if (instance === undefined || instance === machineInstance) return ''
  return ` in ${job ?? instance}`
}

type CellProps = Readonly<{ usage: Usage | undefined; points: readonly Point[] | undefined; range: SampledRange }>

const UsageCell = ({ usage, points, range }: CellProps) => (
  <td>
    <Trend
      value={usage === undefined ? '–' : percentText(usage.ratio)}
      level={usage?.level}
      note={usage?.mountpoint === '/' ? '' : usage?.mountpoint}
    >
      {points && <Sparkline points={points} range={range} high={1} level={usage?.level} text={percentText} />}
    </Trend>
  </td>
)

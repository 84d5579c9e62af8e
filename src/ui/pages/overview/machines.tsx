// The table of machines on the overview. A server without node exporters shows nothing.
import { useMemo, useState } from 'preact/hooks'
import { useChoices, useParameter } from '../../navigation/address.ts'
import { formOf } from '../../server/api.ts'
import { printFilter } from '../../dashboard/variables/filters.ts'
import { useApiState } from '../../server/load.ts'
import { Button } from '../../design/button.tsx'
import { Chips, Choice, Filter, stateChips } from '../../design/choices.tsx'
import { Labels } from '../../design/labels.tsx'
import { matches, alertLink, countText } from '../../text.ts'
import { State } from '../../design/state.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import type { Row } from '../alerts/alert-rows.ts'
import {
  alertLevel,
  byName,
  hostOf,
  machinesOf,
  machinesQuery,
  resources,
  type Machine,
  type MachineSample,
  type Resource,
} from './machine-rows.ts'
import { WithoutRows } from '../../parts/without-rows.tsx'

const [firstRows, moreRows] = [10, 500]
const alertsMax = 2
const titles = { cpu: 'CPU', memory: 'Memory', disk: 'Fullest disk' } as const
const stateNames = { down: 'Down', missing: 'No data', up: 'Up' }

export function Machines({ firing }: { firing: readonly Row[] }) {
  const loaded = useApiState<Readonly<{ result: readonly MachineSample[] }>>('api/v1/query', { query: machinesQuery }, 15_000)
  const { answer } = loaded
  const all = useMemo(() => machinesOf(answer?.data.result ?? [], firing), [answer, firing])
  const [search, setSearch] = useParameter('search')
  const [states, chooseState] = useChoices('state')
  const [order, setOrder] = useParameter('sort')
  const [rowsMax, setRowsMax] = useState(firstRows)
  if (all.length === 0) return <WithoutRows title="Machines" loaded={loaded} />
  const found = all.filter((machine) => matches(search, wordsOf(machine)))
  const chosen = sorted(found, order).filter(({ state }) => states.length === 0 || states.includes(state))
  const foundStates = found.map(({ state }) => state)
  const chips = stateChips(stateNames, foundStates).filter(({ value, count }) => count !== 0 || states.includes(value))
  return (
    <section class="machines" aria-label="Machines">
      <div class="bar">
        <h2>Machines</h2>
        {(all.length > firstRows || search !== '' || order !== '' || states.length > 0) && (
          <>
            <Chips chips={chips} chosen={states} choose={chooseState} />
            <Filter value={search} set={setSearch} what="machines" />
            <label class="push">
              Sort by{' '}
              <Choice value={order} choose={setOrder} options={[['', 'Worst first'], ['name', 'Name'], ...Object.entries(titles)]} />
            </label>
          </>
        )}
      </div>
      <LoadBoundary of={[loaded]} />
      {chosen.length > 0 && <MachineTable machines={chosen.slice(0, rowsMax)} />}
      {chosen.length === 0 && <p class="hint">No machine matches the filter.</p>}
      {chosen.length > rowsMax && (
        <p>
          <Button onClick={() => setRowsMax(rowsMax + moreRows)}>Show {countText(Math.min(moreRows, chosen.length - rowsMax))} more</Button>
        </p>
      )}
    </section>
  )
}

const wordsOf = ({ hostname, labels, alerts }: Machine): string =>
  [hostname, ...Object.entries(labels).map((pair) => pair.join('=')), ...alerts.map(({ alert }) => alert.labels['alertname'])].join(' ')

function sorted(machines: readonly Machine[], order: string): readonly Machine[] {
  const resource = resources.find((one) => one === order)
  if (resource !== undefined) return machines.toSorted((a, b) => (b.usage[resource]?.ratio ?? -1) - (a.usage[resource]?.ratio ?? -1))
  return order === 'name' ? machines.toSorted(byName) : machines
}

function MachineTable({ machines }: { machines: readonly Machine[] }) {
  return (
    <table>
      <thead>
        <tr>
          {['Machine', 'State', ...Object.values(titles), 'Alerts'].map((title) => (
            <th key={title}>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {machines.map((machine) => (
          <MachineRow key={machine.key} machine={machine} />
        ))}
      </tbody>
    </table>
  )
}

function MachineRow({ machine }: { machine: Machine }) {
  const { instance, hostname, distinction, state, alerts } = machine
  const filters = Object.entries(distinction).map(([label, value]) => printFilter({ label, operator: '=', value }))
  const search = formOf({ search: instance }).toString()
  return (
    <tr>
      <th scope="row">
        <a href={`dashboard?${formOf({ uid: 'promhive-machine', 'var-instance': instance, 'var-filters': filters }).toString()}`}>
          {instance || 'unnamed'}
        </a>{' '}
        {!instance.startsWith(hostname) && <span class="quiet">{hostname}</span>} {filters.length > 0 && <Labels labels={distinction} />}
      </th>
      <td>
        {state === 'up' && <State of="good">up</State>}
        {state === 'missing' && <State of="off">no data</State>}
        {state === 'down' && (
          <a href={`targets?${search}`} title="Show the error">
            <State of="bad">down</State>
          </a>
        )}
      </td>
      {resources.map((resource) => (
        <UsageCell key={resource} machine={machine} resource={resource} />
      ))}
      <td>
        {alerts.slice(0, alertsMax).map((row, i) => (
          <a key={i} href={alertLink(row.alert.labels)}>
            <State of={alertLevel(row)}>
              {row.alert.labels['alertname']}
              {sourceOf(row, instance)}
              {row.fate !== 'active' && ` (${row.fate})`}
            </State>
          </a>
        ))}
        {alerts.length > alertsMax && (
          <a href={`alerts?${formOf({ search: hostOf(instance) }).toString()}`}>{countText(alerts.length - alertsMax)} more</a>
        )}
      </td>
    </tr>
  )
}

/** Names the job of an alert from another port, so that `TargetDown` is not read as the state of the machine. */
const sourceOf = ({ alert: { labels } }: Row, instance: string): string =>
  (labels['instance'] ?? instance) === instance ? '' : ` in ${labels['job'] ?? labels['instance']!}`

function UsageCell({ machine, resource }: { machine: Machine; resource: Resource }) {
  const usage = machine.usage[resource]
  if (usage === undefined) return <td class="usage">{machine.state === 'up' && '–'}</td>
  const percent = `${Math.round(usage.ratio * 100)}%`
  return (
    <td class={`usage ${usage.level}`} title={usage.mountpoint}>
      {usage.level === 'good' ? percent : <State of={usage.level}>{percent}</State>} <span class="quiet">{usage.mountpoint}</span>
      <span class="track">
        <i style={{ width: percent }} />
      </span>
    </td>
  )
}

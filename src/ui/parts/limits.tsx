// Shows the memory budget of this node, and the limits of its series with what they have refused.
import type { LimitsResponse, LimitUse, TenantLimitsResponse } from '../../../protocols/http/limit-responses.ts'
import { useApi } from '../server/load.ts'
import { agoText, bytesText, countText, durationText, quoted } from '../text.ts'
import { Table } from '../design/table.tsx'
import { Long } from '../design/labels.tsx'
import { State } from '../design/state.tsx'
import { ScopeLink } from './scope-link.tsx'

const useLimits = (): LimitsResponse | undefined => useApi<LimitsResponse>('api/promhive/limits', {}, 5_000).answer?.data

const Share = ({ what, used, of }: { what: string; used: number; of: number }) => (
  <>
    <progress value={Math.min(used, of)} max={of} aria-label={what} /> {Math.round((100 * used) / Math.max(1, of))} %
  </>
)

export function MemoryBudget() {
  const { memory, queries } = useLimits() ?? {}
  if (memory === undefined || queries === undefined) return null
  if (memory === null) return <p class="hint">This server has no memory limit, so it bounds neither its series nor its queries by one.</p>
  const parts: readonly (readonly [name: string, bytes: number, usedBytes?: number])[] = [
    ['Series in the head', memory.headBytes, memory.headUsedBytes],
    ['Queries', memory.queryBytes, queries.reservedBytes],
    ['Scrapes and writes', memory.scrapeBytes],
    ['Caches', memory.cacheBytes],
    ['The program', memory.runtimeBytes],
  ]
  return (
    <>
      <h2>Memory budget: {bytesText(memory.limitBytes)}</h2>
      <Table columns={['Part', '#Share', '#In use', 'Full']}>
        {parts.map(([name, bytes, usedBytes]) => (
          <tr key={name}>
            <td>{name}</td>
            <td class="number">{bytesText(bytes)}</td>
            <td class="number">{usedBytes !== undefined && bytesText(usedBytes)}</td>
            <td>{usedBytes !== undefined && <Share what={name} used={usedBytes} of={bytes} />}</td>
          </tr>
        ))}
      </Table>
      <p class="hint">
        With what they borrow from the head, queries may use {bytesText(queries.limitBytes)} now. Waiting for memory:{' '}
        {countText(queries.waiting)}. Refused since the start: {countText(queries.refusals)}.{' '}
        <a href="tsdb-status">Series and their limits</a>
      </p>
    </>
  )
}

const nameOf = ({ by, value }: Pick<LimitUse, 'by' | 'value'>): string =>
  by === '__memory__' ? 'All series, by memory' : by === '__total__' ? 'All series' : `${by}=${quoted(value)}`

/** Limits that are less full are counted, but not listed. */
const limitsShown = 10

export function SeriesLimits() {
  const { limits = [], refusals = [] } = useLimits() ?? {}
  if (limits.length + refusals.length === 0) return null
  return (
    <section>
      <h2>Series limits</h2>
      {refusals.slice(0, limitsShown).map(({ by, value, samples, lastMs, message, metric }) => (
        <p key={`${by} ${value}`}>
          <State of="bad">{countText(samples)} samples refused</State>, most recently {agoText(lastMs)}: <Long text={message} />.{' '}
          {metric !== '' && <ScopeLink to={{ job: by === 'job' ? value : '', metric, label: '' }}>Show {metric}</ScopeLink>}
        </p>
      ))}
      <Table columns={['Limit of', '#Series', '#Limit', 'Full']}>
        {limits.slice(0, limitsShown).map((one) => (
          <tr key={nameOf(one)}>
            <td>
              <Long text={nameOf(one)} most={80} /> {!one.enforced && <State of="off">only counted</State>}
            </td>
            <td class="number">{countText(Math.round(one.used))}</td>
            <td class="number">{countText(Math.round(one.limit))}</td>
            <td>
              <Share what={nameOf(one)} used={one.used} of={one.limit} />
            </td>
          </tr>
        ))}
      </Table>
      <p class="hint">
        {limits.length > limitsShown && `These are the ${limitsShown} fullest. `}A limit refuses only new series. Lowering it removes none.
      </p>
    </section>
  )
}

export function TenantLimits() {
  const tenants = useApi<TenantLimitsResponse>('api/promhive/limits').answer?.data.tenants ?? []
  const limitText = (limit: number, format: (limit: number) => string = countText): string => (limit === 0 ? 'no limit' : format(limit))
  return (
    <section>
      <h2>Limits of rules and queries</h2>
      <Table columns={['Tenant', '#Rules', '#Limit of rules', '#Shortest interval', '#Concurrent queries']}>
        {tenants.map(({ tenant, rules, rulesMax, ruleIntervalMsMin, queriesMax }) => (
          <tr key={tenant}>
            <td>{tenant}</td>
            <td class="number">{countText(rules)}</td>
            <td class="number">{limitText(rulesMax)}</td>
            <td class="number">{limitText(ruleIntervalMsMin, durationText)}</td>
            <td class="number">{limitText(queriesMax)}</td>
          </tr>
        ))}
      </Table>
    </section>
  )
}

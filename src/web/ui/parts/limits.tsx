// Shows the memory budget of this node, and the limits of its series with what they have refused.
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import type { LimitsResponse, LimitUse, TenantLimitsResponse } from '../../../../protocols/http/limit-responses.ts'
import { scrollIfLinked } from '../navigation/links.ts'
import { useApi } from '../server/load.ts'
import { agoText, countText, durationText, quoted } from '../text.ts'
import { Table } from '../design/table.tsx'
import { Long } from '../design/labels.tsx'
import { State } from '../design/state.tsx'
import { Notice } from '../design/notice.tsx'
import styles from './limits.module.css'
import { ScopeLink } from './scope-link.tsx'
import { Usage } from './share-bar.tsx'
import { bytesText } from './bytes-text.ts'

export const useLimits = (): LimitsResponse | undefined =>
  useApi<LimitsResponse>('api/promhive/limits', { everyMs: 5_000 }).answer?.data

export function MemoryBudget() {
  const { memory, queries } = useLimits() ?? {}
  if (memory === undefined || queries === undefined) return null
  if (memory === null)
    return (
      <section>
        <h2>Memory budget</h2>
        <p class="box hint">This server has no memory limit, so memory bounds neither its series nor its queries.</p>
      </section>
    )

  const parts: readonly (readonly [name: string, bytes: number, usedBytes?: number])[] = [
    ['Series in the head', memory.headBytes, memory.headUsedBytes],
    ['Queries', memory.queryBytes, queries.reservedBytes],
    ['Scrapes and writes', memory.scrapeBytes],
    ['Caches', memory.cacheBytes],
    ['Runtime', memory.runtimeBytes],
  ]
  return (
    <section>
      <h2>Memory budget: {bytesText(memory.limitBytes)}</h2>
      <Table columns={['Part', '#Budget', '#In use', 'Usage']}>
        {parts.map(([name, bytes, usedBytes]) => (
          <tr key={name}>
            <td>{name}</td>
            <td class="number">{bytesText(bytes)}</td>
            <td class="number">{usedBytes === undefined ? '–' : bytesText(usedBytes)}</td>
            <td class={styles.usage}>{usedBytes !== undefined && <Usage used={usedBytes} limit={bytes} />}</td>
          </tr>
        ))}
      </Table>
      <p class="hint small">
        Queries may use {bytesText(queries.limitBytes)} now, including what the head does not need. Waiting for memory:{' '}
        {countText(queries.waiting)}. Refused since the start: {countText(queries.refusals)}.{' '}
        <a href="tsdb-status?view=series#series-limits">Series limits</a>
      </p>
    </section>
  )
}

/** A limit applies to the series whose label `by` has this value. Two special values of `by` stand for all series. */
function nameOf({ by, value }: Pick<LimitUse, 'by' | 'value'>): string {
  if (by === '__memory__') return 'All series, by memory'
  if (by === '__total__') return 'All series'
  return `${by}=${quoted(value)}`
}

/** Limits that are less full are counted, but not listed. */
const limitsShown = 10

export function SeriesLimits({ data }: { data: LimitsResponse | undefined }) {
  const { limits = [], refusals = [], isEstimate = false } = data ?? {}
  if (limits.length === 0 && refusals.length === 0) return null

  return (
    <section>
      <h2 id="series-limits" ref={scrollIfLinked}>
        Series limits
      </h2>
      {refusals.slice(0, limitsShown).map(({ by, value, samples, lastMs, message, metric }) => (
        <Notice key={`${by} ${value}`} manual={manualTopics.seriesRefused}>
          <b>{countText(samples)} samples refused</b>, most recently {agoText(lastMs)}: <Long text={message} />.{' '}
          {metric !== '' && (
            <ScopeLink to={{ job: by === 'job' ? value : '', metric, label: '' }}>Show {metric}</ScopeLink>
          )}
        </Notice>
      ))}
      <Table columns={['Limit of', '#Series', '#Limit', 'Usage']}>
        {limits.slice(0, limitsShown).map((limitUse) => (
          <tr key={nameOf(limitUse)}>
            <td class="name">
              <Long text={nameOf(limitUse)} most={80} />{' '}
              {!limitUse.enforced && (
                <State of="off" isBadge>
                  not enforced
                </State>
              )}
            </td>
            <td class="number">
              {isEstimate && 'about '}
              {countText(Math.round(limitUse.used))}
            </td>
            <td class="number">{countText(Math.round(limitUse.limit))}</td>
            <td class={styles.usage}>
              <Usage used={limitUse.used} limit={limitUse.limit} />
            </td>
          </tr>
        ))}
      </Table>
      <p class="hint small">
        {limits.length > limitsShown && `These are the ${limitsShown} fullest. `}A limit refuses only new series.
        Lowering it removes none. Series that have ended do not count.
        {isEstimate && ' This node has only some shards, and estimates the others.'}
      </p>
    </section>
  )
}

export function TenantLimits() {
  const tenants = useApi<TenantLimitsResponse>('api/promhive/limits', { everyMs: 5_000 }).answer?.data.tenants ?? []
  const limitText = (limit: number, format: (limit: number) => string = countText): string =>
    limit === 0 ? 'no limit' : format(limit)
  return (
    <section>
      <h2>Limits of rules and queries</h2>
      <Table columns={['Tenant', '#Rules', '#Limit of rules', '#Shortest interval', '#Concurrent queries']}>
        {tenants.map(({ tenant, rules, rulesMax, ruleIntervalMsMin, queriesMax }) => (
          <tr key={tenant}>
            <td class="name">{tenant}</td>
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

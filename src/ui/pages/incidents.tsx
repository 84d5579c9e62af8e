// /incidents: what happened in a range of time, and which rules paged most. The URL contains the filter and the page of the list.
import { useState } from 'preact/hooks'
import type { IncidentList, IncidentSummary } from '../../../protocols/http/incidents.ts'
import { IncidentRows } from '../incidents/incident-rows.tsx'
import { incidentsApi, zoneName } from '../incidents/incident-text.ts'
import { lastDefault, listFilter, type ListFilter } from '../incidents/list-filter.ts'
import { lastNight, rangeParameters } from '../incidents/ranges.ts'
import { RuleSummary } from '../incidents/rule-summary.tsx'
import { go, useAddress, useParameter } from '../navigation/address.ts'
import { Button } from '../design/button.tsx'
import { Chips, Choice } from '../design/choices.tsx'
import { Problem } from '../design/notice.tsx'
import { LoadBoundary, Section } from '../parts/load-boundary.tsx'
import { useNow } from '../server/clock.ts'
import { hasAlertmanager, useFlags } from '../server/flags.ts'
import { isReliable, useApiState, type LoadedApi } from '../server/load.ts'
import { countText, readTime, timeText } from '../text.ts'
import '../incidents/incidents.css'

const refreshMs = 30_000
const dayMs = 86_400_000
const presets = { '24h': '24 hours', '7d': '7 days', '30d': '30 days', '90d': '90 days' }
const stateNames = { firing: 'firing', pending: 'pending', resolved: 'resolved', cleared: 'never fired' }

/** '' removes a parameter. */
type Changes = Readonly<Record<string, string | readonly string[]>>

/** Any change leads to the first page of the list, unless it names another. */
function changed(parameters: URLSearchParams, changes: Changes): URLSearchParams {
  const next = new URLSearchParams(parameters)
  for (const [name, values] of Object.entries({ after: '', ...changes })) {
    next.delete(name)
    for (const value of [values].flat()) if (value !== '') next.append(name, value)
  }
  return next
}

export default function IncidentsPage() {
  const { parameters } = useAddress()
  const [order, setOrder] = useParameter('order')
  const now = useNow(refreshMs)
  const filter = listFilter(parameters, now)
  const change = (changes: Changes): void => go('incidents', changed(parameters, changes))
  const list = useIncidents<IncidentList>('', filter, { after: parameters.get('after') ?? '' })
  const summary = useIncidents<IncidentSummary>('/summary', filter, { timezone: zoneName() })
  const counts = summary.answer?.data
  const { incidents = [], total = 0, next = null, recordedSinceMs = 0 } = list.answer?.data ?? {}
  const lengthMs = (filter.endMs ?? now) - filter.startMs
  const backtest = {
    last: lengthMs <= dayMs ? '1d' : lengthMs <= 7 * dayMs ? '7d' : '30d',
    ...(filter.endMs !== null && filter.endMs < now && { end: String(filter.endMs / 1000) }),
  }
  const linkOf = (name: string): string => `incidents?${changed(parameters, { search: `alertname=${JSON.stringify(name)}` }).toString()}`
  return (
    <>
      <Controls {...{ parameters, filter, change, now }} receivers={counts?.receivers.map(({ name }) => name) ?? []} />
      {filter.selectors === null && <Problem text='The filter must be a part of a name, or labels such as job="node", severity!="info".' />}
      <div class="incident-list">
        <Section title="By rule" of={[summary]}>
          {counts?.rules.length === 0 && isReliable(summary) && <p class="quiet">None.</p>}
          {counts !== undefined && counts.rules.length > 0 && (
            <RuleSummary summary={counts} time={backtest} {...{ order, setOrder, linkOf }} />
          )}
        </Section>
        <section>
          <h2>{list.answer === null ? 'Incidents' : total === 1 ? 'One incident' : `${countText(total)} incidents`}</h2>
          <LoadBoundary of={[list]}>
            {total === 0 && isReliable(list) && <p class="quiet">No alert in this time matches the filter.</p>}
            <IncidentRows incidents={incidents} now={now} />
            <p class="bar">
              {parameters.has('after') && <Button onClick={() => change({})}>Newest</Button>}
              {next !== null && <Button onClick={() => (change({ after: next }), scrollTo(0, 0))}>Older</Button>}
            </p>
            {recordedSinceMs > filter.startMs && (
              <p class="quiet">The record began at {timeText(recordedSinceMs)}. Earlier incidents have only labels and times.</p>
            )}
          </LoadBoundary>
        </section>
      </div>
    </>
  )
}

function useIncidents<T>(
  path: string,
  { startMs, endMs, lastMs, followsClock, selectors, receiver, states }: ListFilter,
  more: Changes,
): LoadedApi<T> {
  const filter = { 'match[]': selectors ?? [], receiver, state: states, ...more }
  const times = { start: String(startMs / 1000), ...(endMs !== null && { end: String(endMs / 1000) }) }
  const wanted = selectors === null ? '' : incidentsApi + path
  // `times` replaces these parameters. They identify the range, so the answer stays while the clock advances, but not for another range
  const range = followsClock ? { start: String(lastMs) } : times
  return useApiState<T>(wanted, { ...filter, ...range }, followsClock ? 0 : refreshMs, times)
}

type ControlsProps = Readonly<{
  parameters: URLSearchParams
  filter: ListFilter
  change: (changes: Changes) => void
  receivers: readonly string[]
  now: number
}>

function Controls({ parameters, filter, change, receivers, now }: ControlsProps) {
  const { startMs, endMs, followsClock, receiver, states } = filter
  const night = lastNight(now)
  const hasReceivers = hasAlertmanager(useFlags()) || receivers.length > 0
  const setTime = (name: 'from' | 'to') => (text: string) => {
    const ms = text.trim() === '' ? '' : readTime(text)
    const from = new Date(startMs).toISOString()
    if (ms !== null) change({ last: '', from, [name]: ms === '' ? '' : new Date(ms).toISOString() })
    return ms !== null
  }
  const minute = (ms: number): string => timeText(ms).replace(followsClock ? /:\d\d$/ : /:00$/, '')
  return (
    <>
      <div class="bar">
        <h1>Incidents</h1>
        <span class="chips" role="group" aria-label="Time">
          <Button
            aria-pressed={startMs === night.startMs && endMs === night.endMs}
            onClick={() => change({ last: '', ...rangeParameters(night) })}
          >
            Last night
          </Button>
          {Object.entries(presets).map(([last, text]) => (
            <Button
              key={last}
              aria-pressed={followsClock && last === (parameters.get('last') ?? lastDefault)}
              onClick={() => change({ last, from: '', to: '' })}
            >
              {text}
            </Button>
          ))}
        </span>
        <span>
          <Field class="time" label="From" placeholder="from" value={minute(startMs)} accept={setTime('from')} /> –{' '}
          <Field class="time" label="Until" placeholder="now" value={endMs === null ? '' : minute(endMs)} accept={setTime('to')} />
        </span>
      </div>
      <div class="bar">
        <Field
          class="filter wider"
          label="Filter by name, machine or labels"
          placeholder='Name, machine, or labels: job="node"'
          value={parameters.get('search') ?? ''}
          accept={(search) => (change({ search }), true)}
        />
        {(hasReceivers || receiver !== '') && (
          <Choice
            aria-label="Receiver"
            value={receiver}
            choose={(name) => change({ receiver: name })}
            options={[['', 'Any receiver'], ...new Set([...receivers, receiver].filter((name) => name !== ''))]}
          />
        )}
        <Chips
          chips={Object.entries(stateNames).map(([value, name]) => ({ value, name, count: null }))}
          chosen={states}
          choose={(state) =>
            change({ state: states.some((one) => one === state) ? states.filter((one) => one !== state) : [...states, state] })
          }
        />
      </div>
    </>
  )
}

type FieldProps = Readonly<{ class: string; label: string; placeholder: string; value: string; accept: (text: string) => boolean }>

/** Keeps what is typed while the page refreshes, until Enter is pressed or the focus leaves. */
function Field({ label, value, accept, ...others }: FieldProps) {
  const [typed, setTyped] = useState<Readonly<{ text: string; isRefused: boolean }> | null>(null)
  return (
    <input
      {...others}
      aria-label={label}
      aria-invalid={typed?.isRefused}
      value={typed?.text ?? value}
      onInput={(event) => setTyped({ text: event.currentTarget.value, isRefused: false })}
      onChange={({ currentTarget: { value: text } }) => setTyped(accept(text) ? null : { text, isRefused: true })}
    />
  )
}

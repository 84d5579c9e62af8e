// /incidents: what happened in a range of time, and which rules paged most. The URL contains the filter and the page of
// the list.
//
// An incident has "paged" if a receiver was notified of it. The parameter `after` selects a later page of the list, and
// the response's `next` is its value for the following page, or null.
import { ChevronRight, ChevronsLeft, History, MailX, Moon } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import {
  nightHours,
  type IncidentCounts,
  type IncidentList,
  type IncidentSummary,
} from '../../../../protocols/http/incidents.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { Button } from '../design/button.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { classes } from '../design/classes.ts'
import { Empty } from '../design/empty.tsx'
import { Problem } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { Figures } from '../incidents/figures.tsx'
import styles from '../incidents/incident-list.module.css'
import { IncidentRows } from '../incidents/incident-rows.tsx'
import { incidentsApi, zoneName } from '../incidents/incident-text.ts'
import { defaultRange, listFilter, type ListFilter } from '../incidents/list-filter.ts'
import { lastNight } from '../incidents/ranges.ts'
import { RuleSummary } from '../incidents/rule-summary.tsx'
import { go, readAddress, useAddress, useParameter } from '../navigation/address.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { useNow } from '../server/clock.ts'
import { hasAlertmanager, useFlags } from '../server/flags.ts'
import { isReliable, useApiState, type LoadedApi } from '../server/load.ts'
import { countText, roughly, timeText } from '../text.ts'
import { rangeBetween, resolveRange, useTimeRange, type TimeRange } from '../time/range.ts'
import { TimePicker } from '../time/time-picker.tsx'

const refreshMs = 30_000
const typingPauseMs = 400
const listPath = incidentsApi
const summaryPath = `${incidentsApi}/summary`
const stateNames = { firing: 'Firing', pending: 'Pending', resolved: 'Resolved', cleared: 'Never fired' }

/** '' removes a parameter. */
type Changes = Readonly<Record<string, string | readonly string[]>>

/** The URL parameters with these changes. The list returns to its first page, unless `changes` sets `after`. */
function parametersWith(changes: Changes): URLSearchParams {
  const { parameters } = readAddress()
  for (const [name, values] of Object.entries({ after: '', ...changes })) {
    parameters.delete(name)
    for (const value of [values].flat()) if (value !== '') parameters.append(name, value)
  }
  return parameters
}

const updateUrl = (changes: Changes, { replace = false } = {}): void =>
  go('incidents', parametersWith(changes), { replace })

export default function IncidentsPage() {
  const { parameters } = useAddress()
  const [order, setOrder] = useParameter('order')
  const now = useNow(refreshMs)

  // The parameter `last` is a range of its own, which the range of the previous page must not replace
  const takesPreviousRange = !parameters.has('last')
  const [range, writeRange] = useTimeRange(defaultRange(parameters), takesPreviousRange)
  const setRange = (next: TimeRange): void => {
    writeRange(next)
    updateUrl({ last: '' }, { replace: true })
  }

  const filter = listFilter(parameters, range, resolveRange(range, now))
  const { startMs, endMs } = filter
  const list = useIncidents<IncidentList>(listPath, filter, { after: parameters.get('after') ?? '' })
  const summary = useIncidents<IncidentSummary>(summaryPath, filter, { timezone: zoneName() })
  const counts = summary.answer?.data
  const { incidents = [], total = 0, next = null, recordedSinceMs = 0 } = list.answer?.data ?? {}

  // The server's pages are ordered by start, so an incident that has been firing for long may be on a later one. The
  // first page requests the firing incidents separately. Null selectors disable that request
  const isFirstOfSeveralPages = next !== null && !parameters.has('after')
  const includesFiring = filter.states.length === 0 || filter.states.includes('firing')
  const firingSelectors = isFirstOfSeveralPages && includesFiring ? filter.selectors : null
  const firing = useIncidents<IncidentList>(listPath, { ...filter, states: ['firing'], selectors: firingSelectors })
  const firingIncidents = firing.answer?.data.incidents ?? []
  const incidentsById = new Map([...firingIncidents, ...incidents].map((incident) => [incident.id, incident]))

  const lengthMs = (endMs ?? now) - startMs
  /** The time range for the links to backtests. */
  const backtestRange = {
    last: backtestLength(lengthMs),
    ...(endMs !== null && endMs < now && { end: String(endMs / 1000) }),
  }
  const linkOf = (name: string): string =>
    `incidents?${parametersWith({ search: `alertname=${JSON.stringify(name)}` }).toString()}`
  const night = lastNight(now)
  return (
    <>
      <PageHeader title="Incidents">
        <Button
          icon={Moon}
          aria-pressed={startMs === night.startMs && endMs === night.endMs}
          onClick={() => setRange(rangeBetween(night.startMs, night.endMs))}
        >
          Last night
        </Button>
        <TimePicker range={range} set={setRange} />
      </PageHeader>
      <Controls
        search={parameters.get('search') ?? ''}
        filter={filter}
        receivers={counts?.receivers.map(({ name }) => name) ?? []}
      />
      {filter.selectors === null && (
        <Problem text='The filter must be a part of a name, or labels such as job="node", severity!="info".' />
      )}
      <div class={styles.page}>
        <section class={styles.summary} aria-label="By rule">
          <LoadBoundary of={[summary]}>
            {counts !== undefined && counts.rules.length > 0 && (
              <div class={styles.counts}>
                <Totals {...counts.total} />
                <RuleSummary summary={counts} time={backtestRange} {...{ order, setOrder, linkOf }} />
              </div>
            )}
          </LoadBoundary>
        </section>
        <section>
          {total > 0 && (
            <h2 class={styles.heading}>{total === 1 ? 'One incident' : `${countText(total)} incidents`}</h2>
          )}
          <LoadBoundary of={[list, firing]}>
            {total === 0 && isReliable(list) && (
              <Empty icon={History} title="No incidents">
                No alert in this time range matches the filter.
              </Empty>
            )}
            <IncidentRows incidents={[...incidentsById.values()]} now={now} range={{ startMs, endMs: endMs ?? now }} />
            <div class="bar">
              {parameters.has('after') && (
                <Button icon={ChevronsLeft} children="Newest" onClick={() => updateUrl({})} />
              )}
              {next !== null && (
                <Button
                  icon={ChevronRight}
                  children="Older"
                  onClick={() => (updateUrl({ after: next }), scrollTo(0, 0))}
                />
              )}
              {recordedSinceMs > startMs && (
                <span class="hint small">
                  Recording began at {timeText(recordedSinceMs)}. Earlier incidents have only labels and times.
                </span>
              )}
            </div>
          </LoadBoundary>
        </section>
      </div>
    </>
  )
}

/** Rounds the length of the list's range up to a day or a week. Anything longer gets 30 days. */
function backtestLength(rangeMs: number): string {
  if (rangeMs <= dayMs) return '1d'
  return rangeMs <= 7 * dayMs ? '7d' : '30d'
}

/** Requests a path of the incidents API with the list's filter. Requests nothing if `selectors` is null. */
function useIncidents<T>(
  path: string,
  { startMs, endMs, range, selectors, receiver, states, isUndelivered }: ListFilter,
  extraParameters: Changes = {},
): LoadedApi<T> {
  const filter = {
    'match[]': selectors ?? [],
    receiver,
    state: states,
    ...(isUndelivered && { undelivered: 'true' }),
    ...extraParameters,
  }
  const times = { start: String(startMs / 1000), ...(endMs !== null && { end: String(endMs / 1000) }) }
  // These parameters are never sent, because `times` overrides them. They only identify the range, so that the response
  // stays while the clock advances, but is discarded for another range
  const identity = { start: range.from, ...(endMs !== null && { end: range.to }) }
  // A start such as `now-1h` moves with the clock, which refreshes the data. Absolute starts and rounded ones, such as
  // `now/d`, need polling
  const followsClock = /^now[^/]*$/.test(range.from)
  return useApiState<T>(path, {
    parameters: { ...filter, ...identity },
    liveParameters: times,
    everyMs: followsClock ? 0 : refreshMs,
    isEnabled: selectors !== null,
  })
}

const [nightStartHour, nightEndHour] = nightHours

const Totals = ({ incidents, paged, undelivered = 0, atNight, pagedAtNight, firingMs }: IncidentCounts) => (
  <Figures
    class={classes('box', styles.totals)}
    of={[
      ['Incidents', countText(incidents)],
      paged > 0 && ['Notified', countText(paged)],
      undelivered > 0 && [
        'Not delivered',
        <a href={`incidents?${parametersWith({ undelivered: 'true' }).toString()}`}>
          <State of="bad" icon={MailX}>
            {countText(undelivered)}
          </State>
        </a>,
      ],
      // As in the table of rules, only notified incidents count, unless no notification was recorded
      [
        paged > 0 ? 'Notified at night' : 'At night',
        countText(paged > 0 ? pagedAtNight : atNight),
        `${nightStartHour}:00 to ${nightEndHour}:00, ${zoneName()}`,
      ],
      ['Time firing', firingMs === 0 ? '0 s' : roughly(firingMs), 'sum of all incidents'],
    ]}
  />
)

type ControlsProps = Readonly<{ search: string; filter: ListFilter; receivers: readonly string[] }>

function Controls({ search, filter: { receiver, states, isUndelivered }, receivers }: ControlsProps) {
  const hasReceivers = hasAlertmanager(useFlags()) || receivers.length > 0
  const [typed, setTyped] = useState<string | null>(null)
  // The server evaluates the filter, so it applies after a pause in typing
  useEffect(() => {
    if (typed === null) return
    const timer = window.setTimeout(() => {
      updateUrl({ search: typed }, { replace: true })
      setTyped(null)
    }, typingPauseMs)
    return () => window.clearTimeout(timer)
  }, [typed])

  const toggleState = (state: string): void => {
    const others = states.filter((other) => other !== state)
    const wasChosen = others.length < states.length
    updateUrl({ state: wasChosen ? others : [...states, state] })
  }

  return (
    <div class="bar">
      <Filter
        value={typed ?? search}
        set={setTyped}
        what="by name, machine or labels"
        placeholder='Name, machine, or job="node"'
      />
      <Chips
        chips={Object.entries(stateNames).map(([value, name]) => ({ value, name, count: null }))}
        chosen={states}
        choose={toggleState}
      />
      {(hasReceivers || isUndelivered) && (
        <Button
          icon={MailX}
          aria-pressed={isUndelivered}
          onClick={() => updateUrl({ undelivered: isUndelivered ? '' : 'true' })}
        >
          Not delivered
        </Button>
      )}
      {(hasReceivers || receiver !== '') && (
        <Choice
          aria-label="Receiver"
          value={receiver}
          choose={(name) => updateUrl({ receiver: name })}
          options={[['', 'Any receiver'], ...new Set([...receivers, receiver].filter((name) => name !== ''))]}
        />
      )}
    </div>
  )
}

// /alerts: current alerts, since when they exist, and whether somebody was notified. Sorted by severity; each one links to its page.
import type { RulesData } from '../../../protocols/http/prometheus-responses.ts'
import { useMemo } from 'preact/hooks'
import { useChoices, useParameter } from '../navigation/address.ts'
import type { HistoryResponse } from '../../../protocols/http/decision-responses.ts'
import { deliveries, lostMessages } from '../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../alerts/use-known.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { isReliable, useApi } from '../server/load.ts'
import { DeadReceivers } from '../parts/decisions.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { matches } from '../text.ts'
import { State } from '../design/state.tsx'
import { AlertLines } from './alerts/alert-lines.tsx'
import { receiversOf, rowsOf, statesOf } from './alerts/alert-rows.ts'
import { useBegins } from './alerts/alert-since.ts'

/** The default label for grouping alerts. */
const byName = 'alertname'
/** Groups alerts by receiver instead of a label. No label has this name. */
const byReceiver = '→'

export default function AlertsPage() {
  const loaded = useApi<RulesData>('api/v1/rules', { type: 'alert' }, 10_000)
  const { answer } = loaded
  const isShown = showsAlertmanager(useFlags())
  const { known, isAcknowledged, reload } = useKnown()
  const history = useApi<HistoryResponse>(isShown ? 'alertmanager/api/promhive/history' : '', deliveries, 10_000).answer
  const [state, chooseState] = useChoices('state')
  const [search, setSearch] = useParameter('search')
  const [by, setBy] = useParameter('by', byName)
  const lost = useMemo(() => lostMessages(history?.data), [history])
  const rules = answer?.data.groups.flatMap((group) => group.rules) ?? []
  const failing = rules.filter(({ health }) => health === 'err').length
  const beganAt = useBegins()
  const all = useMemo(() => rowsOf(rules, known.alerts, beganAt, isAcknowledged), [answer, known, beganAt])
  const found = search === '' ? all : all.filter(({ alert }) => matches(search, JSON.stringify([alert.labels, alert.annotations])))
  const count = (of: string): number => found.filter((row) => statesOf(row).includes(of)).length
  const shown = found.filter((row) => state.length === 0 || statesOf(row).some((one) => state.includes(one)))
  const names = [...new Set(all.flatMap(({ alert }) => Object.keys(alert.labels)))].sort()
  const groups = Map.groupBy(shown, ({ alert, sent: own }) =>
    by === byName || by === '' ? '' : by === byReceiver ? receiversOf(own) : (alert.labels[by] ?? `no ${by}`),
  )
  return (
    <>
      <div class="bar">
        <h1>Alerts</h1>
        <Filter value={search} set={setSearch} what="alerts" />
        <Chips
          chips={[
            { value: 'firing', name: 'Firing', count: count('firing') },
            { value: 'pending', name: 'Pending', count: count('pending') },
            ...(['acknowledged', 'silenced', 'inhibited', 'muted'] as const)
              .map((value) => ({ value, name: value[0]!.toUpperCase() + value.slice(1), count: count(value) }))
              .filter((chip) => chip.count > 0 || state.includes(chip.value)),
          ]}
          chosen={state}
          choose={chooseState}
          waits={answer === null}
        />
        <label class="push">
          Group by{' '}
          <Choice
            value={by}
            choose={setBy}
            options={[
              [byName, 'name'],
              ['', 'nothing'],
              ...(isShown ? [[byReceiver, 'who is notified'] as const] : []),
              ...names.filter((name) => name !== byName),
            ]}
          />
        </label>
      </div>
      <DeadReceivers history={history?.data} />
      {isReliable(loaded) && all.length === 0 && (
        <p class="empty">
          {rules.length > 0 ? (
            <>
              <State of={rules.every(({ health }) => health === 'ok') ? 'good' : 'off'}>Nothing is firing.</State>{' '}
              {failing > 0 ? (
                <a href="rules?health=err">
                  {failing} of {rules.length} rules are failing.
                </a>
              ) : (
                `${rules.length} alerting rules are evaluated.`
              )}
            </>
          ) : (
            <>
              There are no alerting rules. <a href="draft">Draft one</a>, and add it to rule_files in prometheus.yml.
            </>
          )}
        </p>
      )}
      {all.length > 0 && shown.length === 0 && <p class="empty">None of {all.length} alerts fits the filter.</p>}
      {Array.from(groups, ([value, some]) => (
        <section key={value}>
          {value !== '' && (
            <h2>
              {value} <span class="quiet">{some.length}</span>
            </h2>
          )}
          <AlertLines rows={some} lost={lost} known={known} reload={reload} isGrouped={by !== ''} />
        </section>
      ))}
    </>
  )
}

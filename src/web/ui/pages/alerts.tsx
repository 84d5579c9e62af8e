// /alerts: current alerts, since when they exist, and whether somebody was notified. Sorted by severity; each one links
// to its page.
//
// The alerts come from the rules. `known` has the alerts and silences of the embedded Alertmanager, and `history` its
// notifications.
import { BellPlus, CircleCheck, CircleDashed, SearchX } from 'lucide'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { useMemo } from 'preact/hooks'
import { useChoices, useParameter } from '../navigation/address.ts'
import type { HistoryResponse } from '../../../../protocols/http/decision-responses.ts'
import { deliveries, lostMessages, notificationTimes } from '../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../alerts/use-known.ts'
import { isTenant } from '../server/caller.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { isReliable, useApi } from '../server/load.ts'
import { DeadReceivers } from '../parts/decisions.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { capitalized, countText, matches } from '../text.ts'
import { AlertLines } from './alerts/alert-lines.tsx'
import { receiversOf, rowsOf, searchedText, statesOf } from './alerts/alert-rows.ts'
import { useActiveIncidents } from './alerts/active-incidents.ts'
import { Empty } from '../design/empty.tsx'
import { PageHeader } from '../design/page-header.tsx'

/** The default label for grouping alerts. */
const byName = 'alertname'
/** Groups alerts by receiver instead of a label. No label has this name. */
const byReceiver = '→'

export default function AlertsPage() {
  const loaded = useApi<RulesData>('api/v1/rules', { parameters: { type: 'alert' }, everyMs: 10_000 })
  const { answer } = loaded
  const hasAlertmanager = showsAlertmanager(useFlags())
  const { known, isAcknowledged, reload } = useKnown()
  const history = useApi<HistoryResponse>('alertmanager/api/promhive/history', {
    parameters: deliveries,
    everyMs: 10_000,
    isEnabled: hasAlertmanager,
  }).answer

  const [chosenStates, chooseState] = useChoices('state')
  const [search, setSearch] = useParameter('search')
  const [groupBy, setGroupBy] = useParameter('by', byName)

  // By the fingerprint of an alert: its last notification if that failed, and the time of its last delivered one
  const lost = useMemo(() => lostMessages(history?.data), [history])
  const notifiedMs = useMemo(() => notificationTimes(history?.data), [history])
  const rules = answer?.data.groups.flatMap((group) => group.rules) ?? []
  const incidents = useActiveIncidents()
  // A row for each alert. `sent` is the same alert in the Alertmanager, and the recorded incidents give exact times
  const all = useMemo(() => rowsOf(rules, known.alerts, incidents, isAcknowledged), [answer, known, incidents])

  const found = search === '' ? all : all.filter((row) => matches(search, searchedText(row)))
  const count = (of: string): number => found.filter((row) => statesOf(row).includes(of)).length
  const shown = found.filter(
    (row) => chosenStates.length === 0 || statesOf(row).some((one) => chosenStates.includes(one)),
  )

  // Grouping by name needs no headings, because `AlertLines` folds such alerts itself. The key '' has no heading
  const labelNames = [...new Set(all.flatMap(({ alert }) => Object.keys(alert.labels)))].sort()
  const groups = Map.groupBy(shown, ({ alert, sent }) => {
    if (groupBy === byName || groupBy === '') return ''
    if (groupBy === byReceiver) return receiversOf(sent)
    return alert.labels[groupBy] ?? `No ${groupBy}`
  })

  return (
    <>
      <PageHeader title="Alerts">
        <label>
          <span class="quiet">Group by</span>{' '}
          <Choice
            value={groupBy}
            choose={setGroupBy}
            options={[
              [byName, 'name'],
              ['', 'nothing'],
              ...(hasAlertmanager ? [[byReceiver, 'receiver'] as const] : []),
              ...labelNames.filter((name) => name !== byName),
            ]}
          />
        </label>
      </PageHeader>
      <div class="bar">
        <Filter value={search} set={setSearch} what="alerts" placeholder="Filter by text or label=value" />
        <Chips
          chips={[
            { value: 'firing', name: 'Firing', count: count('firing') },
            { value: 'pending', name: 'Pending', count: count('pending') },
            ...(['acknowledged', 'silenced', 'inhibited', 'muted'] as const)
              .map((value) => ({ value, name: capitalized(value), count: count(value) }))
              .filter((chip) => chip.count > 0 || chosenStates.includes(chip.value)),
          ]}
          chosen={chosenStates}
          choose={chooseState}
          waits={answer === null}
        />
      </div>
      <DeadReceivers history={history?.data} />
      {isReliable(loaded) && all.length === 0 && <NoAlerts rules={rules} />}
      {all.length > 0 && shown.length === 0 && (
        <Empty icon={SearchX} title="No alerts match the filter">
          {all.length === 1 ? 'One alert is' : `${countText(all.length)} alerts are`} active.{' '}
          <a href="alerts">Show all</a>
        </Empty>
      )}
      {Array.from(groups, ([value, some]) => (
        <section key={value}>
          {value !== '' && (
            <h2 class="name">
              {value} <span class="quiet">{some.length}</span>
            </h2>
          )}
          <AlertLines rows={some} {...{ lost, notifiedMs, known, reload }} isGrouped={groupBy !== ''} />
        </section>
      ))}
    </>
  )
}

function NoAlerts({ rules }: { rules: RulesData['groups'][number]['rules'] }) {
  const failing = rules.filter(({ health }) => health === 'err').length
  if (rules.length === 0 && isTenant)
    return (
      <Empty icon={CircleDashed} title="Nothing is firing">
        Rules that all tenants share appear only while they have an alert for you.
      </Empty>
    )
  if (rules.length === 0)
    return (
      <Empty icon={BellPlus} title="There are no alerting rules">
        <a href="draft">Draft one</a>, and add it to rule_files in prometheus.yml.
      </Empty>
    )
  return (
    <Empty icon={rules.every(({ health }) => health === 'ok') ? CircleCheck : CircleDashed} title="Nothing is firing">
      {failing > 0 ? (
        <a href="rules?health=err">
          {failing} of {rules.length} rules are failing.
        </a>
      ) : (
        `${rules.length} alerting rules are evaluated.`
      )}
    </Empty>
  )
}

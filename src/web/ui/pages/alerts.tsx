// /alerts: current alerts, since when they exist, and whether somebody was notified. Sorted by severity; each one links
// to its page.
//
// The alerts come from the rules, or were posted to the embedded Alertmanager. `alertmanagerState` has its alerts and
// silences.
import { BellPlus, CircleCheck, CircleDashed, SearchX } from 'lucide'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { useMemo } from 'preact/hooks'
import { useChoices, useParameter } from '../navigation/address.ts'
import { isInformational } from '../alerts/severity.ts'
import { embeddedPath, useDeliveries } from '../alerts/use-deliveries.ts'
import { useKnown } from '../alerts/use-known.ts'
import { isTenant } from '../server/caller.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { isReliable, useApi } from '../server/load.ts'
import { DeadReceivers } from '../parts/decisions.tsx'
import { isOfTeam, noTeam, TeamChoice, useTeam } from '../parts/team-choice.tsx'
import { Chips, Choice, Filter } from '../design/choices.tsx'
import { capitalized, countText, matches } from '../text.ts'
import { AlertLines } from './alerts/alert-lines.tsx'
import { receiversOf, rowsOf, searchedText, statesOf, type Row } from './alerts/alert-rows.ts'
import { useActiveIncidents } from './alerts/active-incidents.ts'
import { Empty } from '../design/empty.tsx'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'

/** The default label for grouping alerts. */
const byName = 'alertname'
/** Groups alerts by receiver instead of a label. No label has this name. */
const byReceiver = '→'
const byNothing = ''
/** The key of a group that has no heading. */
const noHeading = ''

export default function AlertsPage() {
  const loaded = useApi<RulesData>('api/v1/rules', { parameters: { type: 'alert' }, everyMs: 10_000 })
  const { answer } = loaded
  const hasAlertmanager = showsAlertmanager(useFlags())
  const { known: alertmanagerState, isAcknowledged, reload } = useKnown()
  const { dead, lost, notifiedMs } = useDeliveries(embeddedPath, hasAlertmanager)

  const [chosenStates, chooseState] = useChoices('state')
  const [search, setSearch] = useParameter('search')
  const team = useTeam()
  const [groupBy, setGroupBy] = useParameter('by', byName)

  const rules = answer?.data.groups.flatMap((group) => group.rules) ?? []
  const incidents = useActiveIncidents()
  // A row for each alert. `sent` is the same alert in the Alertmanager, and the recorded incidents give exact times
  const allRows = useMemo(
    () =>
      rowsOf(
        rules,
        alertmanagerState.alerts,
        incidents.answer ?? [],
        isAcknowledged,
        alertmanagerState.silencedPending,
      ),
    [answer, alertmanagerState, incidents.answer],
  )

  const teamRows = allRows.filter(({ alert }) => isOfTeam(alert.labels, team))
  const searchedRows = search === '' ? teamRows : teamRows.filter((row) => matches(search, searchedText(row)))
  const countInState = (state: string): number => searchedRows.filter((row) => statesOf(row).includes(state)).length
  const shownRows = searchedRows.filter(
    (row) => chosenStates.length === 0 || statesOf(row).some((state) => chosenStates.includes(state)),
  )

  const labelNames = [...new Set(allRows.flatMap(({ alert }) => Object.keys(alert.labels)))].sort()
  // Grouping by name needs no headings, because `AlertLines` folds such alerts itself
  const groups = Map.groupBy(shownRows, ({ alert, sent }) => {
    if (groupBy === byName || groupBy === byNothing) return noHeading
    if (groupBy === byReceiver) return receiversOf(sent)
    return alert.labels[groupBy] ?? `No ${groupBy}`
  })

  return (
    <>
      <PageHeader title="Alerts">
        <TeamChoice shown={allRows.map(({ alert }) => alert.labels)} />
        <label>
          <span class="quiet">Group by</span>{' '}
          <Choice
            value={groupBy}
            choose={setGroupBy}
            options={[
              [byName, 'name'],
              [byNothing, 'nothing'],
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
            { value: 'firing', name: 'Firing', count: countInState('firing') },
            { value: 'pending', name: 'Pending', count: countInState('pending') },
            ...(['acknowledged', 'silenced', 'inhibited', 'muted'] as const)
              .map((value) => ({ value, name: capitalized(value), count: countInState(value) }))
              .filter((chip) => chip.count > 0 || chosenStates.includes(chip.value)),
          ]}
          chosen={chosenStates}
          choose={chooseState}
          waits={answer === null}
        />
      </div>
      <DeadReceivers receivers={dead} />
      {team !== null && <FiringWithoutTeam rows={allRows} />}
      {isReliable(loaded) && isReliable(incidents) && allRows.length === 0 && <NoAlerts rules={rules} />}
      {allRows.length > 0 && shownRows.length === 0 && (
        <Empty icon={SearchX} title="No alerts match the filter">
          {allRows.length === 1 ? 'One alert is' : `${countText(allRows.length)} alerts are`} active.{' '}
          <a href="alerts">Show all</a>
        </Empty>
      )}
      {Array.from(groups, ([value, groupRows]) => (
        <section key={value}>
          {value !== noHeading && (
            <h2 class="name">
              {value} <span class="quiet">{groupRows.length}</span>
            </h2>
          )}
          <AlertLines
            rows={groupRows}
            {...{ lost, notifiedMs, known: alertmanagerState, reload }}
            isGrouped={groupBy !== byNothing}
          />
        </section>
      ))}
    </>
  )
}

/** Alerts without a team may concern any team, such as those about this server. */
function FiringWithoutTeam({ rows }: { rows: readonly Row[] }) {
  const firing = rows.filter(
    ({ alert: { state, labels } }) => state === 'firing' && isOfTeam(labels, noTeam) && !isInformational(labels),
  )
  if (firing.length === 0) return null
  return (
    <Notice>
      {firing.length === 1 ? 'One alert without a team is' : `${countText(firing.length)} alerts without a team are`}{' '}
      firing. <a href="alerts?state=firing&by=team">Show all teams</a>
    </Notice>
  )
}

function NoAlerts({ rules }: { rules: RulesData['groups'][number]['rules'] }) {
  const failingCount = rules.filter(({ health }) => health === 'err').length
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
      {failingCount > 0 ? (
        <a href="rules?health=err">
          {failingCount} of {rules.length} rules are failing.
        </a>
      ) : (
        `${rules.length} alerting rules are evaluated.`
      )}
    </Empty>
  )
}

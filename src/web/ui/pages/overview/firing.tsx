// The overview's section with the most important firing alerts, and links to the others.
import { useMemo } from 'preact/hooks'
import type { RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { isInformational } from '../../alerts/severity.ts'
import { embeddedPath, useDeliveries } from '../../alerts/use-deliveries.ts'
import { useKnown } from '../../alerts/use-known.ts'
import { State } from '../../design/state.tsx'
import { useLater } from '../../navigation/later.ts'
import { DeadReceivers } from '../../parts/decisions.tsx'
import { teamLink, useTeam } from '../../parts/team-choice.tsx'
import { isTenant } from '../../server/caller.ts'
import { showsAlertmanager, useFlags } from '../../server/flags.ts'
import { isReliable, useApiState } from '../../server/load.ts'
import { countText } from '../../text.ts'
import { linesOf, rowsOf, type Row } from '../alerts/alert-rows.ts'
import { useActiveIncidents } from '../alerts/active-incidents.ts'
import { NoRows, OverviewSection } from './section.tsx'

const linesMax = 6

/**
 * Loads the alerts of all rules, and with `incidents` the posted ones. `all` has a row for each pending or firing
 * alert. `known` has the Alertmanager's alerts and silences, and `sources` the states of the requests that load them.
 */
export function useAlerts() {
  const loaded = useApiState<RulesData>('api/v1/rules', { parameters: { type: 'alert' }, everyMs: 10_000 })
  const { known, sources, isAcknowledged, reload } = useKnown(useApiState)
  const incidents = useActiveIncidents()
  const rules = loaded.answer?.data.groups.flatMap((group) => group.rules) ?? []
  const all = useMemo(
    () => rowsOf(rules, known.alerts, incidents.answer ?? [], isAcknowledged, known.silencedPending),
    [loaded.answer, known, incidents.answer],
  )
  const firing = useMemo(() => all.filter(({ alert }) => alert.state === 'firing'), [all])
  return { loaded, incidents, rules, sources, known, reload, all, firing }
}

type Alerts = ReturnType<typeof useAlerts>

export function Firing(alerts: Alerts) {
  const { loaded, sources, rules, all, firing } = alerts
  const team = useTeam()
  // The alerts of the first lines of the list. One line may fold many alerts of the same name
  const shown = useMemo(() => linesOf(firing, { isGrouped: true }).slice(0, linesMax).flat(), [firing])
  const failingRuleCount = rules.filter(({ health }) => health === 'err').length
  const links = (
    <>
      {failingRuleCount > 0 && (
        <a href="rules?health=err">
          <State of="bad">
            {countText(failingRuleCount)} of {countText(rules.length)} rules failing
          </State>
        </a>
      )}
      {firing.length > shown.length && (
        <a href={teamLink('alerts?state=firing', team)}>{countText(firing.length - shown.length)} more firing</a>
      )}
      {all.length > firing.length && (
        <a href={teamLink('alerts?state=pending', team)}>{countText(all.length - firing.length)} pending</a>
      )}
      <a href={teamLink('alerts', team)}>All alerts</a>
    </>
  )
  return (
    <OverviewSection title="Alerts" aside={links} of={[loaded, ...sources]}>
      <Lines shown={shown} {...alerts} />
    </OverviewSection>
  )
}

function Lines({
  shown,
  loaded,
  incidents,
  rules,
  known,
  reload,
  firing,
}: Alerts & Readonly<{ shown: readonly Row[] }>) {
  const hasAlertmanager = showsAlertmanager(useFlags())
  const team = useTeam()
  const { dead, lost } = useDeliveries(embeddedPath, hasAlertmanager)
  // The list's code is loaded separately, while the requests are pending
  const AlertLines = useLater(async () => (await import('../alerts/alert-lines.tsx')).AlertLines)
  // A heartbeat such as `Watchdog` fires while everything works
  const isOnlyInformational = firing.every(({ alert }) => isInformational(alert.labels))
  const areRulesHealthy = rules.length > 0 && rules.every(({ health }) => health === 'ok')

  return (
    <>
      <DeadReceivers receivers={dead} />
      {isOnlyInformational && isReliable(loaded) && isReliable(incidents) && (
        <NoRows>
          {/* A tenant sees a shared rule only while it has an alert of that rule */}
          {rules.length > 0 || isTenant ? (
            <State of={areRulesHealthy ? 'good' : 'off'}>
              {firing.length === 0 ? 'Nothing is firing' : 'Only informational alerts are firing'}
              {team !== null && ` for the team ${team}`}.
            </State>
          ) : (
            <State of="off">There are no alerting rules.</State>
          )}
        </NoRows>
      )}
      {shown.length > 0 && AlertLines && (
        <AlertLines rows={shown} lost={lost} known={known} reload={reload} isGrouped />
      )}
    </>
  )
}

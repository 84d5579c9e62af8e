// /overview, the start page: what is wrong now, where to look, and the next step while the setup is incomplete.
import { useMemo } from 'preact/hooks'
import type { ListedDashboard } from '../../../protocols/http/dashboards.ts'
import type { RulesData, TargetsOverview } from '../../../protocols/http/prometheus-responses.ts'
import { deliveries, lostMessages } from '../alerts/alerts-of-alertmanager.ts'
import { useKnown } from '../alerts/use-known.ts'
import type { HistoryResponse } from '../../../protocols/http/decision-responses.ts'
import { levelOf } from '../alerts/severity.ts'
import { isTenant } from '../server/caller.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { isReliable, useApi, type LoadedApi, useApiState } from '../server/load.ts'
import { DeadReceivers } from '../parts/decisions.tsx'
import { Long } from '../design/labels.tsx'
import { State } from '../design/state.tsx'
import { countText } from '../text.ts'
import { AlertLines } from './alerts/alert-lines.tsx'
import { linesOf, rowsOf } from './alerts/alert-rows.ts'
import { useBegins } from './alerts/alert-since.ts'
import { Machines } from './overview/machines.tsx'
import { NextStep } from './overview/next-step.tsx'
import { Sites, useSites } from './overview/sites.tsx'
import { Section } from '../parts/load-boundary.tsx'

const linesMax = 8
const dashboardsMax = 12

export default function OverviewPage() {
  const rules = useApiState<RulesData>('api/v1/rules', { type: 'alert' }, 10_000)
  const targets = useApiState<TargetsOverview>('api/v1/targets/overview', { health: 'down' }, 10_000)
  const alerts = useAlerts(rules)
  const sites = useSites()
  const counts = targets.answer?.data.counts
  return (
    <>
      <h1 class="unseen">Overview</h1>
      {!isTenant && rules.gaps.length + targets.gaps.length === 0 && rules.answer !== null && counts !== undefined && (
        <NextStep
          targets={counts.up + counts.down + counts.unknown}
          hasRules={rules.answer.data.groups.some((group) => group.rules.length > 0)}
        />
      )}
      <Section title="Alerts" of={[rules, ...alerts.sources]}>
        <Firing isCertain={isReliable(rules)} {...alerts} />
      </Section>
      <Machines firing={alerts.firing} />
      <Sites {...sites} />
      <div class="columns two">
        <Section title="Targets" of={[targets]}>
          <DownTargets targets={targets} sites={sites} />
        </Section>
        <Section title="Dashboards with data">
          <Dashboards />
        </Section>
      </div>
    </>
  )
}

/** The alerts of the rules, with what the Alertmanager knows of them. */
function useAlerts({ answer }: LoadedApi<RulesData>) {
  const { known, sources, isAcknowledged, reload } = useKnown(useApiState)
  const beganAt = useBegins()
  const rules = answer?.data.groups.flatMap((group) => group.rules) ?? []
  const all = useMemo(() => rowsOf(rules, known.alerts, beganAt, isAcknowledged), [answer, known, beganAt])
  const firing = useMemo(() => all.filter(({ alert }) => alert.state === 'firing'), [all])
  return { rules, sources, known, reload, all, firing }
}

function Firing({ isCertain, rules, known, reload, all, firing }: { isCertain: boolean } & ReturnType<typeof useAlerts>) {
  const isShown = showsAlertmanager(useFlags())
  const history = useApi<HistoryResponse>(isShown ? 'alertmanager/api/promhive/history' : '', deliveries, 10_000).answer
  const lost = useMemo(() => lostMessages(history?.data), [history])
  const shown = useMemo(() => linesOf(firing, true).slice(0, linesMax).flat(), [firing])
  // A heartbeat such as `Watchdog` fires while everything works
  const isCalm = firing.every(({ alert }) => levelOf(alert.labels) === 'off')
  const failing = rules.filter(({ health }) => health === 'err').length
  return (
    <>
      <DeadReceivers history={history?.data} />
      {shown.length > 0 && <AlertLines rows={shown} lost={lost} known={known} reload={reload} isGrouped />}
      {(isCertain || rules.length > 0) && (
        <p class="links">
          {isCalm &&
            isCertain &&
            (rules.length > 0 ? (
              <State of={rules.every(({ health }) => health === 'ok') ? 'good' : 'off'}>
                {firing.length === 0 ? 'Nothing is firing.' : 'Only informational alerts are firing.'}
              </State>
            ) : (
              <State of="off">There are no alerting rules.</State>
            ))}
          {firing.length > shown.length && <a href="alerts?state=firing">{countText(firing.length - shown.length)} more are firing</a>}
          {all.length > firing.length && <a href="alerts?state=pending">{countText(all.length - firing.length)} pending</a>}
          {failing > 0 && (
            <a href="rules?health=err">
              <State of="bad">
                {countText(failing)} of {countText(rules.length)} rules failing
              </State>
            </a>
          )}
        </p>
      )}
    </>
  )
}

function DownTargets({ targets: loaded, sites }: { targets: LoadedApi<TargetsOverview>; sites: ReturnType<typeof useSites> }) {
  const { answer } = loaded
  // The scrape of a dead site succeeds, because the blackbox exporter responds
  const sitesDown = sites.all.filter(({ state }) => state === 'down').length
  const isScrapedUp = isReliable(sites.loaded) && sitesDown === 0
  const { up = 0, down = 0, unknown = 0 } = answer?.data.counts ?? {}
  const shown = (answer?.data.pools ?? [])
    .flatMap(({ name, targets }) => targets.map((target) => ({ pool: name, ...target })))
    .slice(0, linesMax)
  return (
    <>
      {shown.length > 0 && (
        <ul class="cards">
          {shown.map(({ pool, labels, scrapeUrl, lastError }, i) => (
            <li key={i} class="firing">
              <State of="bad">down</State>
              <a class="name" href={`targets?${new URLSearchParams({ pool, health: 'down' }).toString()}`}>
                {labels['instance'] ?? scrapeUrl}
              </a>
              <span class="quiet name">{pool}</span>
              <p class="quiet">
                <Long text={lastError.replace(/^Get "[^"]*": /, '')} most={150} />
              </p>
            </li>
          ))}
        </ul>
      )}
      {answer !== null && (
        <p class="links">
          {down > shown.length && <a href="targets?health=down">{countText(down - shown.length)} more are down</a>}
          <a href="targets">
            <State of={up > 0 && down === 0 && isScrapedUp && isReliable(loaded) ? 'good' : 'off'}>
              {up + down + unknown === 0
                ? 'No targets'
                : `${countText(up)} of ${countText(up + down + unknown)} ${isScrapedUp ? 'up' : 'scraped'}`}
            </State>
          </a>
          {sitesDown > 0 && <State of="bad">{sitesDown === 1 ? '1 site' : `${countText(sitesDown)} sites`} down</State>}
          {unknown > 0 && <span class="quiet">{countText(unknown)} not scraped yet</span>}
        </p>
      )}
    </>
  )
}

function Dashboards() {
  const { answer } = useApi<readonly ListedDashboard[]>('api/promhive/dashboards_with_data', {}, 30_000)
  const all = answer?.data ?? []
  return (
    <>
      {all.length > 0 && (
        <ul class="cards shortcuts">
          {all.slice(0, dashboardsMax).map(({ uid, title }) => (
            <li key={uid}>
              <a class="name" href={`dashboard?${new URLSearchParams({ uid }).toString()}`}>
                {title}
              </a>
            </li>
          ))}
        </ul>
      )}
      {answer !== null && (
        <p class="links">
          {all.length === 0 && <span class="quiet">They appear with the first samples.</span>}
          <a href="dashboards">All dashboards</a>
        </p>
      )}
    </>
  )
}

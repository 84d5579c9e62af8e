// /overview, the start page: what is wrong now, where to look, and the next step while the setup is incomplete.
import { useMemo } from 'preact/hooks'
import type { ListedDashboard } from '../../../protocols/http/dashboards.ts'
import type { RulesData, TargetsOverview } from '../../../protocols/http/prometheus-responses.ts'
import { alertsOf, deliveries, lostMessages, type SentGroup } from '../alerts/alerts-of-alertmanager.ts'
import type { HistoryResponse } from '../../../protocols/http/decision-responses.ts'
import { isTenant } from '../server/caller.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { useApi, type Loaded } from '../server/load.ts'
import { DeadReceivers, type NamedSilence } from '../parts/decisions.tsx'
import { Long, Problem, State } from '../parts/elements.tsx'
import { countText } from '../text.ts'
import { AlertLines } from './parts/alert-lines.tsx'
import { linesOf, rowsOf } from './parts/alert-rows.ts'
import { useBegins } from './parts/alert-since.ts'
import { Machines } from './parts/machines.tsx'
import { NextStep } from './parts/next-step.tsx'

const linesMax = 8
const dashboardsMax = 12

export default function OverviewPage() {
  const rules = useApi<RulesData>('api/v1/rules', { type: 'alert' }, 10_000)
  const targets = useApi<TargetsOverview>('api/v1/targets/overview', { health: 'down' }, 10_000)
  const alerts = useAlerts(rules)
  const counts = targets.answer?.data.counts
  return (
    <>
      <h1 class="unseen">Overview</h1>
      {!isTenant && rules.answer !== null && counts !== undefined && (
        <NextStep
          targets={counts.up + counts.down + counts.unknown}
          hasRules={rules.answer.data.groups.some((group) => group.rules.length > 0)}
        />
      )}
      <Firing {...rules} {...alerts} />
      <Machines firing={alerts.firing} />
      <div class="columns two">
        <DownTargets {...targets} />
        <Dashboards />
      </div>
    </>
  )
}

/** The alerts of the rules, with what the Alertmanager knows of them. */
function useAlerts({ answer }: Loaded<RulesData>) {
  const isShown = showsAlertmanager(useFlags())
  const groups = useApi<readonly SentGroup[]>(isShown ? 'alertmanager/api/v2/alerts/groups' : '', {}, 10_000).answer
  const sent = useMemo(() => alertsOf(groups?.data ?? []), [groups])
  const beganAt = useBegins('')
  const rules = answer?.data.groups.flatMap((group) => group.rules) ?? []
  const all = useMemo(() => rowsOf(rules, sent, beganAt), [answer, sent, beganAt])
  const firing = useMemo(() => all.filter(({ alert }) => alert.state === 'firing'), [all])
  return { rules, sent, all, firing }
}

function Firing({ answer, problem, rules, sent, all, firing }: Loaded<RulesData> & ReturnType<typeof useAlerts>) {
  const isShown = showsAlertmanager(useFlags())
  const history = useApi<HistoryResponse>(isShown ? 'alertmanager/api/promhive/history' : '', deliveries, 10_000).answer
  const silences = useApi<readonly NamedSilence[]>(isShown ? 'alertmanager/api/v2/silences' : '', {}, 30_000).answer?.data ?? []
  const lost = useMemo(() => lostMessages(history?.data), [history])
  const shown = useMemo(() => linesOf(firing, true).slice(0, linesMax).flat(), [firing])
  const failing = rules.filter(({ health }) => health === 'err').length
  return (
    <section>
      <h2>Alerts</h2>
      <Problem text={problem} waits={answer === null} />
      <DeadReceivers history={history?.data} />
      {shown.length > 0 && <AlertLines rows={shown} lost={lost} known={{ silences, alerts: sent }} isGrouped />}
      {answer !== null && (
        <p class="links">
          {firing.length === 0 &&
            (rules.length > 0 ? <State of="good">Nothing is firing.</State> : <State of="off">There are no alerting rules.</State>)}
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
    </section>
  )
}

function DownTargets({ answer, problem }: Loaded<TargetsOverview>) {
  const { up = 0, down = 0, unknown = 0 } = answer?.data.counts ?? {}
  const shown = (answer?.data.pools ?? [])
    .flatMap(({ name, targets }) => targets.map((target) => ({ pool: name, ...target })))
    .slice(0, linesMax)
  return (
    <section>
      <h2>Targets</h2>
      <Problem text={problem} waits={answer === null} />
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
            <State of={up > 0 ? 'good' : 'off'}>
              {up + down + unknown === 0 ? 'No targets' : `${countText(up)} of ${countText(up + down + unknown)} up`}
            </State>
          </a>
          {unknown > 0 && <span class="quiet">{countText(unknown)} not scraped yet</span>}
        </p>
      )}
    </section>
  )
}

function Dashboards() {
  const { answer, problem } = useApi<readonly ListedDashboard[]>('api/promhive/dashboards_with_data', {}, 30_000)
  const all = answer?.data ?? []
  return (
    <section>
      <h2>Dashboards with data</h2>
      <Problem text={problem} waits={answer === null} />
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
    </section>
  )
}

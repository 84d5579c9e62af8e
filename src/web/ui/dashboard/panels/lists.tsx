// Panels that list active alerts or dashboards of this server.
import { CircleCheck, LayoutDashboard } from 'lucide'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { AlertsData } from '../../../../../protocols/http/prometheus-responses.ts'
import type { DashboardList } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { isReliable, useApi } from '../../server/load.ts'
import { Icon } from '../../design/icon.tsx'
import { Labels } from '../../design/labels.tsx'
import { State } from '../../design/state.tsx'
import { agoText, alertLink, seriesText } from '../../text.ts'
import { settlePatterns } from '../patterns/patterns.ts'
import { ruleOf, selectAlerts, type Alert } from './alert-filter.ts'
import { Message } from './message.tsx'
import styles from './panel-text.module.css'
import type { PanelProps } from './props.ts'
import { inExpression, readable } from '../variables/variables.ts'
import { readMatchers } from '../../alerts/matchers.ts'
import { followed } from '../links.ts'

const entriesMax = 100
const textLengthMax = 200

export function AlertsPanel({ panel, scope }: PanelProps) {
  const loaded = useApi<AlertsData>('api/v1/alerts', { everyMs: 30_000 })
  const configured = panel.options.alertList!
  // Inserts the values of the dashboard's variables (`scope`) into the panel's filters
  const options = {
    ...configured,
    name: readable(configured.name, scope),
    labels: inExpression(configured.labels, scope),
  }
  const active = loaded.answer?.data.alerts ?? []
  const alerts = selectAlerts(active, options)

  const [, setSettledCount] = useState(0)
  // Regular expressions of the filter that may be slow run in a worker. Renders again when their results have arrived
  useLayoutEffect(() => {
    void settlePatterns().then((hasNewResults) => {
      if (hasNewResults) setSettledCount((count) => count + 1)
    })
  })

  // An outdated or incomplete response does not prove that there are no alerts
  const canShowResult = isReliable(loaded) || alerts.length > 0

  const renderResult = () => {
    if (options.showsCount)
      return (
        <b class={styles.count} title="Rules with matching alerts">
          {new Set(alerts.map(ruleOf)).size}
        </b>
      )
    if (alerts.length > 0) return <AlertGroups alerts={alerts} rulesMax={options.rulesMax} groupBy={options.groupBy} />
    return <Message icon={CircleCheck} title={active.length === 0 ? 'No alert is active.' : 'No alert matches.'} />
  }

  return (
    <div class={styles.list} tabIndex={0} role="group" aria-label="Alerts">
      {readMatchers(options.labels) === null && (
        <p class="quiet small">not shown: the invalid filter {options.labels.slice(0, textLengthMax)}</p>
      )}
      {canShowResult && renderResult()}
    </div>
  )
}

function AlertGroups({
  alerts,
  rulesMax,
  groupBy,
}: Readonly<{ alerts: readonly Alert[]; rulesMax: number; groupBy: readonly string[] }>) {
  const allRules = [...new Set(alerts.map(ruleOf))]
  // A `rulesMax` of 0 means that the panel sets no limit
  const listedRules = new Set(allRules.slice(0, rulesMax || entriesMax))
  const listed = alerts.filter((alert) => listedRules.has(ruleOf(alert))).slice(0, entriesMax)
  const groups = Map.groupBy(listed, ({ labels }) => groupBy.map((name) => `${name}=${labels[name] ?? ''}`).join(', '))

  return (
    <>
      {Array.from(groups, ([heading, members]) => (
        <ul key={heading}>
          {heading !== '' && (
            <li>
              <b>{heading.slice(0, textLengthMax)}</b>
            </li>
          )}
          {members.map((alert) => (
            <AlertEntry key={seriesText(alert.labels)} alert={alert} />
          ))}
        </ul>
      ))}
      {alerts.length > listed.length && <p class="quiet">{alerts.length - listed.length} more</p>}
    </>
  )
}

const AlertEntry = ({ alert }: Readonly<{ alert: Alert }>) => (
  <li>
    <State of={alert.state === 'firing' ? 'bad' : 'waiting'} isBadge>
      {alert.state}
    </State>
    <a href={alertLink(alert.labels)}>{ruleOf(alert).slice(0, textLengthMax)}</a>
    <Labels labels={alert.labels} without={['alertname']} />
    <span class="quiet push">{agoText(alert.activeAt)}</span>
  </li>
)

export function DashboardsPanel({ panel, scope, time }: PanelProps) {
  const { answer } = useApi<DashboardList>('api/promhive/dashboards')
  const { search = '', tags = [], limit = 30, keepsTime = false, keepsVariables = false } = panel.options
  const matching = (answer?.data.dashboards ?? []).filter(
    (dashboard) =>
      tags.every((tag) => dashboard.tags.includes(tag)) &&
      dashboard.title.toLowerCase().includes(readable(search, scope).toLowerCase()),
  )
  /** Builds Grafana's link to a dashboard, which `followed` converts to that of this application. */
  const linkTo = (uid: string) =>
    followed({ title: '', url: `d/${encodeURIComponent(uid)}`, tags: [], keepsTime, keepsVariables }, scope, time)

  return (
    <div class={styles.list} tabIndex={0} role="group" aria-label="Dashboards">
      <ul>
        {matching.slice(0, limit).map(({ uid, title }) => (
          <li key={uid}>
            <Icon of={LayoutDashboard} class="quiet" />
            <a href={linkTo(uid)!.href}>{title}</a>
          </li>
        ))}
      </ul>
      {answer !== null && matching.length === 0 && <Message title="No dashboard matches." />}
    </div>
  )
}

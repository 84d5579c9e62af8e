// Panels that list active alerts or dashboards of this server.
import { CircleCheck, LayoutDashboard } from 'lucide'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { AlertsData } from '../../../../protocols/http/prometheus-responses.ts'
import type { DashboardList } from '../../../../protocols/http/dashboards.ts'
import { isReliable, useApi } from '../../server/load.ts'
import { Icon } from '../../design/icon.tsx'
import { Labels } from '../../design/labels.tsx'
import { State } from '../../design/state.tsx'
import { agoText, alertLink, seriesText } from '../../text.ts'
import { settlePatterns } from '../patterns/patterns.ts'
import { matchesAlertFilter } from './alert-filter.ts'
import { Message } from './message.tsx'
import styles from './panel-text.module.css'
import type { PanelProps } from './props.ts'
import { inExpression } from '../variables/variables.ts'

const entriesMax = 100

export function AlertsPanel({ panel, scope }: PanelProps) {
  const loaded = useApi<AlertsData>('api/v1/alerts', {}, 30_000)
  const filter = inExpression(panel.options.search ?? '', scope)
  const alerts = (loaded.answer?.data.alerts ?? []).filter(({ labels }) => matchesAlertFilter(labels, filter))
  const [, setSettled] = useState(0)
  // A pattern that runs in the worker has its result at the next rendering
  useLayoutEffect(() => void settlePatterns().then((hasRun) => hasRun && setSettled((count) => count + 1)))
  return (
    <div class={styles.list} tabIndex={0} role="group" aria-label="Alerts">
      {isReliable(loaded) && alerts.length === 0 && <Message icon={CircleCheck} title="No alert is active." />}
      <ul>
        {alerts.slice(0, entriesMax).map(({ labels, state, activeAt }) => {
          const { alertname = '', ...rest } = labels
          return (
            <li key={seriesText(labels)}>
              <State of={state === 'firing' ? 'bad' : 'waiting'} isBadge>
                {state}
              </State>
              <a href={alertLink(labels)}>{alertname.slice(0, 200)}</a>
              <Labels labels={rest} />
              <span class="quiet push">{agoText(activeAt)}</span>
            </li>
          )
        })}
      </ul>
      {alerts.length > entriesMax && <p class="quiet">{alerts.length - entriesMax} more</p>}
    </div>
  )
}

export function DashboardsPanel({ panel }: PanelProps) {
  const { answer } = useApi<DashboardList>('api/promhive/dashboards')
  const { search = '', tags = [], limit = 30 } = panel.options
  const found = (answer?.data.dashboards ?? []).filter(
    (one) => tags.every((tag) => one.tags.includes(tag)) && one.title.toLowerCase().includes(search.toLowerCase()),
  )
  return (
    <div class={styles.list} tabIndex={0} role="group" aria-label="Dashboards">
      <ul>
        {found.slice(0, limit).map(({ uid, title }) => (
          <li key={uid}>
            <Icon of={LayoutDashboard} class="quiet" />
            <a href={`dashboard?${new URLSearchParams({ uid }).toString()}`}>{title}</a>
          </li>
        ))}
      </ul>
      {answer !== null && found.length === 0 && <Message title="No dashboard matches." />}
    </div>
  )
}

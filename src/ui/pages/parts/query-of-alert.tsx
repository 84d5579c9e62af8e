// Links in notifications lead to an alert's expression. This adds a link to the alert's page, which is more useful.
import { Fragment } from 'preact'
import type { RulesData } from '../../../../protocols/http/prometheus-responses.ts'
import { useApi } from '../../server/load.ts'
import { alertLink, commonLabels, seriesText } from '../../text.ts'

const shownMax = 3

export function OfAlert({ expr }: { expr: string }) {
  const groups = useApi<RulesData>('api/v1/rules', { type: 'alert' }).answer?.data.groups ?? []
  const rule = groups.flatMap((group) => group.rules).find((one) => one.type === 'alerting' && one.query === expr)
  if (rule?.type !== 'alerting') return null
  const alerts = rule.alerts ?? []
  const same = new Set(Object.keys(commonLabels(alerts.map(({ labels }) => labels))))
  return (
    <p class="notice">
      The alert <b class="name">{rule.name}</b> has this expression.{' '}
      {alerts.length > shownMax ? (
        <a href={`alerts?${new URLSearchParams({ search: rule.name }).toString()}`}>Its {alerts.length} alerts</a>
      ) : alerts.length === 0 ? (
        <a href={alertLink({ alertname: rule.name })}>It does not fire now: its story</a>
      ) : (
        <>
          {alerts.length === 1 ? '' : 'Active now: '}
          {alerts.map(({ labels }, i) => (
            <Fragment key={i}>
              {i > 0 && ', '}
              <a class="name" href={alertLink(labels)}>
                {alerts.length === 1 ? 'Its story' : seriesText(labels, same)}
              </a>
            </Fragment>
          ))}
        </>
      )}
    </p>
  )
}

// Links in notifications lead to an alert's expression, as in Prometheus. Above such a query, this shows the latest
// incidents of the rules with that expression, which tell the user more.
import type { IncidentList } from '../../../../../protocols/http/incidents.ts'
import type { RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { escapedRegex } from '../../alerts/matchers.ts'
import { IncidentRows } from '../../incidents/incident-rows.tsx'
import { incidentsApi, listLink } from '../../incidents/incident-text.ts'
import { Notice } from '../../design/notice.tsx'
import { useNow } from '../../server/clock.ts'
import { useApi } from '../../server/load.ts'
import { countText } from '../../text.ts'

const shownMax = 3
const lookbackDays = 30
const daySeconds = 86_400

export function OfAlert({ expr }: { expr: string }) {
  const { answer } = useApi<RulesData>('api/v1/rules', { parameters: { type: 'alert', exclude_alerts: 'true' } })
  const rules = (answer?.data.groups ?? []).flatMap((group) => group.rules)
  const alertNames = [...new Set(rules.filter(({ query }) => query === expr).map(({ name }) => name))]

  const search = `{alertname=~${JSON.stringify(alertNames.map(escapedRegex).join('|'))}}`
  const now = useNow(30_000)
  const start = String(Math.floor(now / 1000) - lookbackDays * daySeconds)
  const filter = { 'match[]': search, state: ['firing', 'resolved'] }
  const list = useApi<IncidentList>(incidentsApi, {
    parameters: filter,
    liveParameters: { start },
    isEnabled: alertNames.length > 0,
  }).answer?.data
  if (list === undefined) return null

  // An incident is one occurrence of an alert. Its `endMs` is null while it lasts
  const firingFirst = list.incidents.toSorted((a, b) => Number(a.endMs !== null) - Number(b.endMs !== null))
  return (
    <>
      <Notice kind="info">
        The alert <b class="name">{alertNames.join(', ')}</b> has this expression.{' '}
        {list.total === 0 && `It has no incidents in the last ${lookbackDays} days.`}
        {list.total > shownMax && (
          <a href={listLink({ search, last: `${lookbackDays}d` })}>All {countText(list.total)} incidents</a>
        )}
      </Notice>
      <IncidentRows incidents={firingFirst.slice(0, shownMax)} now={now} />
    </>
  )
}

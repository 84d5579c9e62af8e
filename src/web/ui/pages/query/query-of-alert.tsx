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
const days = 30

export function OfAlert({ expr }: { expr: string }) {
  const groups =
    useApi<RulesData>('api/v1/rules', { parameters: { type: 'alert', exclude_alerts: 'true' } }).answer?.data.groups ??
    []
  const names = [
    ...new Set(groups.flatMap((group) => group.rules).flatMap(({ query, name }) => (query === expr ? [name] : []))),
  ]
  const search = `{alertname=~${JSON.stringify(names.map(escapedRegex).join('|'))}}`
  const now = useNow(30_000)
  const start = String(Math.floor(now / 1000) - days * 86_400)
  const filter = { 'match[]': search, state: ['firing', 'resolved'] }
  const list = useApi<IncidentList>(incidentsApi, {
    parameters: filter,
    liveParameters: { start },
    isEnabled: names.length > 0,
  }).answer?.data
  if (list === undefined) return null
  // An incident is one occurrence of an alert. Its `endMs` is null while it lasts
  const firingFirst = list.incidents.toSorted((a, b) => Number(a.endMs !== null) - Number(b.endMs !== null))
  return (
    <>
      <Notice kind="info">
        The alert <b class="name">{names.join(', ')}</b> has this expression.{' '}
        {list.total === 0 && `It has no incidents in the last ${days} days.`}
        {list.total > shownMax && (
          <a href={listLink({ search, last: `${days}d` })}>All {countText(list.total)} incidents</a>
        )}
      </Notice>
      <IncidentRows incidents={firingFirst.slice(0, shownMax)} now={now} />
    </>
  )
}

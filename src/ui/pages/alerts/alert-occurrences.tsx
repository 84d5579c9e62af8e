// The incidents of an alert in the last thirty days.
import type { IncidentList } from '../../../../protocols/http/incidents.ts'
import { selectorOf } from '../../alerts/alerts-of-alertmanager.ts'
import { IncidentRows } from '../../incidents/incident-rows.tsx'
import { listLink } from '../../incidents/incident-text.ts'
import { isReliable, type LoadedApi } from '../../server/load.ts'
import { countText, type LabelSet } from '../../text.ts'

export const occurrenceDays = 30
const shownMax = 10

export function Occurrences({ list, labels, now }: { list: LoadedApi<IncidentList>; labels: LabelSet; now: number }) {
  const { incidents = [], total = 0 } = list.answer?.data ?? {}
  const fired = incidents.filter(({ firedMs }) => firedMs !== null)
  const count = total - (incidents.length - fired.length)
  if (count === 0) return isReliable(list) ? <p class="quiet">It did not fire.</p> : null
  return (
    <>
      <p class="quiet">
        It fired {count === 1 ? 'once' : `${countText(count)} times`}.{' '}
        {count > shownMax && <a href={listLink({ search: selectorOf(labels), last: `${occurrenceDays}d` })}>Show all</a>}
      </p>
      <IncidentRows incidents={fired.slice(0, shownMax)} now={now} without={Object.keys(labels)} />
    </>
  )
}

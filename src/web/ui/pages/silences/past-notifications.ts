// Says how much a silence would have suppressed in the last week.
import type { DecisionsResponse } from '../../../../../protocols/http/decision-responses.ts'
import type { NotificationCount } from '../../../../../protocols/http/incidents.ts'
import { largest } from '../../../../core/base/extremes.ts'
import { weekMs } from '../../../../core/base/time/units.ts'
import { matcherText, selectorText, type Matcher } from '../../alerts/matchers.ts'
import { incidentsApi } from '../../incidents/incident-text.ts'
import { serves } from '../../navigation/address.ts'
import { callApi } from '../../server/api.ts'
import { nowMs } from '../../server/clock.ts'
import { clockText, countText } from '../../text.ts'

/** '' if nothing was sent. `serves` is the kind of server that has delivered this page. */
export const pastNotifications = (matchers: readonly Matcher[], signal: AbortSignal): Promise<string> =>
  serves === 'alertmanager'
    ? lastNotification(matchers.map(matcherText), signal)
    : recordedNotifications(matchers, signal)

async function recordedNotifications(matchers: readonly Matcher[], signal: AbortSignal): Promise<string> {
  const filter = { 'match[]': selectorText(matchers), start: String((nowMs() - weekMs) / 1000) }
  const { data, warnings } = await callApi<NotificationCount>(`${incidentsApi}/notifications`, filter, signal)
  if (data.lastMs === null) return ''

  const atLeastText = data.isComplete && warnings.length === 0 ? '' : 'At least '
  const subjectText = data.count === 1 ? '1 notification was' : `${countText(data.count)} notifications were`
  return `${atLeastText}${subjectText} sent for such alerts in the last week, the last at ${clockText(data.lastMs)}.`
}

/**
 * An Alertmanager may have no record of incidents. Its own history is too short for a count, so this names only the
 * last notification.
 */
async function lastNotification(filter: readonly string[], signal: AbortSignal): Promise<string> {
  const { data } = await callApi<DecisionsResponse>('api/promhive/decisions', { filter }, signal)
  const sent = data.groups.flatMap(({ decisions }) => decisions).filter(({ decision }) => decision === 'sent')
  // Equal decisions in a row are merged into one entry, which lasts from `at` to `lastAt`
  const lastMs = largest(sent.map(({ at, lastAt = at }) => Date.parse(lastAt)))
  return sent.length === 0 ? '' : `The last notification for such alerts was sent at ${clockText(lastMs)}.`
}

// `explain`: shows why somebody was notified, or why not. Uses /api/promhive/decisions, which only Promhive's
// Alertmanager has.
import type { DecisionResponse, DecisionsResponse } from '../../../protocols/http/decision-responses.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject, labelPairs } from '../../core/model/labels.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { Refusal } from './client.ts'
import { filterParameters } from './matchers.ts'
import type { Session } from './session.ts'

/** `words` are matchers for alerts. `group` is the key of an alert group, or '' for any group. */
export async function explain(words: readonly string[], group: string, json: boolean, session: Session): Promise<void> {
  const filters = filterParameters(words, session.mode)
  if (filters.length === 0 && group === '')
    throw new PromhiveError('BAD_REQUEST', 'which alert? Give matchers, or --group with its key')

  const parameters = group === '' ? filters : [...filters, ['group', group] as const]
  let response: DecisionsResponse
  try {
    response = await session.client().get<DecisionsResponse>('/api/promhive/decisions', parameters)
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.status !== 404) throw thrown
    throw new PromhiveError('NOT_FOUND', 'this Alertmanager does not keep its decisions: explain needs one of Promhive')
  }

  if (json) return session.io.print(JSON.stringify(response))
  if (response.groups.length === 0)
    return session.io.print('There are no decisions about such an alert: it never arrived, or they have been deleted.')
  session.io.print(response.groups.map(groupText).join('\n'))
  if (response.groupsLeftOut > 0)
    session.io.print(`\n… and ${response.groupsLeftOut} more groups: use narrower matchers`)
}

/** `nextLookAt` is when the alert group next decides whether to notify; null if the group no longer exists. */
function groupText({ group, receiver, nextLookAt, decisions }: DecisionsResponse['groups'][number]): string {
  const state =
    nextLookAt === null
      ? 'deleted: all its alerts were resolved'
      : `receiver ${receiver ?? '?'}, looked at next ${nextLookAt}`
  return [`Group ${oneLine(group)}`, `  ${oneLine(state)}`, ...decisions.map(decisionText)].join('\n')
}

/** How many alerts are listed below one decision. */
const listedAlertsMax = 3

/** One line for the decision, followed by a line for each of its first alerts. */
function decisionText({
  decision,
  at,
  lastAt,
  times,
  receiver,
  why,
  alerts,
  alertsLeftOut = 0,
}: DecisionResponse): string {
  const repetitions = times === undefined ? '' : ` (${times} times, last ${lastAt ?? ''})`
  const toReceiver = receiver === undefined ? '' : ` ${receiver}`
  const reason = why === undefined ? '' : `: ${oneLine(why)}`
  const headline = `  ${at}  ${decision}${toReceiver}${reason}${repetitions}`

  const alertLines = alerts.slice(0, listedAlertsMax).map(({ labels }) => labelsText(labels))
  const unlistedCount = alerts.length - alertLines.length + alertsLeftOut
  if (unlistedCount > 0) alertLines.push(`… and ${unlistedCount} more`)
  return [headline, ...alertLines.map((line) => `      ${oneLine(line)}`)].join('\n')
}

function labelsText(labels: Readonly<Record<string, string>>): string {
  const pairs = Array.from(labelPairs(labelsFromObject(labels)), ([name, value]) => `${name}=${JSON.stringify(value)}`)
  return `{${pairs.join(', ')}}`
}

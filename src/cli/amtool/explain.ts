// `explain`: shows why somebody was notified, or why not. Uses /api/promhive/decisions, which only Promhive's
// Alertmanager has.
import type { DecisionResponse, DecisionsResponse } from '../../../protocols/http/decision-responses.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject, labelPairs } from '../../core/model/labels.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { Refusal } from './client.ts'
import { filtersOf } from './matchers.ts'
import type { Session } from './session.ts'

/** `words` are matchers for alerts. `group` is the key of an alert group, or '' for any group. */
export async function explain(words: readonly string[], group: string, json: boolean, session: Session): Promise<void> {
  const filters = filtersOf(words, session.mode).map((filter) => ['filter', filter] as const)
  if (filters.length === 0 && group === '')
    throw new PromhiveError('BAD_REQUEST', 'which alert? Give matchers, or --group with its key')

  let found: DecisionsResponse
  try {
    found = await session
      .client()
      .get<DecisionsResponse>('/api/promhive/decisions', [
        ...filters,
        ...(group === '' ? [] : [['group', group] as const]),
      ])
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.status !== 404) throw thrown
    throw new PromhiveError('NOT_FOUND', 'this Alertmanager does not keep its decisions: explain needs one of Promhive')
  }

  if (json) return session.io.print(JSON.stringify(found))
  if (found.groups.length === 0)
    return session.io.print('There are no decisions about such an alert: it never arrived, or they have been deleted.')
  session.io.print(found.groups.map(groupText).join('\n'))
  if (found.groupsLeftOut > 0) session.io.print(`\n… and ${found.groupsLeftOut} more groups: use narrower matchers`)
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
const namesMax = 3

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
  const names = alerts
    .slice(0, namesMax)
    .map(
      ({ labels }) =>
        `{${Array.from(labelPairs(labelsFromObject(labels)), ([name, value]) => `${name}=${JSON.stringify(value)}`).join(', ')}}`,
    )
  const more = alerts.length - names.length + alertsLeftOut
  const alertLines = [...names, ...(more > 0 ? [`… and ${more} more`] : [])]
    .map((line) => `\n      ${oneLine(line)}`)
    .join('')
  return `  ${at}  ${decision}${receiver === undefined ? '' : ` ${receiver}`}${why === undefined ? '' : `: ${oneLine(why)}`}${repetitions}${alertLines}`
}

// `promhive amtool alert query` and `alert add`. `words` are the matchers or labels on the command line.
import { PromhiveError } from '../../core/base/errors.ts'
import { parseMoment } from '../../core/model/moment.ts'
import type { ListedAlert } from './client.ts'
import { filterParameters, matcherTexts, parsePairs } from './matchers.ts'
import type { Session } from './session.ts'

/** The states of the alerts to list. `receiver` is a regular expression, or '' for all receivers. */
export type AlertQuery = Readonly<{
  inhibited: boolean
  silenced: boolean
  active: boolean
  unprocessed: boolean
  receiver: string
}>

export async function queryAlerts(words: readonly string[], query: AlertQuery, session: Session): Promise<void> {
  const { inhibited, silenced, unprocessed } = query
  const asksForOtherState = inhibited || silenced || unprocessed
  const active = query.active || !asksForOtherState
  const states = Object.entries({ active, inhibited, silenced, unprocessed }).map(
    ([name, wanted]) => [name, String(wanted)] as const,
  )
  const receiver = query.receiver === '' ? [] : [['receiver', query.receiver] as const]

  const client = session.client()
  const parameters = [...states, ...receiver, ...filterParameters(words, session.mode)]
  const alerts = await client.get<ListedAlert[]>('/api/v2/alerts', parameters)
  session.io.write(session.printer.alerts(alerts))
}

/** A flag that is not given is ''. `annotation` has the `name=value` words of the repeated flag. */
export type AlertToAdd = Readonly<{ generatorUrl: string; start: string; end: string; annotation: readonly string[] }>

export async function addAlert(
  words: readonly string[],
  { generatorUrl, start, end, annotation }: AlertToAdd,
  session: Session,
): Promise<void> {
  const alert = {
    labels: parsePairs(matcherTexts(words, session.mode), session.mode, 'labels'),
    annotations: parsePairs(annotation, session.mode, 'annotations'),
    generatorURL: generatorUrl,
    ...(start !== '' && { startsAt: readTime(start) }),
    ...(end !== '' && { endsAt: readTime(end) }),
  }
  await session.client().post('/api/v2/alerts', [alert])
}

/** Checks a time in RFC 3339, and returns it unchanged. */
export function readTime(text: string): string {
  if (parseMoment(text) === null)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot read ${JSON.stringify(text)}: a time is written 2006-01-02T15:04:05-07:00`,
    )
  return text
}

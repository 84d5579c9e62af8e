// `incident query`, `summary` and `show`: the record of incidents, which a Promhive server and its embedded
// Alertmanager both offer. `words` are the matchers on the command line.
import { dataEndText, isRemoval } from '../../../protocols/http/incident-text.ts'
import {
  incidentsPath,
  type IncidentList,
  type IncidentSummary,
  type ListedIncident,
} from '../../../protocols/http/incidents.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { roundedDuration } from '../../analysis/incidents/markdown.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { labelsFromObject, printLabels, quote, withLabel } from '../../core/model/labels.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { Refusal, type Parameters } from './client.ts'
import { layOutColumns } from './columns.ts'
import { parseMatchers } from './matchers.ts'
import type { Session } from './session.ts'

export type IncidentFlags = Readonly<{
  since: string
  until: string
  receiver: string
  state: readonly string[]
  undelivered: boolean
  limit: string
  after: string
  timezone: string
}>

/** Gets a path below that of the incidents, and prints the response's warnings. Parameters that are '' are left out. */
async function request<T>(session: Session, path: string, parameters: Parameters = []): Promise<T> {
  try {
    const given = parameters.filter(([, value]) => value !== '')
    const { data, warnings = [] } = await session
      .client()
      .get<{ data?: T; warnings?: string[] }>(incidentsPath + path, given)
    if (data === undefined)
      throw new PromhiveError('UNAVAILABLE', 'the response has no incidents: is this a Promhive server?')
    for (const warning of warnings) session.io.printError(`Warning: ${oneLine(warning)}`)
    return data
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.status !== 404) throw thrown
    // Status 404 means either an unknown incident, or a server that lacks the whole API
    if (thrown.message.includes('there is no incident')) throw thrown
    throw new PromhiveError(
      'NOT_FOUND',
      'this Alertmanager has no record of incidents: give the URL of `promhive serve`',
    )
  }
}

function incidentParameters(
  words: readonly string[],
  { since, until, receiver, state, undelivered }: IncidentFlags,
  session: Session,
): Parameters {
  // A duration such as 12h means that long ago. Any other text is passed on for the server to parse as a time
  const timeParameter = (text: string): string => {
    const { ms, problem } = parseDuration(text)
    return problem === null ? String((session.nowMs() - ms) / 1000) : text
  }
  const matchers = parseMatchers(words, session.mode).map(
    ({ name, kind, value }) => `${quote(name)}${kind}${quote(value)}`,
  )
  const selector = matchers.length === 0 ? '' : `{${matchers.join(',')}}`
  const states = state.map((value) => ['state', value] as const)
  return [
    ['start', timeParameter(since)],
    ['end', timeParameter(until)],
    ['match[]', selector],
    ['receiver', receiver],
    ['undelivered', undelivered ? 'true' : ''],
    ...states,
  ]
}

const zoneOf = ({ timezone }: Pick<IncidentFlags, 'timezone'>): string =>
  timezone || new Intl.DateTimeFormat().resolvedOptions().timeZone

function table(rows: readonly (readonly (string | number)[])[]): string {
  const lines = rows.map((row) => row.map((cell) => oneLine(String(cell))).join('\t'))
  return layOutColumns(lines.join('\n'))
}

function incidentRow(incident: ListedIncident, session: Session): string[] {
  const { id, labels, state, startMs, firedMs, endMs, dataEnd, receivers, failedReceivers = [] } = incident
  const endedState = isRemoval(dataEnd) ? 'removed' : 'data-ended'
  // `firedMs` is null if the alert has only been pending
  const sinceMs = firedMs ?? startMs
  const untilMs = endMs ?? session.nowMs()
  const otherLabels = withLabel(labelsFromObject(labels), 'alertname', '')
  return [
    id,
    labels['alertname'] ?? '',
    // `dataEnd` is set if the alert was resolved because its data stopped, and not by a recovery
    dataEnd === undefined ? state : endedState,
    session.printer.date(new Date(sinceMs).toISOString()),
    roundedDuration(Math.max(0, untilMs - sinceMs)),
    [...receivers, ...failedReceivers.map((name) => `FAILED:${name}`)].join(','),
    printLabels(otherLabels),
  ]
}

function warnOfUndelivered(count: number, { io }: Session): void {
  if (count === 0) return
  const incidents = count === 1 ? 'one incident' : `${count} incidents`
  io.printError(`Not delivered: the notifications of ${incidents} failed. \`incident show ID\` says why`)
}

export async function queryIncidents(
  words: readonly string[],
  flags: IncidentFlags,
  json: boolean,
  session: Session,
): Promise<void> {
  const page = [
    ['limit', flags.limit],
    ['after', flags.after],
  ] as const
  const listPath = ''
  const list = await request<IncidentList>(session, listPath, [...incidentParameters(words, flags, session), ...page])
  if (json) return session.io.print(JSON.stringify(list))

  const rows = list.incidents.map((incident) => incidentRow(incident, session))
  session.io.print(table([['ID', 'Alertname', 'State', 'Since', 'Duration', 'Notified', 'Labels'], ...rows]))

  for (const { id, dataEnd } of list.incidents)
    if (dataEnd !== undefined) session.io.printError(oneLine(`The data of ${id} ended: ${dataEndText(dataEnd)}`))
  warnOfUndelivered(list.incidents.filter(({ failedReceivers }) => failedReceivers !== undefined).length, session)
  if (list.next !== null) session.io.printError(`There are ${list.total} in all. The next page: --after=${list.next}`)
}

export async function summarizeIncidents(
  words: readonly string[],
  flags: IncidentFlags,
  json: boolean,
  session: Session,
): Promise<void> {
  const summary = await request<IncidentSummary>(session, '/summary', [
    ...incidentParameters(words, flags, session),
    ['timezone', zoneOf(flags)],
  ])
  if (json) return session.io.print(JSON.stringify(summary))

  const rows = [...summary.rules, { ...summary.total, name: 'Total' }].map((counts) => [
    counts.name,
    counts.incidents,
    counts.paged,
    counts.atNight,
    counts.short,
    roundedDuration(counts.firingMs),
  ])
  session.io.print(table([['Alertname', 'Incidents', 'Paged', 'At night', 'Under 5m', 'Fired for'], ...rows]))
  warnOfUndelivered(summary.total.undelivered ?? 0, session)
  if (summary.rulesLeftOut > 0) session.io.printError(`${summary.rulesLeftOut} more rules are counted in the total`)
}

export async function showIncident(
  id: string,
  flags: Pick<IncidentFlags, 'timezone'>,
  json: boolean,
  session: Session,
): Promise<void> {
  // `summary` and `notifications` are other endpoints below the same path
  if (!/^[\w-]+$/.test(id) || ['summary', 'notifications'].includes(id))
    throw new PromhiveError('BAD_REQUEST', `${quote(id)} is not the id of an incident`)
  if (json) return session.io.print(JSON.stringify(await request(session, `/${id}`)))
  session.io.write(await request<string>(session, `/${id}/markdown`, [['timezone', zoneOf(flags)]]))
}

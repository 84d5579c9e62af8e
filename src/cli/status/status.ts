// `promhive status`: what the overview of the web application says, in a few lines. It fails only if the server does
// not respond.
import { isDeepStrictEqual } from 'node:util'
import {
  blindSpotsPath,
  everyKindFirst,
  keepsSamplesUnstored,
  type BlindSpot,
  type BlindSpotsResponse,
} from '../../../protocols/http/blind-spots.ts'
import {
  incidentsPath,
  type Incident,
  type IncidentList,
  type ListedIncident,
} from '../../../protocols/http/incidents.ts'
import type { RulesData, RuntimeInfoData } from '../../../protocols/http/prometheus-responses.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { pausedTargetAnnotation } from '../../core/model/alerts/paused-target.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import { ApiClient } from '../tool/api-client.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { allUnknown, checkSections, type Get, type ScrapedTarget, type Section } from './checks.ts'

export type StatusFlags = Readonly<{ url: string; 'http.config.file': string }>

type Target = ScrapedTarget & Readonly<{ health: string; lastError: string }>
type Notice = Readonly<{ text: string; active: boolean }>

const shownLinesMax = 10
const timeoutMs = 20_000

export async function printStatus(flags: StatusFlags, io: ToolIo): Promise<void> {
  const client = new ApiClient(
    { url: flags.url, httpConfigFile: flags['http.config.file'], headers: {} },
    toolPorts.http,
    io,
  )
  const get = async <T>(path: string, parameters: Readonly<Record<string, string>> = {}): Promise<T> => {
    const { data, warnings } = await client.request('GET', path, Object.entries(parameters), timeoutMs)
    for (const warning of warnings) io.printError(`Warning: ${oneLine(warning)}`)
    return data as T
  }
  const printSection = (title: string, lines: readonly string[], total = lines.length): void => {
    io.print(title)
    for (const line of lines.slice(0, shownLinesMax)) io.print(`  ${oneLine(line)}`)
    if (total > shownLinesMax) io.print(`  and ${total - shownLinesMax} more`)
  }

  const url = redactUrl(flags.url)
  try {
    const { activeTargets } = await get<{ activeTargets: readonly Target[] }>('/api/v1/targets', { state: 'active' })
    const firing = await get<IncidentList>(incidentsPath, { state: 'firing', limit: String(shownLinesMax) })
    // Only its `total` is used: the number of firing alerts whose notification has failed
    const undelivered = await get<IncidentList>(incidentsPath, { state: 'firing', undelivered: 'true', limit: '1' })
    const notices = (await get<readonly Notice[] | null>('/api/v1/notifications')) ?? []
    const blindSpots = await fetchBlindSpots(client)
    const checks = await currentChecks(get, url, activeTargets, blindSpots?.data ?? [])

    const activeNotices = notices.filter(({ active }) => active).map(({ text }) => text)
    printSection(`The server at ${url} is running.`, activeNotices)

    // Blind spots come first, because everything below may be wrong meanwhile
    if (blindSpots !== null && blindSpots.data.length > 0) {
      const { data, omitted } = blindSpots
      const total = data.length + omitted
      const lines = everyKindFirst(data).map(({ id, message }) => `${id} ${message}`)
      printSection(`Blind spots: ${total}`, lines, total)
      io.print('  If one is on purpose: promhive dismiss ID')
    }

    const up = activeTargets.filter(({ health }) => health === 'up')
    const down = activeTargets.filter(({ health }) => health === 'down')
    const unscrapedCount = activeTargets.length - up.length - down.length
    const unscrapedNote = unscrapedCount === 0 ? '' : `, ${unscrapedCount} not scraped yet`
    printSection(`Targets: ${up.length} of ${activeTargets.length} up${unscrapedNote}`, down.map(targetLine))

    for (const { title, lines } of checks) printSection(title, lines)

    const undeliveredNote = undelivered.total === 0 ? '' : `, ${undelivered.total} not delivered`
    const incidents = await withCurrentAnnotations(firing.incidents, client)
    const lines = await Promise.all(incidents.map(async (one) => incidentLine(one) + (await inhibitionNote(one, get))))
    printSection(`Alerts: ${firing.total} firing${undeliveredNote}`, lines, firing.total)

    const notes = everyKindFirst(blindSpots?.notes ?? []).map(({ message }) => message)
    if (notes.length > 0) printSection(`Notes that notify nobody: ${notes.length}`, notes)

    const { timeZoneData } = await get<RuntimeInfoData>('/api/v1/status/runtimeinfo', { time_zone_data: '1' })
    if (timeZoneData !== undefined) io.print(`Time zone data: ${oneLine(timeZoneData)}`)
  } catch (thrown) {
    throw new PromhiveError('UNAVAILABLE', `cannot get the status of ${url}: ${messageOf(thrown)}`, {}, thrown)
  } finally {
    await client.close()
  }
}

async function currentChecks(
  get: Get,
  url: string,
  targets: readonly Target[],
  blindSpots: readonly BlindSpot[],
): Promise<Section[]> {
  const faults = blindSpots.filter(({ labels }) => keepsSamplesUnstored(labels['cause']))
  // After the clock was set back, old results look like new ones
  if (faults.some(({ kind }) => kind === 'wrong-clock')) return [allUnknown]
  const faultSinceMs = faults.length === 0 ? null : largest(faults.map(({ since }) => Date.parse(since)))
  return checkSections(get, url, targets, faultSinceMs)
}

/** An incident has the annotations of the time when it fired, but a summary often quotes a value that has changed. */
async function withCurrentAnnotations(
  incidents: readonly ListedIncident[],
  client: ApiClient,
): Promise<ListedIncident[]> {
  const names = new Set(
    incidents.filter(({ source }) => source === 'rule').map(({ labels }) => labels['alertname'] ?? ''),
  )
  if (names.size === 0) return [...incidents]

  const parameters = Array.from(names, (name) => ['rule_name[]', name] as const)
  const { groups } = (await client.request('GET', '/api/v1/rules', parameters, timeoutMs)).data as RulesData
  const alerts = groups.flatMap(({ rules }) =>
    rules.flatMap((rule) => (rule.type === 'alerting' ? (rule.alerts ?? []) : [])),
  )
  return incidents.map((incident) => {
    const current = alerts.find(({ labels }) => isDeepStrictEqual(labels, incident.labels))
    return { ...incident, annotations: current?.annotations ?? incident.annotations }
  })
}

/** Null for a release before 0.10, which has no such list. */
async function fetchBlindSpots(client: ApiClient): Promise<BlindSpotsResponse | null> {
  try {
    return JSON.parse(new TextDecoder().decode(await client.download(blindSpotsPath, {}))) as BlindSpotsResponse
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.detail['httpStatus'] === 404) return null
    throw thrown
  }
}

/** The error is shown without the request's URL at its start. */
function targetLine({ labels: { instance = '', job = '' }, lastError }: Target): string {
  return `${instance} (${job}) is down: ${lastError.replace(/^Get "[^"]*": /, '')}`
}

function incidentLine({ labels, annotations, failedReceivers }: ListedIncident): string {
  const failure = failedReceivers === undefined ? '' : ` (not delivered to ${failedReceivers.join(', ')})`
  const summary = annotations['summary'] ?? labels['instance'] ?? ''
  const hold = pausedTargetAnnotation in annotations ? ' (its target is paused)' : ''
  return `${labels['alertname'] ?? ''} ${summary}${hold}${failure}`
}

/** Names the alert that has kept this one from being sent; '' if there is none. */
async function inhibitionNote(incident: ListedIncident, get: Get): Promise<string> {
  if (incident.notifications > 0 || incident.source === 'samples') return ''
  // The incident may have been merged with another since it was listed
  const details = await get<Incident>(`${incidentsPath}/${incident.id}`).catch(() => null)
  const source = details?.timeline.findLast((event) => event.kind === 'inhibited')?.by
  if (source === undefined) return ''
  // A tenant does not see the labels of other tenants' alerts
  const name = [source['alertname'] ?? 'another alert', source['instance']].filter(Boolean).join(' of ')
  return ` (not sent: inhibited by ${name})`
}

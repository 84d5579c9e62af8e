// `promhive report`: requests a report or a list of outages, and prints it. The notes of a table are part of it. Those
// of CSV and JSON go to standard error, so that a file has only data.
import {
  availabilityPath,
  outagesPath,
  type AvailabilityReport,
  type OutageList,
} from '../../../protocols/http/availability/reports.ts'
import { outageRecords, reportRecords } from '../../../protocols/http/availability/records.ts'
import { csvText } from '../../../protocols/http/csv.ts'
import { objectivesPath, type ObjectiveList } from '../../../protocols/http/availability/objectives.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { machineZoneName } from '../../core/base/time/zone-names.ts'
import { ApiClient, explainMissingRoute } from '../tool/api-client.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { notesOf, outageTable, reportTable, requestTable } from './tables.ts'

export type ReportFlags = Readonly<{
  month?: string
  since?: string
  until?: string
  timezone?: string
  team?: readonly string[]
  outages?: boolean
  output: 'table' | 'csv' | 'json'
  url: string
  'http.config.file': string
}>

const timeoutMs = 120_000

export async function printReport(targets: readonly string[], flags: ReportFlags, io: ToolIo): Promise<void> {
  if (flags.outages === true) return printOutages(targets, flags, io)

  const report = await request<AvailabilityReport>(availabilityPath, targets, flags, io)
  // Objectives for requests belong to no target
  const { objectives } =
    targets.length > 0 ? { objectives: [] } : await request<ObjectiveList>(objectivesPath, [], flags, io)
  const notes = notesOf(report, objectives, flags.team ?? [])
  if (flags.output === 'table')
    return printLines(
      [...reportTable(report), ...requestTable(objectives, report.period), ...(notes.length > 0 ? ['', ...notes] : [])],
      io,
    )

  io.write(flags.output === 'csv' ? csvText(reportRecords(report, objectives)) : jsonText({ ...report, objectives }))
  for (const note of notes) io.printError(oneLine(note))
}

async function printOutages(targets: readonly string[], flags: ReportFlags, io: ToolIo): Promise<void> {
  if (targets.length !== 1 || flags.team !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      '--outages needs one target and no team, as in: promhive report --outages shop',
    )

  const list = await request<OutageList>(outagesPath, targets, flags, io)
  if (flags.output === 'table') printLines(outageTable(list), io)
  else io.write(flags.output === 'csv' ? csvText(outageRecords(list)) : jsonText(list))
  if (list.total > list.outages.length)
    io.printError(`These are the newest ${list.outages.length} of ${list.total} outages. Use --until for earlier ones.`)
}

async function request<T>(path: string, targets: readonly string[], flags: ReportFlags, io: ToolIo): Promise<T> {
  const { month, since, until, team: teams = [] } = flags
  const timezone = flags.timezone ?? machineZoneName(toolPorts.clock.nowMs()) ?? 'UTC'
  const period = Object.entries({ month, since, until, timezone }).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  )
  // An unset variable of a script must not turn a month into the last 30 days
  const [emptyName] = period.find(([, value]) => value === '') ?? []
  if (emptyName !== undefined) throw new PromhiveError('BAD_REQUEST', `--${emptyName} is empty`)

  const parameters = [
    ...period,
    ...targets.map((target): [string, string] => ['target', target]),
    ...teams.map((team): [string, string] => ['team', team]),
  ]
  const client = new ApiClient(
    { url: flags.url, httpConfigFile: flags['http.config.file'], headers: {} },
    toolPorts.http,
    io,
  )
  const { data, warnings } = await client.request('GET', path, parameters, timeoutMs).catch(throwServerMessage)
  for (const warning of warnings) io.printError(`Warning: ${oneLine(warning)}`)
  return data as T
}

/** The messages of these routes are written for users, and need no type of error before them. */
function throwServerMessage(thrown: unknown): never {
  const message = thrown instanceof PromhiveError ? thrown.detail['error'] : undefined
  if (typeof message === 'string') throw new PromhiveError('UNAVAILABLE', message)
  return explainMissingRoute(thrown)
}

const jsonText = (data: unknown): string => `${JSON.stringify(data, null, 2)}\n`

function printLines(lines: readonly string[], io: ToolIo): void {
  for (const line of lines) io.print(line)
}

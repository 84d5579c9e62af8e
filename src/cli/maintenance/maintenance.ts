// `promhive maintenance list`, `mark` and `unmark`: clients of the API in protocols/http/availability/maintenance.ts.
import { userInfo } from 'node:os'
import { availabilityPath, type AvailabilityReport } from '../../../protocols/http/availability/reports.ts'
import {
  maintenanceLimits,
  maintenancePath,
  unmarkPath,
  type ListedMaintenance,
  type MaintenanceList,
  type MarkRequest,
  type UnmarkRequest,
} from '../../../protocols/http/availability/maintenance.ts'
import type { LabelMap } from '../../../protocols/http/prometheus-responses.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { table } from '../amtool/format.ts'
import { ApiClient, type ApiResponse } from '../tool/api-client.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { printTime, readTimeFlag, zoneOf } from './times.ts'

type CommonFlags = Readonly<{ url: string; 'http.config.file': string; timezone?: string }>
export type ListFlags = CommonFlags & Readonly<{ since?: string; until?: string; output: 'table' | 'json' }>
export type UnmarkFlags = CommonFlags & Readonly<{ reason: string; author?: string }>
export type MarkFlags = UnmarkFlags & Readonly<{ since: string; until: string; public?: string }>

const listedMsDefault = 30 * dayMs
const labelPair = /^([a-zA-Z_]\w*)=(.*)$/s

export async function listWindows(flags: ListFlags, io: ToolIo): Promise<void> {
  const zone = zoneOf(flags.timezone)
  const nowMs = toolPorts.clock.nowMs()
  const endMs = flags.until === undefined ? null : readTimeFlag('until', flags.until, zone, nowMs)
  const startMs =
    flags.since === undefined ? (endMs ?? nowMs) - listedMsDefault : readTimeFlag('since', flags.since, zone, nowMs)
  const parameters = Object.entries({ start: `${startMs / 1000}`, end: endMs === null ? '' : `${endMs / 1000}` })

  const response = await withClient(flags, io, (client) => client.request('GET', maintenancePath, parameters))
  const { windows } = dataOf<MaintenanceList>(response, io)
  if (flags.output === 'json') return io.print(JSON.stringify({ windows }))
  if (windows.length === 0) return io.print(`There is no maintenance since ${printTime(startMs, zone)}.`)

  const rows = windows.map((window) => [
    window.id,
    printTime(window.startMs, zone),
    printTime(window.endMs, zone),
    window.matchers,
    window.author,
    describe(window),
  ])
  io.write(table(['ID', 'FROM', 'UNTIL', 'COVERS', 'BY', 'REASON'], rows))
}

function describe({ reason, publicText, unmarked }: ListedMaintenance): string {
  if (unmarked !== null) return `${reason} (unmarked by ${unmarked.author}: ${unmarked.reason})`
  return publicText === null ? reason : `${reason} (public: ${publicText})`
}

export async function markWindows(words: readonly string[], flags: MarkFlags, io: ToolIo): Promise<void> {
  const zone = zoneOf(flags.timezone)
  const nowMs = toolPorts.clock.nowMs()
  const startMs = readTimeFlag('since', flags.since, zone, nowMs)
  const endMs = readTimeFlag('until', flags.until, zone, nowMs)
  if (endMs <= startMs) throw new PromhiveError('BAD_REQUEST', '--until must be after --since')

  await withClient(flags, io, async (client) => {
    for (const labels of await selectedLabels(words, startMs, client)) {
      const request: MarkRequest = {
        ...explanationOf(flags),
        labels,
        startMs,
        endMs,
        ...(flags.public !== undefined && { publicText: flags.public }),
      }
      const window = dataOf<ListedMaintenance>(await client.postJson(maintenancePath, request), io)
      io.print(oneLine(`Marked ${summaryOf(window, zone)}`))
    }
  })
}

/** One set of labels for each window. A target is identified by labels that stay when its team or keyword changes. */
async function selectedLabels(words: readonly string[], startMs: number, client: ApiClient): Promise<LabelMap[]> {
  const pairs = words.map((word) => labelPair.exec(word)).filter((match) => match !== null)
  if (pairs.length === words.length) {
    const labels = Object.fromEntries(pairs.map(([, name, value]) => [name!, value!.replace(/^"(.*)"$/s, '$1')]))
    if (Object.keys(labels).length < pairs.length) throw new PromhiveError('BAD_REQUEST', 'give each label only once')
    return [labels]
  }
  if (pairs.length > 0) throw new PromhiveError('BAD_REQUEST', 'give either targets or labels, not both')

  // The report knows former names, machines and removed targets, and refuses unknown ones
  const ageDays = Math.ceil((toolPorts.clock.nowMs() - startMs) / dayMs)
  const days = Math.min(Math.max(ageDays, 0) + 1, maintenanceLimits.keptDays)
  const parameters = [['days', `${days}`] as const, ...words.map((word) => ['target', word] as const)]
  const { targets } = (await client.request('GET', availabilityPath, parameters)).data as AvailabilityReport
  const identifying = (labels: LabelMap): LabelMap =>
    Object.fromEntries(Object.entries(labels).filter(([name]) => name === 'job' || name === 'instance'))
  return targets.map(({ labels }) => identifying(labels))
}

export async function unmarkWindows(ids: readonly string[], flags: UnmarkFlags, io: ToolIo): Promise<void> {
  const zone = zoneOf(flags.timezone)
  await withClient(flags, io, async (client) => {
    for (const id of ids) {
      const response = await client.postJson(unmarkPath(encodeURIComponent(id)), explanationOf(flags))
      io.print(oneLine(`Unmarked ${summaryOf(dataOf<ListedMaintenance>(response, io), zone)}`))
    }
  })
}

const summaryOf = ({ id, matchers, startMs, endMs }: ListedMaintenance, zone: TimeZone): string =>
  `${matchers} from ${printTime(startMs, zone)} until ${printTime(endMs, zone)}, id ${id}`

function explanationOf({ author, reason }: UnmarkFlags): UnmarkRequest {
  return { author: author ?? process.env['SUDO_USER'] ?? userName(), reason }
}

/** '' in a container whose user has no name. The server then asks for one. */
function userName(): string {
  try {
    return userInfo().username
  } catch {
    return ''
  }
}

/** Also prints the response's warnings. */
function dataOf<Data>({ data, warnings }: ApiResponse, io: ToolIo): Data {
  for (const warning of warnings) io.printError(oneLine(`Warning: ${warning}`))
  return data as Data
}

async function withClient<T>(flags: CommonFlags, io: ToolIo, work: (client: ApiClient) => Promise<T>): Promise<T> {
  const server = { url: flags.url, httpConfigFile: flags['http.config.file'], headers: {} }
  const client = new ApiClient(server, toolPorts.http, io)
  try {
    return await work(client)
  } finally {
    await client.close()
  }
}

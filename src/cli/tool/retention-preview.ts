// `retention preview`: what the retention rules of a file would do to the disk of a server, as on the page Storage.
import type { RulePreview } from '../../../protocols/http/usage/retention-preview.ts'
import type { RetentionPreviewData, StorageData, StorageForecast } from '../../../protocols/http/storage-responses.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { dayMs, hourMs, minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import type { Http } from '../../core/ports/http.ts'
import { layOutColumns } from '../amtool/columns.ts'
import { ApiClient, type ApiServer } from './api-client.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'
import { oneLine, sizeText } from './terminal-text.ts'

export type PreviewFlags = Readonly<{ server: ApiServer; format: 'text' | 'json' }>

/** @param file undefined for the rules that the server has. */
export async function previewRetention(
  file: string | undefined,
  { server, format }: PreviewFlags,
  io: CheckIo,
  http: Http,
): Promise<ExitCode> {
  const client = new ApiClient(server, http, io)
  try {
    const { preview, notes } =
      file === undefined ? await previewServerRules(client) : await previewFile(client, file, io)
    if (format === 'json') io.print(JSON.stringify(preview))
    for (const problem of preview.problems) io.printError(`FAILED: ${oneLine(problem)}`)
    if (preview.problems.length > 0) return exitCodes.failure

    if (format === 'text') for (const line of [...reportLines(preview), ...notes]) io.print(line)
    for (const warning of preview.warnings) io.printError(`WARNING: ${oneLine(warning)}`)
    return exitCodes.success
  } finally {
    await client.close()
  }
}

type PreviewWithNotes = Readonly<{ preview: RetentionPreviewData; notes: readonly string[] }>

async function previewFile(client: ApiClient, file: string, io: CheckIo): Promise<PreviewWithNotes> {
  const parameters = Object.entries({ rules: decodeText(io.readFile(file)), file })
  const { data } = await client.request('POST', '/api/promhive/storage/preview', parameters)
  return { preview: data as RetentionPreviewData, notes: ['This is a preview: nothing has changed.'] }
}

async function previewServerRules(client: ApiClient): Promise<PreviewWithNotes> {
  const { data } = await client.request('GET', '/api/promhive/storage')
  const { nowMs, retention, rules, rulesStatus, forecast } = data as StorageData

  // Rules remove samples only after a delay. `waiting` are changed rules whose delay still runs, and `arrivals` are
  // imported samples with a delay of their own. `holds` say why expired samples stay. Release 0.9 sends neither
  // `arrivals` nor `isDelayPaused`
  const { waiting = null, arrivals = [], isDelayPaused = false, holds = [], warnings = [] } = rulesStatus ?? {}
  const effectiveText = (ms: number): string =>
    isDelayPaused ? 'after their delay, which pauses' : `on ${minuteText(ms)}`
  const notes = [
    ...(waiting === null ? [] : [`The rules take effect ${effectiveText(waiting.untilMs)}.`]),
    ...arrivals.map(
      ({ startMs, endMs, untilMs }) =>
        `For the added samples from ${minuteText(startMs)} to ${minuteText(endMs)}, ` +
        `the rules take effect ${effectiveText(untilMs)}.`,
    ),
    ...holds.map(({ why }) => `Samples stay although their time has passed: ${oneLine(why)}.`),
  ]
  if (retention.availabilityMs !== undefined)
    notes.push(`The series of availability are kept for ${printDuration(retention.availabilityMs)}.`)
  if (rulesStatus === null) notes.push('The server has no retention rules. To try some, name their file.')

  const preview = { nowMs, problems: [], warnings, generalMs: retention.timeMs, rules, forecast, presentForecast: null }
  return { preview, notes }
}

function* reportLines({ nowMs, rules, forecast, presentForecast }: RetentionPreviewData): Iterable<string> {
  const titles = ['RULE', 'KEPT FOR', 'SERIES', 'SIZE', 'WILL NEED', 'OLDEST SAMPLE', 'GOES NEXT']
  const defaultRowName = rules.length > 1 ? 'all other series' : 'all series'
  const rows = rules.map((rule) => cellsOf(rule, defaultRowName, nowMs))
  yield layOutColumns([titles, ...rows].map((cells) => cells.join('\t')).join('\n'))
  yield 'If series come and go, there are more of them than shown.'
  yield ''
  if (forecast === null) {
    yield 'There is no forecast yet: it needs two scrapes, or other new samples.'
    return
  }

  // `forecast` is for the previewed rules, and `presentForecast` for those that the server has
  const presentBytes = presentForecast?.neededBytes ?? null
  const comparison = presentBytes === null ? '' : `, instead of ${sizeText(presentBytes)} with the present retention`
  if (forecast.neededBytes !== null)
    yield `The data directory will need ${sizeText(forecast.neededBytes)}${comparison}.`
  yield limitText(forecast)
}

/** `defaultRowName` names the row without a selector (`match`). A `timeMs` of null means no limit. */
function cellsOf(rule: RulePreview, defaultRowName: string, nowMs: number): string[] {
  const { match, timeMs, series, bytes, neededBytes, oldestMs, next: nextRemoval } = rule
  const when = nextRemoval === null || nextRemoval.atMs <= nowMs ? 'now' : `on ${minuteText(nextRemoval.atMs)}`
  return [
    oneLine(match ?? '') || defaultRowName,
    timeMs === null ? 'ever' : printDuration(timeMs),
    String(series),
    sizeText(bytes),
    neededBytes === null ? '-' : sizeText(neededBytes),
    oldestMs === null ? '-' : minuteText(oldestMs),
    nextRemoval === null ? '-' : `${sizeText(nextRemoval.bytes)} of ${nextRemoval.series} series ${when}`,
  ]
}

/** `fullInMs` is null if the disk will not fill up. `fitsMs` is the retention time that fits into `roomBytes`. */
function limitText({ limit, roomBytes, fitsMs, fullInMs }: StorageForecast): string {
  if (fullInMs === 0) return 'The disk is almost full. Free some space, or new samples will be lost.'
  if (fullInMs !== null) return `The disk will be full in about ${roughDuration(fullInMs)}.`
  if (roomBytes === null || fitsMs === null) return 'The free space is unknown.'
  if (limit === 'size') return `The size limit keeps about ${roughDuration(fitsMs)}.`
  return `That fits: there is room for ${sizeText(roomBytes)}.`
}

/** Rounds to days or hours if there are at least two of them, and otherwise to minutes. */
function roughDuration(ms: number): string {
  const unitMs = [dayMs, hourMs].find((candidateMs) => ms >= 2 * candidateMs) ?? minuteMs
  return printDuration(Math.round(ms / unitMs) * unitMs)
}

/** `2027-01-03 14:00Z`. */
const minuteText = (ms: number): string =>
  `${new Date(ms).toISOString().slice(0, 'yyyy-mm-ddThh:mm'.length).replace('T', ' ')}Z`

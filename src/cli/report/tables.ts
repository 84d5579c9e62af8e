// Reports and outages as tables for a terminal, and the notes that say what a report does not cover.
import {
  availabilityPercent,
  percentWithMaintenance,
  printPercent,
  type AvailabilityReport,
  type OutageList,
  type ReportPeriod,
  type TargetAvailability,
} from '../../../protocols/http/availability/reports.ts'
import { estimateNote, printBudget, type RequestObjective } from '../../../protocols/http/availability/objectives.ts'
import { largest } from '../../core/base/extremes.ts'
import { lengthMs } from '../../core/base/time/ranges.ts'
import { printDuration } from '../../core/model/duration.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { printLocalMinutes, printLocalSeconds } from '../../core/base/time/local-text.ts'

const none = '-'

/** Rounded up, so that downtime is never understated. */
const durationText = (ms: number): string => (ms === 0 ? none : printDuration(Math.ceil(ms / 1000) * 1000))

/** Leaves out each column that is '' in all rows. */
function tableOf<Item>(items: readonly Item[], columns: Readonly<Record<string, (item: Item) => string>>): string[] {
  const padded = Object.entries(columns).flatMap(([title, textOf]) => {
    const texts = items.map((item) => oneLine(textOf(item)))
    if (texts.every((text) => text === '')) return []
    const cells = [title, ...texts.map((text) => text || none)]
    const width = largest(cells.map(({ length }) => length))
    return [cells.map((cell) => cell.padEnd(width))]
  })
  return (padded[0] ?? []).map((_, row) =>
    padded
      .map((cells) => cells[row])
      .join('  ')
      .trimEnd(),
  )
}

function periodText({ startMs, endMs, timezone, isUnfinished }: ReportPeriod): string {
  const bounds = `from ${printLocalMinutes(startMs, timezone)} to ${printLocalMinutes(endMs, timezone)}`
  return `${bounds}, ${timezone}${isUnfinished ? ' (so far: the period has not ended)' : ''}`
}

export function reportTable({ period, targets }: AvailabilityReport): string[] {
  const namesakes = Map.groupBy(targets, ({ name }) => name)
  const table = tableOf(targets, {
    TARGET: (target) => nameText(target, namesakes.get(target.name)!),
    KIND: ({ kind }) => kind,
    TEAM: ({ team }) => team,
    AVAILABLE: figureText,
    DOWN: ({ total }) => durationText(total.downMs),
    LONGEST: ({ longestOutage }) => (longestOutage === null ? '' : durationText(lengthMs(longestOutage))),
    MAINTENANCE: maintenanceText,
    UNKNOWN: ({ total }) => durationText(total.unknownMs),
    OBJECTIVE: ({ objective }) =>
      objective === null ? '' : `${objective.percent} %${objective.isMet === false ? ', missed' : ''}`,
    BUDGET: ({ objective }) => (objective === null ? '' : printBudget(objective.remainingBudget)),
    'DATA FROM': ({ dataStartMs }) =>
      dataStartMs === null || dataStartMs === period.startMs ? '' : printLocalMinutes(dataStartMs, period.timezone),
  })
  return [`Availability ${periodText(period)}`, ...(table.length > 0 ? ['', ...table] : [])]
}

/** No lines if there are no objectives. */
export function requestTable(objectives: readonly RequestObjective[], period: ReportPeriod): string[] {
  const table = tableOf(objectives, {
    REQUESTS: ({ name, isRemoved }) => (isRemoved ? `${name} (removed)` : name),
    TEAM: ({ team }) => team,
    SUCCEEDED: ({ successPercent }) => printPercent(successPercent),
    OBJECTIVE: ({ percent, isMet }) => `${percent} %${isMet === false ? ', missed' : ''}`,
    BUDGET: ({ remainingBudget }) => printBudget(remainingBudget),
    'DATA FROM': ({ dataStartMs }) =>
      dataStartMs === null || dataStartMs === period.startMs ? '' : printLocalMinutes(dataStartMs, period.timezone),
  })
  return table.length > 0 ? ['', ...table] : []
}

/** Adds the labels in which targets of one name differ. */
function nameText({ name, labels, isRemoved }: TargetAvailability, namesakes: readonly TargetAvailability[]): string {
  const telling = Object.entries(labels).filter(([label, value]) =>
    namesakes.some((other) => other.labels[label] !== value),
  )
  const remarks = [...telling.map(([label, value]) => `${label}=${value}`), ...(isRemoved ? ['removed'] : [])]
  return remarks.length === 0 ? name : `${name} (${remarks.join(', ')})`
}

function figureText({ runs, total, dataStartMs }: TargetAvailability): string {
  if (runs === null || dataStartMs === null) return printPercent(availabilityPercent(total))
  return `${runs.total.onTime} on time, ${runs.total.late} late, ${runs.total.failed} failed`
}

function maintenanceText({ total, runs }: TargetAvailability): string {
  if (total.maintenanceMs === 0) return ''
  const figure = runs === null ? ` (${printPercent(percentWithMaintenance(total))} with it)` : ''
  return durationText(total.maintenanceMs) + figure
}

export function notesOf(
  { period, targets, dataStartMs, historyCommand }: AvailabilityReport,
  objectives: readonly RequestObjective[],
  teams: readonly string[],
): string[] {
  const notes: string[] = []
  for (const team of teams.filter((name) => ![...targets, ...objectives].some((row) => row.team === name)))
    notes.push(`No target in this report has the team ${JSON.stringify(team)}.`)

  const hasData = dataStartMs !== null || objectives.some((objective) => objective.dataStartMs !== null)
  if (!hasData) notes.push('There is no data for this period.')
  if (dataStartMs !== null && dataStartMs > period.startMs)
    notes.push(
      `The data begins on ${printLocalMinutes(dataStartMs, period.timezone)}, so the figures cover only a part of this period.`,
    )

  if (objectives.length > 0) notes.push(estimateNote)
  if (historyCommand !== null) notes.push(`To keep the samples for these reports for 400 days: ${historyCommand}`)
  return notes
}

export function outageTable({ period, target, outages }: OutageList): string[] {
  const table = tableOf(outages, {
    START: ({ startMs }) => printLocalSeconds(startMs, period.timezone),
    END: ({ endMs, isOngoing }) => (isOngoing ? 'still down' : printLocalSeconds(endMs, period.timezone)),
    LENGTH: (outage) => durationText(lengthMs(outage)),
    'COUNTS AS': ({ maintenanceId }) => (maintenanceId === null ? 'down' : 'maintenance'),
    CAUSE: ({ causes }) => causes.join('; '),
    INCIDENT: ({ incidentId }) => incidentId ?? '',
  })
  return [
    `Outages of ${oneLine(target.name)} ${periodText(period)}`,
    '',
    ...(table.length > 0 ? table : ['None was recorded.']),
  ]
}

// Reports and outages as the rows of a CSV file, for the command and the page. Each row has its period and the start of
// its data, because a file is passed on without the notes that these show.
import {
  availabilityPercent,
  percentWithMaintenance,
  type AvailabilityReport,
  type OutageList,
  type TargetAvailability,
} from './reports.ts'
import { percentOfRatio, type RequestObjective } from './objectives.ts'
import { lengthMs } from '../../../src/core/base/time/ranges.ts'
import { printLocalIso } from '../../../src/core/base/time/local-text.ts'

/** Null and undefined are empty cells. */
type Cell = string | number | boolean | null | undefined

function recordsOf<Item>(items: readonly Item[], columns: Readonly<Record<string, (item: Item) => Cell>>): string[][] {
  const rows = items.map((item) => Object.values(columns).map((cellOf) => String(cellOf(item) ?? '')))
  return [Object.keys(columns), ...rows]
}

/** An objective for requests has the kind `requests`, and no durations. */
export function reportRecords(
  { period, targets }: AvailabilityReport,
  objectives: readonly RequestObjective[],
): string[][] {
  const time = (ms: number | null): Cell => ms && printLocalIso(ms, period.timezone)
  const records = recordsOf<TargetAvailability>(targets, {
    target: ({ name }) => name,
    job: ({ labels }) => labels['job'],
    kind: ({ kind }) => kind,
    team: ({ team }) => team,
    removed: ({ isRemoved }) => isRemoved,
    period_start: () => time(period.startMs),
    period_end: () => time(period.endMs),
    data_start: ({ dataStartMs }) => time(dataStartMs),
    availability_percent: ({ total, runs }) => (runs === null ? availabilityPercent(total) : null),
    with_maintenance_percent: ({ total, runs }) => (runs === null ? percentWithMaintenance(total) : null),
    up_seconds: ({ total }) => total.upMs / 1000,
    down_seconds: ({ total }) => total.downMs / 1000,
    maintenance_seconds: ({ total }) => total.maintenanceMs / 1000,
    unknown_seconds: ({ total }) => total.unknownMs / 1000,
    outages: ({ outageCount }) => outageCount,
    longest_outage_seconds: ({ longestOutage }) => longestOutage && lengthMs(longestOutage) / 1000,
    runs_on_time: ({ runs }) => runs?.total.onTime,
    runs_late: ({ runs }) => runs?.total.late,
    runs_failed: ({ runs }) => runs?.total.failed,
    objective_percent: ({ objective }) => objective?.percent,
    objective_met: ({ objective }) => objective?.isMet,
    budget_left_percent: ({ objective }) => objective?.remainingBudget && percentOfRatio(objective.remainingBudget),
    id: ({ id }) => id,
  })

  for (const objective of objectives) {
    const cells: Readonly<Record<string, Cell>> = {
      target: objective.name,
      kind: 'requests',
      team: objective.team,
      removed: objective.isRemoved,
      period_start: time(period.startMs),
      period_end: time(period.endMs),
      data_start: time(objective.dataStartMs),
      availability_percent: objective.successPercent,
      objective_percent: objective.percent,
      objective_met: objective.isMet,
      budget_left_percent: objective.remainingBudget && percentOfRatio(objective.remainingBudget),
    }
    records.push(records[0]!.map((column) => String(cells[column] ?? '')))
  }
  return records
}

export function outageRecords({ period, target, outages }: OutageList): string[][] {
  return recordsOf(outages, {
    target: () => target.name,
    start: ({ startMs }) => printLocalIso(startMs, period.timezone),
    end: ({ endMs, isOngoing }) => (isOngoing ? null : printLocalIso(endMs, period.timezone)),
    seconds: (outage) => lengthMs(outage) / 1000,
    causes: ({ causes }) => causes.join('; '),
    maintenance: ({ maintenanceId }) => maintenanceId,
    incident: ({ incidentId }) => incidentId,
  })
}

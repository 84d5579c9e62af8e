// Keeps the maintenance windows of a server for 400 days, in the shared state of its hive.
import { SharedRecords, type RecordsDependencies } from '../../../../cluster/shared-state/records.ts'
import { maintenanceLimits } from '../../../../protocols/http/availability/maintenance.ts'
import { printUtcDate } from '../../../core/base/time/text.ts'
import { compareText } from '../../../core/model/labels.ts'
import { completeSinceMs, windowKind } from './record-kind.ts'
import type { MaintenanceWindow, MaintenanceWindows } from './window.ts'

export class MaintenanceStore implements MaintenanceWindows {
  readonly records: SharedRecords<MaintenanceWindow>
  version = 0
  /** Null after a change. */
  #sorted: readonly MaintenanceWindow[] | null = null

  /** Throws if the file cannot be read now. */
  constructor(deps: RecordsDependencies) {
    this.records = new SharedRecords(windowKind, deps)
    this.records.onChange(() => {
      this.version++
      this.#sorted = null
    })
  }

  list(startMs: number, endMs: number): MaintenanceWindow[] {
    return this.listWithUnmarked(startMs, endMs).filter(({ unmarked }) => unmarked === null)
  }

  listWithUnmarked(startMs: number, endMs: number): MaintenanceWindow[] {
    return this.#byStart().filter((window) => Math.max(startMs, window.startMs) < Math.min(endMs, window.endMs))
  }

  onChange(listener: () => void): () => void {
    return this.records.onChange(listener)
  }

  warnings(startMs: number): string[] {
    const sinceMs = completeSinceMs(this.#byStart())
    if (sinceMs <= startMs) return []
    return [
      `maintenance before ${printUtcDate(sinceMs)} may count as downtime, because only ` +
        `${maintenanceLimits.windowsMax} windows are kept. Do not mark frequent schedules as maintenance`,
    ]
  }

  #byStart(): readonly MaintenanceWindow[] {
    this.#sorted ??= [...this.records.values()].sort((a, b) => a.startMs - b.startMs || compareText(a.id, b.id))
    return this.#sorted
  }
}

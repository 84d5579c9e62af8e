// A maintenance window, and the interface through which reports and the status page read them.
import type { MaintenanceOrigin, Unmarking } from '../../../../protocols/http/availability/maintenance.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'

/** A rule of the user that fires when a target is down. `labels` are its `alertname` and its fixed labels. */
export type OutageRule = Readonly<{ metric: 'up' | 'probe_success'; labels: Labels }>

export type MaintenanceWindow = Readonly<{
  /** That of its silence, if it has one. */
  id: string
  origin: MaintenanceOrigin
  /** As in a silence, one set must match. coverage.ts applies them to targets. */
  matcherSets: readonly (readonly Matcher[])[]
  /** Both may be in the future. They are equal if the silence has never been maintenance after all. */
  startMs: number
  endMs: number
  author: string
  reason: string
  /** The only text that the status page may show; null if the window is not public. */
  publicText: string | null
  /** The window's version: the time of its last change. */
  updatedMs: number
  /** Orders the changes of a silence within one millisecond, as while a peer's clock is ahead. Default: 0. */
  updatedNanos?: number
  unmarked: Unmarking | null
  // What alerts had besides their target's labels, as far as the matchers name it. It is recorded, so that a later
  // change of the configuration does not change past figures
  externalLabels: Labels
  outageRules: readonly OutageRule[]
}>

export interface MaintenanceWindows {
  /**
   * The windows of all tenants that count and overlap the range, sorted by start. Planned ones are included; of a
   * schedule, that is only the next one. It reads only memory. An unchanged window stays the same object.
   */
  list(startMs: number, endMs: number): readonly MaintenanceWindow[]
  /** Rises with each change of a window, for caches of this process. */
  readonly version: number
  /** Calls the listener after each change, also from another node. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void
  /** What the reader of a report should know, such as that windows since `startMs` may have exceeded the limit. */
  warnings(startMs: number): readonly string[]
}

export const noMaintenance: MaintenanceWindows = {
  list: () => [],
  version: 0,
  onChange: () => () => {},
  warnings: () => [],
}

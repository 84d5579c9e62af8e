// The interface through which the API and the status page get figures of availability.
import type {
  AvailabilityReport,
  Durations,
  OutageList,
  PeriodRequest,
  ReportSelection,
} from '../../../protocols/http/availability/reports.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import type { Scope } from '../../core/model/scope.ts'

export type { PeriodRequest }

export type Caller = Readonly<{ scope: Scope | null; cancellation: Cancellation }>

export type ReportRequest = ReportSelection &
  Readonly<{
    period: PeriodRequest
    /** Lists of entries of `targets`, each of which is also reported as a whole. */
    groups?: readonly (readonly string[])[]
  }>

/** A group is down while any of its targets is. Otherwise it is in maintenance while any is, or up while any is. */
export type GroupAvailability = Readonly<{ total: Durations; days: readonly Durations[] }>

export type ReportResult = Readonly<{
  report: AvailabilityReport
  /** One for each of the request's `groups`. */
  groups: readonly GroupAvailability[]
  /** The entries of `targets` that select nothing, each with a message for the user. */
  unknownTargets: readonly Readonly<{ target: string; message: string }>[]
  warnings: readonly string[]
}>

export type OutagesResult = Readonly<{ list: OutageList; warnings: readonly string[] }>

/** Both methods throw BAD_REQUEST for an invalid period, and UNAVAILABLE if samples cannot be read. */
export interface AvailabilityService {
  report(request: ReportRequest, caller: Caller): Promise<ReportResult>
  /** Also throws BAD_REQUEST unless `target` selects exactly one target. */
  outages(target: string, period: PeriodRequest, caller: Caller): Promise<OutagesResult>
}

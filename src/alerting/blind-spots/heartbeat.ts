// Decides when the heartbeat stops, so that the service outside notifies of what the server cannot.
import type { ReportedRecord } from '../../../protocols/bus/blind-spot-records.ts'

/** An integration of the receiver of the top route. */
type Integration = Readonly<{ isFailing: boolean; failure: Readonly<{ sinceMs: number }> | null }>

/** By then, `BlindSpot` has got through if the receiver has refused only one message, which ends the failure. */
const failingLookbacks = 3

/** Whether an outage might notify nobody: it would not be noticed, or the top route's receiver delivers nothing. */
export function mustStopHeartbeat(
  listed: readonly ReportedRecord[],
  integrations: readonly Integration[],
  { nowMs, lookbackMs }: Readonly<{ nowMs: number; lookbackMs: number }>,
): boolean {
  const hasFailedForLong = ({ isFailing, failure }: Integration): boolean =>
    isFailing && nowMs - failure!.sinceMs >= failingLookbacks * lookbackMs
  const deliversNothing = integrations.length > 0 && integrations.every(hasFailedForLong)
  return deliversNothing || listed.some(({ report }) => report.stopsHeartbeat === true)
}

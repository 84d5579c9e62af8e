// For the time before the record, the server reads incidents from its local samples, but not from the bucket.
import { hasHistory, useFlags } from '../server/flags.ts'
import { timeText } from '../text.ts'

/** '' if a list from `startMs` on cannot lack incidents for this reason. */
export function useBucketNote(recordedSinceMs: number, startMs: number): string {
  const isAffected = hasHistory(useFlags()) && recordedSinceMs > startMs
  return isAffected ? `Incidents before ${timeText(recordedSinceMs)} are not listed if their samples are only in the bucket.` : ''
}

// The default range of a page on a server that has only just begun to collect samples. In a range of an hour, its
// graphs would be slivers at the right edge.
import { useEffect, useState } from 'preact/hooks'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import { useAddress } from '../navigation/address.ts'
import { useNow } from '../server/clock.ts'
import { useApi } from '../server/load.ts'
import type { TimeRange } from './range.ts'

const shorterMinutes = [5, 15, 30]
/** The default lookback, so that each sample is seen by a step. */
const stepSeconds = 300

/**
 * Shortens a default of one hour to 5, 15 or 30 minutes while all scrapes of the last hour fit into that time.
 * @param usual the page's default. Any range other than the last hour is returned unchanged.
 * @param mayShorten false if a user has chosen the default, as in the file of a dashboard.
 */
export function useFirstRange(usual: TimeRange, mayShorten = true): TimeRange {
  /** True once the server has too many minutes of scrapes for a shorter range, which ends the requests. */
  const [isMature, setMature] = useState(false)
  const hasChosen = useAddress().parameters.has('from')
  const isLastHour = usual.from === 'now-1h' && usual.to === 'now'
  const isWanted = mayShorten && isLastHour && !hasChosen && !isMature

  const end = Math.ceil(useNow(60_000) / 1000)
  const times = { start: String(end - 3_600), end: String(end), step: String(stepSeconds) }
  const { answer } = useApi<SeriesData>('api/v1/query_range', {
    parameters: { query: 'group(up)' },
    liveParameters: times,
    isEnabled: isWanted,
  })

  const steps = answer?.data.result[0]?.values ?? []
  // The first scrape was up to one step before the first step that has it
  const ageSeconds = steps.length === 0 ? null : end - steps[0]![0]
  const minutes = shorterMinutes.find((one) => ageSeconds !== null && ageSeconds < 60 * one)
  useEffect(() => void (ageSeconds !== null && minutes === undefined && setMature(true)), [ageSeconds])
  return isWanted && minutes !== undefined ? { from: `now-${minutes}m`, to: 'now' } : usual
}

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
const hourSeconds = 3_600

/**
 * Shortens a default of one hour to 5, 15 or 30 minutes while all scrapes of the last hour fit into that time.
 * @param defaultRange is returned unchanged unless it is the last hour.
 * @param mayShorten false if a user has chosen the default, as in the file of a dashboard.
 */
export function useFirstRange(defaultRange: TimeRange, mayShorten = true): TimeRange {
  /** True once the server has too many minutes of scrapes for a shorter range, which ends the requests. */
  const [hasLongHistory, setHasLongHistory] = useState(false)
  const hasRangeInUrl = useAddress().parameters.has('from')
  const isLastHour = defaultRange.from === 'now-1h' && defaultRange.to === 'now'
  const isWanted = mayShorten && isLastHour && !hasRangeInUrl && !hasLongHistory

  const endSeconds = Math.ceil(useNow(60_000) / 1000)
  const times = { start: String(endSeconds - hourSeconds), end: String(endSeconds), step: String(stepSeconds) }
  const { answer } = useApi<SeriesData>('api/v1/query_range', {
    parameters: { query: 'group(up)' },
    liveParameters: times,
    isEnabled: isWanted,
  })

  // The age of the oldest step that has a scrape. The first scrape was up to one step earlier
  const [oldestSeconds] = answer?.data.result[0]?.values?.[0] ?? []
  const ageSeconds = oldestSeconds === undefined ? null : endSeconds - oldestSeconds
  const minutes = ageSeconds === null ? undefined : shorterMinutes.find((length) => ageSeconds < 60 * length)
  useEffect(() => {
    if (ageSeconds !== null && minutes === undefined) setHasLongHistory(true)
  }, [ageSeconds])

  return isWanted && minutes !== undefined ? { from: `now-${minutes}m`, to: 'now' } : defaultRange
}

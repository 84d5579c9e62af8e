// The period and the time zone of the report. The address has them as the parameters of the API.
import { Choice } from '../../design/choices.tsx'
import { go, useAddress } from '../../navigation/address.ts'
import { nowMs } from '../../server/clock.ts'
import { dayMs } from '../../../../core/base/time/units.ts'
import { chosenZone, timeText } from '../../text.ts'

const periodNames = ['month', 'days', 'since', 'until']
const defaultPeriod = { days: '30' }
const offeredDays = [7, 30, 90, 365]
/** A history of 400 days has the present month and twelve whole ones. */
const offeredMonthCount = 13
const customKey = 'custom'

export type Period = Readonly<Record<string, string>>

/** The parameters of the API. Days are those of the zone in which the page shows times. */
export function usePeriod(): Period {
  const { parameters } = useAddress()
  const given = [...parameters].filter(([name, value]) => periodNames.includes(name) && value !== '')
  // A zone that does not exist is passed on, so that the server says what is wrong
  const timezone = parameters.get('timezone') || chosenZone() || Intl.DateTimeFormat().resolvedOptions().timeZone
  return { ...(given.length > 0 ? Object.fromEntries(given) : defaultPeriod), timezone }
}

const dateOf = (ms: number): string => timeText(ms).slice(0, 'YYYY-MM-DD'.length)

function recentMonths(): string[] {
  const [year, month] = dateOf(nowMs()).split('-').map(Number) as [number, number]
  return Array.from({ length: offeredMonthCount }, (_, ago) =>
    new Date(Date.UTC(year, month - 1 - ago)).toISOString().slice(0, 'YYYY-MM'.length),
  )
}

/** `December 2026` or `Last 30 days`; null for a period between two dates. */
export function periodTitle({ month, days }: Period): string | null {
  if (days !== undefined) return days === '1' ? 'Today' : `Last ${days} days`
  if (month === undefined) return null
  const startMs = Date.parse(`${month}-01T00:00:00Z`)
  if (Number.isNaN(startMs)) return month
  return new Date(startMs).toLocaleDateString('en', { month: 'long', year: 'numeric', timeZone: 'UTC' })
}

const keyOf = ({ month, days }: Period): string => {
  if (days !== undefined) return `days=${days}`
  return month === undefined ? customKey : `month=${month}`
}

export function PeriodChoice({ period }: Readonly<{ period: Period }>) {
  const { page, parameters } = useAddress()
  const replace = (removedNames: readonly string[], added: Period): void => {
    const kept = [...parameters].filter(([name]) => !removedNames.includes(name))
    go(page, new URLSearchParams([...kept, ...Object.entries(added)]), { replace: true })
  }

  const lastWeek = { since: dateOf(nowMs() - 6 * dayMs), until: dateOf(nowMs()) }
  const offered = [
    ...offeredDays.map((days) => ({ days: String(days) })),
    ...recentMonths().map((month) => ({ month })),
    lastWeek,
    period,
  ]
  const byKey = new Map<string, Period>(offered.map((one) => [keyOf(one), one]))
  const zones = new Set([period['timezone']!, 'UTC', ...Intl.supportedValuesOf('timeZone')])

  const dateInput = (name: 'since' | 'until', label: string) => {
    const text = period[name] ?? ''
    // A link from a dashboard has exact times
    const exactMs = text.includes('T') ? Date.parse(text) : NaN
    return (
      <input
        type="date"
        aria-label={label}
        value={Number.isNaN(exactMs) ? text : dateOf(exactMs)}
        max={lastWeek.until}
        onChange={({ currentTarget: { value } }) => value !== '' && replace([name], { [name]: value })}
      />
    )
  }

  return (
    <>
      <Choice
        aria-label="Period"
        value={keyOf(period)}
        choose={(key) =>
          replace(periodNames, key === customKey ? lastWeek : Object.fromEntries(new URLSearchParams(key)))
        }
        options={Array.from(byKey, ([key, one]) => [key, periodTitle(one) ?? 'From … to …'] as const)}
      />
      {keyOf(period) === customKey && (
        <>
          {dateInput('since', 'First day')}
          {dateInput('until', 'Last day')}
        </>
      )}
      <Choice
        aria-label="Time zone"
        value={period['timezone']!}
        choose={(timezone) => replace(['timezone'], { timezone })}
        options={[...zones]}
      />
    </>
  )
}

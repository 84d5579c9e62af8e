// Seeded comparison of units, reducers, mappings, names and dates with @grafana/data. The lists are the library's.
import { afterEach, expect, it, vi } from 'vitest'
import { reducerTitle } from '../../protocols/http/dashboards/reducers.ts'
import { isDateFormat } from '../../protocols/http/dashboards/syntax.ts'
import { itemsOf, singlesOf, thresholdColor, valueText } from '../../src/web/ui/dashboard/fields.ts'
import { reduced } from '../../src/web/ui/dashboard/reduce.ts'
import { withUnit } from '../../src/web/ui/dashboard/units.ts'
import { setDashboardCalendar } from '../../src/web/ui/text.ts'
import { dateText } from '../../src/web/ui/time/date-format.ts'
import { timeOf } from '../../src/web/ui/time/times.ts'
import {
  comparable,
  drawnFrames,
  draws,
  grafana,
  grafanaFrame,
  panelIn,
  rounds,
} from '../support/dashboards/grafana.ts'

const theme = grafana.createTheme()
const zones = ['utc', 'Europe/Berlin', 'America/New_York', 'Asia/Kolkata']

afterEach(() => {
  vi.unstubAllGlobals()
  vi.useRealTimers()
})

/**
 * Calls `compare` for each subject with many seeds, and expects equal results. It reports the first difference of each
 * subject.
 */
function check(subjects, compare, count = rounds) {
  const differences = subjects.flatMap((subject) => {
    for (let seed = 1; seed <= count; seed++) {
      const { ours, theirs, ...input } = compare(subject, draws(seed))
      if (JSON.stringify(ours) !== JSON.stringify(theirs))
        return [JSON.stringify({ subject, seed, input, ours, theirs })]
    }
    return []
  })
  expect(differences).toEqual([])
}

function useCalendar(calendar) {
  vi.stubGlobal('location', { search: '?uid=compared' })
  setDashboardCalendar('compared', { weekStart: 0, fiscalMonth: 0, ...calendar })
}

/** Promhive writes `1.5 min` for `1.50 mins`. Trailing zeros only count if the file gives the decimals. */
const spelling = (text, decimals?) =>
  (decimals === undefined ? text.replace(/\d+\.\d+/, (digits) => digits.replace(/\.?0+$/, '')) : text)
    .replace(/ (min|hour|day|week|year)s$/, ' $1')
    .trim()

const units = Object.keys(grafana.getValueFormatterIndex())

it('formats all units', () => {
  const custom = [
    '',
    'apples',
    'suffix:x',
    'prefix:x',
    'si:mF',
    'si:W',
    'count:x',
    'currency:X',
    'currency:financial:€:suffix',
    'bool:up/down',
    'bool:up',
  ]
  expect(units.length).toBeGreaterThanOrEqual(273)
  check([...units.filter((unit) => !unit.startsWith('dateTime')), ...custom], (unit, { one, next }) => {
    const size = one(
      one(0, 1, 60, 999.9, 1000, 1024, 3600, 86_400),
      10 ** (next() * 15 - 4),
      Math.round(10 ** (next() * 9)),
    )
    // The library has no text for a fraction of a millisecond in words, and takes a negative clock for a time in 1969
    const value =
      (unit.startsWith('dtduration') ? Math.round(size) : size) * (unit.startsWith('clock') ? 1 : one(1, 1, -1)) + 0
    const decimals = one(undefined, undefined, 0, 1, 2)
    const theirs = grafana.formattedValueToString(grafana.getValueFormat(unit)(value, decimals))
    return {
      value,
      decimals,
      ours: spelling(withUnit(value, unit, decimals), decimals),
      theirs: spelling(theirs, decimals),
    }
  })
})

it('formats all units of dates', () => {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.UTC(2026, 5, 15, 12) })
  check(units.filter((unit) => unit.startsWith('dateTime')), (unit, { one, next }) => {
    const ms = Date.now() + one(1, -1) * Math.ceil(next() * 40) * one(1_000, 60_000, 3_600_000, 86_400_000, 365 * 86_400_000)
    return { ms, ours: withUnit(ms, unit).replace(/\s/g, ' '), theirs: grafana.getValueFormat(unit)(ms).text.replace(/\s/g, ' ') }
  }) // prettier-ignore
})

it.each(zones)('formats dates in %s, or names the format', (zone) => {
  useCalendar({ zone })
  const letters = Array.from('abcdefghijklmnopqrstuvwxyz').flatMap((letter) => [letter, letter.toUpperCase()])
  const tokens = letters.flatMap((letter) => [1, 2, 3, 4].map((count) => letter.repeat(count)).concat(`${letter}o`))
  const compare = (format, { next }) => {
    const ms = Math.round(1.6e12 + next() * 2e11)
    return { ms, ours: dateText(ms, format), theirs: grafana.dateTimeFormat(ms, { format, timeZone: zone }) }
  }
  check([...tokens.filter(isDateFormat), '[week of] YYYYMMDDTHHmmss\\Z'], compare, rounds / 10)
})

it.each(zones)('calculates dates in %s', (zone) => {
  check(['s', 'm', 'h', 'd', 'w', 'M', 'Q', 'y', 'fQ', 'fy'], (unit, { one, flag, next }) => {
    const fiscalMonth = one(0, 1, 9)
    const isEnd = flag()
    useCalendar({ zone, fiscalMonth })
    // Near changes of the clocks, and ends of months
    const now =
      Date.parse(one('2026-03-08', '2026-03-29', '2026-10-25', '2026-11-01', '2028-02-28')) +
      Math.round(next() * 3 * 864e5)
    const text = `now${one('', `-${unit}`, `-2${unit}`, ` + 13${unit}`)}${one('', `/${unit}`, '/d+8h')}`
    const theirs = grafana.dateMath.toDateTime(text, {
      now,
      roundUp: isEnd,
      timezone: zone,
      fiscalYearStartMonth: fiscalMonth,
    })
    return {
      text,
      now: new Date(now),
      isEnd,
      ours: new Date(timeOf(text, now, isEnd ? 'end' : 'start')),
      theirs: new Date(theirs.valueOf()),
    }
  })
})

it('has all reducers', () => {
  check(
    grafana.fieldReducers.list().flatMap(({ id, aliasIds = [] }) => [id, ...aliasIds]),
    (reducer, { one, next }) => {
      const { id, name } = grafana.fieldReducers.get(reducer)
      // With NaN, these results of the library are NaN or depend on its position. Promhive leaves it out, as the other
      // reducers do
      const gaps = /^(p\d+|median|variance|stdDev|changeCount)$/.test(id) ? [null] : [null, NaN]
      const values = Array.from({ length: one(1, 2, 5, 20) }, () => one(0, 1, next() * 100, -next(), one(...gaps)))
      const theirs = grafana.reduceField({ field: { type: 'number', config: {}, values }, reducers: [id] })[id]
      return {
        values,
        ours: [reducerTitle(reducer), comparable(reduced(values, reducer))],
        theirs: [name, comparable(theirs)],
      }
    },
  )
})

it('maps values', () => {
  check([null, NaN, 0, 1, 1.5, 2048, '', '1', '2048', '1.2.3', 'true', 'false', 'web-1'], (value, { one, some }) => {
    const options = {
      value: { [one('1', '1.5', 'web-1')]: { text: 'value' } },
      range: { from: one(null, 1), to: one(null, 1.5), result: one({ text: 'range' }, { color: 'red' }) },
      regex: { pattern: one('web-(.*)', '/(1)/'), result: { text: 'no. $1' } },
      special: { match: one(...Object.values(grafana.SpecialValueMatch)), result: { text: 'special' } },
    }
    const config = {
      mappings: some(...Object.values(grafana.MappingType)).map((type) => ({ type, options: options[type] })),
      unit: one(undefined, 'bytes', 'string'),
      noValue: 'none',
    }
    const type = typeof value === 'string' ? 'string' : 'number'
    const theirs = grafana.formattedValueToString(
      grafana.getDisplayProcessor({ field: { type, config }, theme })(value),
    )
    return {
      config,
      ours: valueText(value, panelIn({ fieldConfig: { defaults: config } }).field, type),
      theirs: spelling(theirs),
    }
  })
})

it('finds thresholds', () => {
  check([-1, 0, 50, 79.9, 80, Infinity], (value, { some }) => {
    const steps = [-Infinity, ...some(0, 50, 80)].map((from) => ({ value: from, color: `from ${from}` }))
    const { thresholds } = panelIn({ fieldConfig: { defaults: { thresholds: { steps } } } }).field
    return { ours: thresholdColor(value, thresholds, {}), theirs: grafana.getActiveThreshold(value, steps).color }
  })
})

it('selects fields for overrides, or names the matcher', () => {
  check(grafana.fieldMatchers.list().map(({ id }) => id), (id, draw) => {
    const { one, some } = draw
    const options = {
      byName: one('Value', 'host', 'A b', 'used_A', 'Value #B'),
      byNames: { mode: one('include', 'exclude'), names: some('Value', 'host', 'A b') },
      byRegexp: one('/a/', 'A.*', 'b'),
      byType: one('time', 'number', 'string'),
      byFrameRefID: 'B',
      byValue: { reducer: one('max', 'min', 'allIsZero', 'allIsNull'), op: one('eq', 'neq', 'gt', 'gte', 'lt', 'lte'), value: 5 },
    }[id]
    const panel = panelIn({ fieldConfig: { overrides: [{ matcher: { id, options }, properties: [{ id: 'unit', value: 's' }] }] } })
    if (options === undefined) return { ours: panel.missing, theirs: `not shown: the override ${id}` }
    const frames = drawnFrames(draw)
    const matches = grafana.getFieldMatcher({ id, options })
    const theirs = frames.map(grafanaFrame).flatMap((frame, _, all) => frame.fields.map((field) => matches(field, frame, all)))
    return { options, ours: itemsOf(panel, frames).map(({ display }) => display.unit === 's'), theirs }
  }) // prettier-ignore
})

it('names and limits the values of stats', () => {
  check(['table', 'time_series'], (format, draw) => {
    const { one, flag } = draw
    const frames = drawnFrames(draw, format)
    const reduceOptions = {
      values: flag(),
      calcs: one(['last'], ['first', 'count']),
      limit: one(undefined, 3, 40),
      fields: one('', '/^host$/', '/A/'),
    }
    const panel = panelIn({ type: 'stat', options: { reduceOptions } })
    const fieldConfig = { defaults: {}, overrides: [] }
    const theirs = grafana.getFieldDisplayValues({
      data: frames.map(grafanaFrame),
      reduceOptions,
      fieldConfig,
      theme,
      replaceVariables: String,
    })
    return {
      reduceOptions,
      ours: singlesOf(panel, frames).singles.map(({ name, value, item }) => [name, valueText(value, item.display)]),
      theirs: theirs.map(({ display }) => [display.title ?? '', spelling(display.text)]),
    }
  })
})

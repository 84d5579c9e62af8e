// Each excuse of the ingestion twin must accept its row (ingestion/excuse-rows.ts), and no excuse may accept a
// corruption of a row.
import { describe, expect, it } from 'vitest'
import { bodyOf } from './ingestion/bodies.ts'
import { compare } from './ingestion/differences.ts'
import { baseMs, rows, type Row } from './ingestion/excuse-rows.ts'
import { excuses } from './ingestion/excuses.ts'
import { keyOf, lastStep, times } from './ingestion/facts.ts'

const defaults = { isAgent: false, isVersion3: true, features: [], windowMinutes: 0, forwarding: 2, otlp: {} }
const reasonsOf = (row: Row): string[] => Object.keys(excuses).filter((reason) => reason.startsWith(row.reason))

function stepsOf({ steps }: Row) {
  return times(lastStep + 1, (i) => {
    const { families = [], format = 'openmetrics', fault = families.length === 0 ? 'empty' : '' } = steps[i - 1] ?? {}
    return { families, format, fault, body: fault === 'empty' ? Buffer.alloc(0) : bodyOf(families, format) }
  })
}

/** Compares two runs that differ only in the fact of the row, and in the `extra` facts of Promhive. */
function check(row: Row, [expected, actual]: Row['values'], { extra = {}, ofRun = {} } = {}) {
  const { job = 'scrape', requests, options = {}, optionsAfter = options, isReference = false } = row
  const settings = { ...defaults, ...row.settings }
  const main = settings.isAgent ? 'forwarded' : 'stored'
  const steps = requests ? undefined : stepsOf(row)
  const ups = steps?.map(({ fault }, i) => [`${main}: up{"instance":"target"} #${i}`, fault === 'broken' ? '0' : '1'])
  const common = { ...Object.fromEntries(ups ?? []), ...(steps && { 'target: health #7': 'up' }), ...row.theirs }
  const run = (own: Record<string, string>) => {
    // What a server forwards is compared with what it has stored
    const stored = row.fact.startsWith('forwarded') && { [row.fact.replace('forwarded', main)]: expected }
    const all = Object.entries({ ...common, ...stored, ...own })
    const forwarded = all.map(([text, value]) => [text.replace(/^stored/, 'forwarded'), value])
    const facts = [...new Map([...forwarded, ...all])].flatMap(([text, value]) => {
      const [, view, subject, at] = /^(.+?): (.+) (\S+)$/.exec(text)
      return value === '' ? [] : { job, view, subject, at, value }
    })
    const cases = new Map([
      [job, requests ? { name: job, requests } : { name: job, options: [options, optionsAfter], steps }],
    ])
    return {
      isReference,
      baseMs,
      cases,
      facts: new Map(facts.map((one) => [keyOf(one), one])),
      delayed: new Set(),
      moved: new Set(),
    }
  }
  return compare(run({ [row.fact]: expected }), { ...run({ [row.fact]: actual, ...extra }), ...ofRun }, settings)
}

function corruptionsOf({ values: [expected, accepted], isSymmetric }: Row): Record<string, Row['values']> {
  const all = {
    'another value': [expected, '999999'],
    'a value that is off by one': [expected, accepted.replace(/\d+(?=\D*$)/, (digits) => String(Number(digits) + 1))],
    'a marker': [expected, 'stale'],
    'no sample': [expected, ''],
    'a second value': [expected, `${accepted || expected} → 999999`],
  }
  const corrupted = Object.entries(all).filter(([, [, actual]]) => actual !== expected && actual !== accepted)
  return { ...Object.fromEntries(corrupted), ...(!isSymmetric && { 'the other direction': [accepted, expected] }) }
}

it('has a row for each excuse', () => {
  expect(new Set(rows.flatMap(reasonsOf))).toEqual(new Set(Object.keys(excuses)))
  expect(rows.filter((row) => reasonsOf(row).length !== 1)).toEqual([])
})

it.each(rows)('$reason', (row) => {
  const { differences, excused, unjudged } = check(row, row.values)
  expect(differences).toEqual([])
  expect(Object.keys(row.rejectsOnly ? unjudged : excused)).toContain(reasonsOf(row)[0])
  for (const [name, values] of Object.entries(corruptionsOf(row)).filter(
    ([one]) => row.rejectsOnly?.includes(one) ?? true,
  ))
    expect(check(row, values).differences, name).toMatchObject([{ expected: values[0], actual: values[1] }])
  if (row.isReference) return expect(check({ ...row, isReference: false }, row.values).differences).toHaveLength(1)
  for (const at of /^(stored|forwarded)/.test(row.fact) ? ['#5', '@-1234'] : []) {
    const extra = { [row.fact.replace(/\S+$/, at)]: row.values[1] || row.values[0] }
    expect(check(row, row.values, { extra }).differences, `an extra sample at ${at}`).toMatchObject([{ at }])
  }
})

describe('the shares of series', () => {
  // The job has three series: `up`, its status, and `scrape_series_added`
  const row = rows.find(({ reason }) => reason.startsWith('scrape_series_added'))
  const job = new Set(['scrape'])

  it.each([
    ['a predicted value is excused', {}, { excused: 1 / 3, unjudged: 0, delayed: 0 }],
    ['the count of a target that has moved is not judged', { moved: job }, { excused: 0, unjudged: 1 / 3, delayed: 0 }],
    ['a delayed job raises only its own share', { delayed: job }, { excused: 0, unjudged: 0, delayed: 1 }],
  ])('%s', (_, ofRun, shares) => {
    expect(check(row, row.values, { ofRun }).shares).toEqual(shares)
  })
})

// When the next run of a cron job is due. In Berlin in 2027, 02:00 becomes 03:00 on 28 March, and 03:00 becomes 02:00
// on 31 October.
import { expect, it } from 'vitest'
import { nextDueMs } from '../../../../src/ingest/checks/cron-runs.ts'
import { parseTiming } from '../../../../src/ingest/checks/cron-timing.ts'

function check(options: object, report: string, due: string, timezone = 'Europe/Berlin') {
  const dueMs = nextDueMs(parseTiming({ ...options, timezone }).value, Date.parse(`2027-${report}:00`))
  expect(new Date(dueMs)).toEqual(new Date(`2027-${due}:00`))
}

// prettier-ignore
it.each([
  ['on a Friday',                   '0 4 * * mon-fri', '01-08T04:10+01',    '01-11T04:00+01'],
  ['with 7 as Sunday',              '0 4 * * 6-7',     '01-09T04:10+01',    '01-10T04:00+01'],
  ['whose day is Saturday in UTC',  '30 0 * * 0',      '01-03T00:31+01',    '01-10T00:30+01'],
  ['with a day or a weekday',       '0 4 13 * 5',      '01-08T04:10+01',    '01-13T04:00+01'],
  ['with every other day, if Mon',  '0 4 */2 * 1',     '01-11T04:10+01',    '01-25T04:00+01'],
  ['on the 31st',                   '0 4 31 * *',      '01-31T04:10+01',    '03-31T04:00+02'],
  ['by name',                       '@daily',          '01-08T00:00:05+01', '01-09T00:00+01'],
  ['a little early',                '0 4 * * *',       '01-08T03:58:30+01', '01-09T04:00+01'],
  ['a little early, if frequent',   '*/5 * * * *',     '01-08T03:59:30+01', '01-08T04:05+01'],
  ['late, if frequent',             '*/5 * * * *',     '01-08T03:58:30+01', '01-08T04:00+01'],
  ['hours late',                    '0 4 * * *',       '01-08T09:00+01',    '01-09T04:00+01'],
  ['by hand before the run',        '0 4 * * *',       '01-08T03:55+01',    '01-08T04:00+01'],
  ['before a skipped run',          '30 2 * * *',      '03-27T02:31+01',    '03-29T02:30+02'],
  ['after a skipped run, run late', '30 2,3 * * *',    '03-28T03:01+02',    '03-28T03:30+02'],
  ['before a short day',            '0 4 * * *',       '03-27T04:01+01',    '03-28T04:00+02'],
  ['before a long day',             '0 4 * * *',       '10-30T04:01+02',    '10-31T04:00+01'],
  ['before a repeated run',         '30 2 * * *',      '10-30T02:31+02',    '10-31T02:30+02'],
  ['between its two passes',        '30 2 * * *',      '10-31T02:31+02',    '11-01T02:30+01'],
  ['before the repeated hour',      '*/5 * * * *',     '10-31T02:56+02',    '10-31T03:00+01'],
])('a schedule with a report %s', (_, schedule, report, due) => check({ schedule }, report, due))

// prettier-ignore
it.each([
  ['on an ordinary day',            '1d',  '01-08T02:30+01',    '01-09T02:30+01'],
  ['before a long day',             '1d',  '10-30T04:00+02',    '10-31T04:00+01'],
  ['before a long night',           '12h', '10-30T18:00+02',    '10-31T06:00+01'],
  ['before a long week',            '1w',  '10-26T04:00+02',    '11-02T04:00+01'],
  ['of a run during the change',    '1d',  '10-31T04:00+01',    '11-01T05:00+01'],
  ['two days after the change',     '1d',  '11-01T04:00+01',    '11-02T04:00+01'],
  ['before a short day',            '1d',  '03-27T04:00+01',    '03-28T05:00+02'],
  ['before a skipped run',          '1d',  '03-27T02:30+01',    '03-29T02:30+02'],
  ['early, before a skipped run',   '1d',  '03-27T01:59:50+01', '03-29T01:59:50+02'],
  ['before a long skipped run',     '1d',  '03-27T03:20+01',    '03-29T03:20+02'],
  ['a week before a skipped run',   '1w',  '03-21T02:30+01',    '04-04T02:30+02'],
  ['before one of two daily runs',  '12h', '03-27T14:30+01',    '03-28T14:30+02'],
  ['before many skipped runs',      '5m',  '03-28T01:57+01',    '03-28T03:02+02'],
])('an interval with a report %s', (_, every, report, due) => check({ every }, report, due))

it('follows clocks that skip midnight, or half an hour', () => {
  check({ schedule: '@daily' }, '09-04T00:01-04', '09-06T00:00-03', 'America/Santiago')
  check({ every: '1d' }, '10-01T16:15+00', '10-03T15:45+00', 'Australia/Lord_Howe')
})

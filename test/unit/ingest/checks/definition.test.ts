import { expect, it } from 'vitest'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { checkOfLabels, labelsOfCheck, parseCheck } from '../../../../src/ingest/checks/definition.ts'

const tokenHash = 'a'.repeat(64)

it.each([
  [' HTTPS://Shop.Example.org/#top ', {}, { address: 'https://shop.example.org', statuses: [] }],
  ['http://shop/a?b=c', { status: '200, 401', keyword: ' "€" ' }, { statuses: [200, 401], keyword: ' "€" ' }],
  ['http://shop', { status: '200 to 202 or 401' }, { statuses: [200, 201, 202, 401] }],
  ['http://shop', { status: '301 – 302 200' }, { statuses: [301, 302, 200] }],
  ['http://shop', { status: '2XX,204' }, { statuses: Array.from({ length: 100 }, (_, i) => 200 + i) }],
  ['tcp://DB1:80/', {}, { address: 'tcp://db1:80', host: 'db1', port: 80 }],
  ['tcp://[FD00:0::1]:22', {}, { address: 'tcp://[fd00::1]:22', host: 'fd00::1' }],
  // A browser would read 010 as 8, and so check another machine
  ['tcp://10.0.0.010:22', {}, { host: '10.0.0.010' }],
  ['tls://bücher.example:993', { insecure: 'true' }, { host: 'xn--bcher-kva.example', isInsecure: true }],
  ['ping://fd00::1', {}, { address: 'ping://[fd00::1]', host: 'fd00::1' }],
  ['cron://Backup.db-1', { every: '1d', tokenHash }, { name: 'Backup.db-1', graceMs: 7_200_000 }],
  ['cron://db', { every: '1d', timezone: 'Asia/Tokyo', tokenHash }, { timing: { timezone: 'Asia/Tokyo' } }],
  ['cron://db', { schedule: ' 0  4\t* * mon-fri', tokenHash }, { timing: { schedule: '0 4 * * mon-fri' } }],
  ['cron://db', { schedule: '@daily', timezone: 'UTC', tokenHash }, { graceMs: 7_200_000 }],
  ['cron://db', { schedule: '0 9-17 * * 7', tokenHash }, { graceMs: 1_800_000 }],
  ['cron://poll', { every: '1m', tokenHash }, { graceMs: 60_000 }],
  ['cron://poll', { every: '1m', grace: '0s', tokenHash }, { graceMs: 0 }],
])('parses %s, and reads it back from its labels', (address, options, expected) => {
  const { value: check } = parseCheck(address, options)
  expect(check).toMatchObject(expected)

  const labels = labelsFromObject({ __address__: check.address, ...labelsOfCheck(check) })
  expect(checkOfLabels(labels).value).toEqual(check)
})

it.each([
  ['db1:5432', {}, 'must begin with'],
  ['https://me:secret@shop', {}, 'user or a password'],
  [`https://shop/${'a'.repeat(2_000)}`, {}, 'longer than 2000'],
  ['https://shop', { keyword: 'a'.repeat(1_001) }, 'longer than 1000'],
  ['https://shop', { status: '1xx' }, 'no HTTP status'],
  ['https://shop', { status: '299-200' }, 'no HTTP status'],
  ['https://shop', { status: '200,' }, 'no HTTP status'],
  ['https://shop', { status: 'ok' }, 'no HTTP status'],
  ['https://shop', { insecure: 'yes' }, 'true or false'],
  ['tcp://db1', {}, 'a host and a port'],
  ['tcp://db1:65536', {}, 'a host and a port'],
  ['tcp://db1:5432/shop', {}, 'a host and a port'],
  ['tcp://db1:5432', { keyword: 'a' }, 'no option "keyword"'],
  ['ping://-f', {}, 'only a host'],
  ['ping://router:22', {}, 'only a host'],
  ['ping://router; id', {}, 'only a host'],
  ['cron://a/b', { every: '1d', tokenHash }, 'give a name'],
  ['cron://backup', { tokenHash }, 'needs the option "every"'],
  ['cron://backup', { every: 'daily', tokenHash }, 'such as 1d'],
  ['cron://backup', { every: '0', tokenHash }, 'at least 1s'],
  ['cron://backup', { every: '1d', schedule: '@daily', tokenHash }, 'not both'],
  ['cron://backup', { schedule: '0 4 * *', tokenHash }, 'use minute, hour, day, month and weekday'],
  ['cron://backup', { schedule: '0 22-6 * * *', tokenHash }, 'write "0 22-23,0-6 * * *"'],
  ['cron://backup', { schedule: '*/90 */48 * * *', tokenHash }, 'write "*/60 */24 * * *"'],
  ['cron://backup', { schedule: '0 4 */100,1-7 * MON', tokenHash }, 'write "0 4 */31,1-7 * MON"'],
  ['cron://backup', { schedule: '0~30 4 * * *', tokenHash }, 'use the earliest one'],
  ['cron://backup', { schedule: '0 4 30 2 *', tokenHash }, 'matches no day'],
  ['cron://backup', { schedule: '@reboot', tokenHash }, 'has no times'],
  ['cron://backup', { schedule: '@daily', timezone: 'CEST', tokenHash }, 'use Europe/Berlin'],
  ['cron://backup', { every: '1d', timezone: 'localtime', tokenHash }, 'unknown time zone'],
  ['cron://backup', { every: '1d' }, 'SHA-256'],
])('refuses %.40s', (address, options, problem) => {
  expect(parseCheck(address, options).problem).toContain(problem)
})

it('stores a range of statuses as a list, the only form that release 0.11 reads', () => {
  const { value: check } = parseCheck('https://shop', { status: '200-209,401' })
  expect(labelsOfCheck(check).__promhive_check_status__).toBe('200,201,202,203,204,205,206,207,208,209,401')
})

it('refuses a misspelled label, and ignores ordinary targets', () => {
  const labels = { __address__: 'https://shop', __promhive_check__: 'true', __promhive_check_keywort__: 'cart' }
  expect(checkOfLabels(labelsFromObject(labels)).problem).toContain('__promhive_check_keywort__')
  expect(checkOfLabels(['__address__', 'https://shop'])).toBe(null)
})

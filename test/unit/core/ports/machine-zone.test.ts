import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { Calendar } from '../../../../src/alerting/alertmanager/schedules/calendar.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import {
  describeZoneData,
  zoneDataWarning,
  reloadZones,
  setZoneFiles,
  timeZone,
} from '../../../../src/core/base/time-zone.ts'
import { unknownZone } from '../../../../src/core/base/time/zone-names.ts'
import { openTemplates } from '../../../../src/alerting/alertmanager/templates/templates.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { zoneFilesIn } from '../../../../src/core/ports/node/machine-zone.ts'
import { scheduleDraft } from '../../../support/alertmanager/schedules.ts'

const januaryMs = Date.UTC(2027, 0, 15)
let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'zones-'))
  setZoneFiles(zoneFilesIn([join(directory, 'absent'), directory]))
})
afterEach(() => {
  setZoneFiles(null)
  rmSync(directory, { recursive: true })
})

/** Writes a zone without transitions. */
function writeZone(name: string, hours: number, rule = ''): void {
  const part = Buffer.alloc(54)
  part.write('TZif2')
  part.writeUInt32BE(1, 36)
  part.writeUInt32BE(4, 40)
  part.writeInt32BE(hours * 3600, 44)
  part.write('ABC', 50)
  mkdirSync(dirname(join(directory, name)), { recursive: true })
  writeFileSync(join(directory, name), Buffer.concat([part, part, Buffer.from(`\n${rule}\n`)]))
}

const hoursIn = (name: string, ms = januaryMs): number => timeZone(name)(ms).seconds / 3600

it('prefers a file to the runtime, also for a schedule, and reads it again after a reload', () => {
  writeZone('Europe/Berlin', 5)
  const [window] = new Calendar(scheduleDraft({ cron: '0 8 * * *', timezone: 'Europe/Berlin' })).windows(januaryMs)
  expect(window.startMs).toBe(Date.UTC(2027, 0, 15, 3))

  writeZone('Europe/Berlin', 6)
  expect(hoursIn('Europe/Berlin')).toBe(5)
  reloadZones()
  expect(hoursIn('Europe/Berlin')).toBe(6)
})

it('uses the runtime for a missing or damaged file, and for UTC', () => {
  writeZone('Etc/UTC', 9)
  writeFileSync(join(directory, 'Japan'), 'TZif2')
  expect(['Europe/Berlin', 'Japan', 'Etc/UTC'].map((name) => hoursIn(name))).toEqual([1, 9, 0])
  expect(['US/Eastern', 'Asia/Kolkata', 'EST', 'CET'].map(unknownZone)).toEqual([null, null, null, null])
})

it('warns of a file that is cut off within its rule, and uses other data', () => {
  writeZone('Europe/Berlin', 5, 'AAA-5BBB,M3.5.0,M10.5.0')
  const path = join(directory, 'Europe/Berlin')
  writeFileSync(path, readFileSync(path).subarray(0, -10))
  expect(hoursIn('Europe/Berlin')).toBe(1)
  expect(zoneDataWarning('Europe/Berlin')).toContain(`in ${directory}: the file is cut off`)
})

it('keeps a zone in use whose file is damaged or missing at a reload, and warns until it is back', () => {
  const names = ['Europe/Berlin', 'Only/InFiles']
  const state = () => names.map((name) => [hoursIn(name), zoneDataWarning(name)])
  for (const name of names) writeZone(name, 5)
  state()

  writeFileSync(join(directory, 'Europe/Berlin'), '')
  rmSync(join(directory, 'Only/InFiles'))
  reloadZones()
  expect(state()).toEqual([
    [5, expect.stringContaining('not a time zone file')],
    [5, expect.stringContaining('is missing')],
  ])

  for (const name of names) writeZone(name, 6)
  reloadZones()
  expect(state()).toEqual(names.map(() => [6, null]))
})

it('reads an uncompressed zip archive, and explains a compressed one', () => {
  // Made by `zip -0 -r`, with Test/Zone at +5 hours
  const zip = Buffer.from(
    'UEsDBAoAAAAAAJKGI14AAAAAAAAAAAAAAAAFAAAAVGVzdC9QSwMECgAAAAAAkoYjXpOAxgd1AAAAdQAAAAkAAABUZXN0L1pvbmVUWmlmMgAA' +
      'AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAABAAAABAAARlAAACswNQBUWmlmMgAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA' +
      'AAAAAAABAAAABAAARlAAACswNQAKPCswNT4tNQpQSwECHgMKAAAAAACShiNeAAAAAAAAAAAAAAAABQAAAAAAAAAAABAA7UEAAAAAVGVzdC9Q' +
      'SwECHgMKAAAAAACShiNek4DGB3UAAAB1AAAACQAAAAAAAAAAAAAApIEjAAAAVGVzdC9ab25lUEsFBgAAAAACAAIAagAAAL8AAAAAAA==',
    'base64',
  )
  const path = join(directory, 'zoneinfo.zip')
  writeFileSync(path, zip)
  setZoneFiles(zoneFilesIn([path]))
  expect([hoursIn('Test/Zone'), hoursIn('Europe/Berlin'), describeZoneData()]).toEqual([5, 1, path])
  expect(unknownZone('test/zone').advice).toBe('use Test/Zone')

  const deflated = 8
  zip.writeUInt16LE(deflated, zip.lastIndexOf('PK\x01\x02') + 10)
  writeFileSync(path, zip)
  reloadZones()
  expect(zoneDataWarning('Europe/Berlin')).toContain('zip -0')
})

it('uses the runtime during a shortage, and the file afterwards', () => {
  writeZone('Europe/Berlin', 5)
  const files = zoneFilesIn([directory])
  let isShort = true
  const read = (name: string) => {
    if (isShort) throw Object.assign(new Error('too many open files'), { code: 'EMFILE' })
    return files.read(name)
  }
  setZoneFiles({ ...files, read })
  expect(hoursIn('Europe/Berlin')).toBe(1)
  isShort = false
  expect(hoursIn('Europe/Berlin')).toBe(5)
})

it('reads no file outside of the directory', () => {
  writeZone('Outside', 5)
  writeZone('inner/Inside', 5)
  setZoneFiles(zoneFilesIn([join(directory, 'inner')]))
  expect(['../Outside', 'Inside/../../Outside', join(directory, 'Outside')].map(timeZone)).toEqual([null, null, null])
})

it('reads rules with days of the year', () => {
  writeZone('Test', 1, 'AAA-1BBB,J60/0,100/0')
  const days = ['02-29', '03-01', '04-09', '04-10']
  expect(days.map((day) => hoursIn('Test', Date.parse(`2028-${day}T12:00Z`)))).toEqual([1, 2, 2, 1])
})

it('names its source, and says if that is older than the runtime', () => {
  expect(describeZoneData()).toContain('in Node')
  writeFileSync(join(directory, 'tzdata.zi'), '# version 2099a\n')
  expect(describeZoneData()).toBe(`2099a in ${directory}`)
  writeFileSync(join(directory, 'tzdata.zi'), '# version 2020a\n')
  expect(describeZoneData()).toContain('update tzdata')
})

it.each([
  ['2020a', 5, expect.stringContaining('update tzdata')],
  ['2020a', 9, null],
  ['2099a', 5, null],
])('warns of a file only if it is older than the runtime, and differs: %s with +%i', (version, hours, warning) => {
  writeFileSync(join(directory, 'tzdata.zi'), `# version ${version}\n`)
  writeZone('Asia/Tokyo', hours)
  expect([zoneDataWarning('Asia/Tokyo'), hoursIn('Asia/Tokyo')]).toEqual([warning, hours])
})

it('loads a configuration with a name that tzdata lacks, and names the zone in use', () => {
  const intervals = 'time_intervals: [{name: x, time_intervals: [{location: BST}, {location: Local}, {location: CET}]}]'
  const { config } = parseAlertmanagerConfig(`route: {receiver: r}\nreceivers: [{name: r}]\n${intervals}`, 'a.yml')
  const warning = 'a.yml:3:45: unknown time zone BST, which is taken for Asia/Dhaka: use Europe/London or Asia/Dhaka'
  expect(config).toMatchObject({ warnings: [warning], unknownZones: [warning] })
})

it('warns of names that tzdata lacks in templates, but lets the checks pass', () => {
  const text = '{{ now | tz "BST" }} {{ tz `CEST` now }} {{ now | tz "Local" | tz "Asia/Tokyo" | tz "BST" }}'
  const warnings = (path: string) => [
    `${path}: tz: unknown time zone BST, which is taken for Asia/Dhaka: use Europe/London or Asia/Dhaka`,
    `${path}: tz: unknown time zone CEST, so the template fails: use Europe/Berlin`,
  ]
  expect(openTemplates([{ path: 'a.tmpl', text }], simulatedClock(0))).toMatchObject({ warnings: warnings('a.tmpl') })

  const receivers = [{ name: 'r', slack_configs: [{ api_url: 'http://127.0.0.1/', text }] }]
  const { config } = parseAlertmanagerConfig(JSON.stringify({ route: { receiver: 'r' }, receivers }), 'a.yml')
  expect(config).toMatchObject({ warnings: warnings('a.yml'), unknownZones: [] })
})

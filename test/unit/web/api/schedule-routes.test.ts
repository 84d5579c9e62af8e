// Schedules by HTTP and by amtool. When they mute is in test/unit/alerting/alertmanager/schedules/.
import { afterEach, beforeEach, expect, it } from 'vitest'
import { connect } from '../../../../src/cli/amtool/client.ts'
import {
  addSchedule,
  asksForSchedule,
  endSchedules,
  listSchedules,
  skipWindow,
} from '../../../../src/cli/amtool/schedules.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { matcherOfValues, Scope } from '../../../../src/core/model/scope.ts'
import { nodeHttp } from '../../../../src/core/ports/node/http/http.ts'
import { scopedSchedules } from '../../../../src/web/api/alertmanager/scoped-silences.ts'
import { startAlertmanager, type AlertmanagerRig } from '../../../support/alertmanager/alertmanager.ts'
import { scheduleDraft } from '../../../support/alertmanager/schedules.ts'

const path = '/api/promhive/schedules'
const matchers = [{ name: 'instance', value: 'db-1', isRegex: false }]
const request = { matchers, cron: '0 3 * * *', duration: '1h', createdBy: 'ann', comment: 'backup' }
let rig: AlertmanagerRig

beforeEach(async () => void (rig = await startAlertmanager('route: {receiver: r}\nreceivers: [{name: r}]')))
afterEach(() => rig.close())

it('silences an alert, until the id of the schedule is expired like that of a silence', async () => {
  await rig.ask('POST', '/api/v2/alerts', [{ labels: { instance: 'db-1' } }])
  const silencedBy = async () => (await rig.ask('GET', '/api/v2/alerts')).body[0].status.silencedBy
  const { id, next } = (await rig.ask('POST', path, request)).body
  expect(await silencedBy()).toEqual([next[0].silenceID])
  expect((await rig.ask('GET', `/api/v2/silence/${next[1].silenceID}`)).body.startsAt).toBe('2026-01-03T03:00:00.000Z')

  expect((await rig.ask('DELETE', `/api/v2/silence/${id}`)).status).toBe(200)
  expect(await silencedBy()).toEqual([])
  expect((await rig.ask('DELETE', `${path}/${id}`)).status).toBe(404)
})

it('answers mistakes with their reason, and stores nothing', async () => {
  const post = async (more) => JSON.stringify((await rig.ask('POST', path, { ...request, ...more })).body)
  expect(await post({ cron: null })).toContain('cron in body is required')
  expect(await post({ duration: '0s' })).toContain('above 0')
  expect(await post({ duration: '2' })).toContain('duration')
  expect(await post({ duration: '23h59m' })).toContain('group_interval of 5m')
  expect(await post({ matchers: [] })).toContain('matchers in body is required')
  expect(await rig.ask('GET', `${path}/preview?cron=@daily&duration=1d`)).toMatchObject({
    status: 400,
    body: expect.stringContaining('without a break'),
  })
  expect((await rig.ask('GET', path)).body).toEqual([])
})

it('restricts a tenant to its own schedules', async () => {
  const tenant = (team) => scopedSchedules(rig.schedules, new Scope([matcherOfValues('team', [team])]))
  const own = await tenant('shop').add(scheduleDraft())
  const shared = await rig.schedules.add(scheduleDraft({ matchers: [matcherOfValues('team', ['bank', 'shop'])] }))
  expect(own.matchers).toEqual([equals('instance', 'db-1'), equals('team', 'shop')])
  expect(await tenant('bank').list()).toMatchObject([{ id: shared.id, matchers: [equals('team', 'bank')] }])

  await expect(tenant('bank').add(scheduleDraft({ matchers: own.matchers }))).rejects.toThrow('may only silence')
  await expect(tenant('bank').end(own.id)).rejects.toThrow('not found')
  await expect(tenant('bank').skip(own.id, { kind: 'next' })).rejects.toThrow('not found')
  await expect(tenant('bank').end(shared.id)).rejects.toThrow('also covers other tenants')
  await expect(tenant('bank').skip(shared.id, { kind: 'next' })).rejects.toThrow('also covers other tenants')
  await tenant('shop').end(own.id)
  expect(await rig.schedules.list()).toMatchObject([{ id: shared.id }])
})

it('amtool adds, lists, skips and ends a schedule', async () => {
  let output = ''
  const io = { write: (text) => (output += text), printError: (line) => (output += `! ${line}\n`) }
  const server = { url: rig.url, httpConfigFile: '', timeoutMs: 10_000, checksVersion: false, isVerbose: false }
  const client = () => connect(server, nodeHttp({ environment: {}, userAgent: 'test' }), io)
  const session = { io, client, mode: 'fallback' }
  const flags = {
    schedule: '0 2 * * SUN',
    duration: '2h',
    timezone: 'Europe/Berlin',
    firstDay: '',
    lastDay: '2026-01-11',
    start: '',
    end: '',
    author: 'ann',
    comment: 'backup',
    annotation: [],
  }
  expect(() => asksForSchedule({ ...flags, schedule: '' })).toThrow('need --schedule')
  await expect(addSchedule(['a=b'], { ...flags, end: 'x' }, session)).rejects.toThrow('instead of --start and --end')

  await addSchedule(['instance=db-1'], flags, session)
  const id = output.slice(0, 36)
  // The same command twice skips one window
  for (const start of ['', '', '2026-01-11', '2026-01-11T02:00:00+01:00']) await skipWindow(id, start, session)
  await listSchedules({ quiet: false, isJson: false }, session)
  await endSchedules([id], session)
  await expect(endSchedules([id], session)).rejects.toThrow('there is no schedule')
  expect(output.replaceAll(id, 'ID').replace(/ {2,}/g, '|').split('\n')).toEqual([
    'ID',
    '! Mutes Sun 2026-01-04 02:00 CET to Sun 2026-01-04 04:00 CET',
    '! Mutes Sun 2026-01-11 02:00 CET to Sun 2026-01-11 04:00 CET',
    'Skipped Sun 2026-01-04 02:00 CET to Sun 2026-01-04 04:00 CET',
    'Skipped Sun 2026-01-04 02:00 CET to Sun 2026-01-04 04:00 CET',
    '! That window had already been skipped. To skip a later one, give its day as --start',
    'Skipped Sun 2026-01-11 02:00 CET to Sun 2026-01-11 04:00 CET',
    'Skipped Sun 2026-01-11 02:00 CET to Sun 2026-01-11 04:00 CET',
    '! That window had already been skipped. To skip a later one, give its day as --start',
    'ID|Matchers|Schedule|Window|Created By|Comment|Later Skips|',
    'ID|instance="db-1"|0 2 * * SUN for 2h, Europe/Berlin, until 2026-01-11|Sun 2026-01-04 02:00 CET (skipped)|ann|backup|Sun 2026-01-11 02:00 CET|',
    '',
  ])
})

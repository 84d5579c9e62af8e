// Acknowledging by HTTP and by amtool. What is then notified is in
// test/unit/alerting/alertmanager/acknowledgements.system.test.ts.
import { afterEach, beforeEach, expect, it } from 'vitest'
import { acknowledgementRoutes } from '../../../../src/web/api/alertmanager/acknowledgement-routes.ts'
import { withScopes } from '../../../../src/web/api/alertmanager/scoped-backend.ts'
import { acknowledge } from '../../../../src/cli/amtool/acknowledge.ts'
import { connect } from '../../../../src/cli/amtool/client.ts'
import { matcherOfValues, Scope } from '../../../../src/core/model/scope.ts'
import { nodeHttp } from '../../../../src/core/ports/node/http/http.ts'
import { alertmanagerBackend } from '../../../../src/server/alertmanager/backend.ts'
import { startAlertmanager, type AlertmanagerRig } from '../../../support/alertmanager/alertmanager.ts'

let rig: AlertmanagerRig
let fingerprint = ''
let path = ''
const startsAt = '2026-01-02T03:00:00.000Z'
const states = async () => (await rig.ask('GET', '/api/v2/silences')).body.map(({ status }) => status.state)

beforeEach(async () => {
  rig = await startAlertmanager('route: {receiver: r}\nreceivers: [{name: r}]')
  await rig.ask(
    'POST',
    '/api/v2/alerts',
    ['bank', 'shop'].map((team) => ({ labels: { alertname: 'Down', team }, startsAt })),
  )
  fingerprint = (await rig.ask('GET', '/api/v2/alerts?filter=team=shop')).body[0].fingerprint
  path = `/api/promhive/alerts/${fingerprint}/acknowledgement`
})
afterEach(() => rig.close())

it('makes one silence for a day, however often it is requested, and withdraws only that', async () => {
  const first = await rig.ask('POST', path, { name: 'ann', note: '<b>mine</b>', alertStartsAt: startsAt })
  expect(first.body).toEqual({
    silenceID: expect.any(String),
    name: 'ann',
    note: '<b>mine</b>',
    endsAt: '2026-01-03T03:04:05.000Z',
  })
  expect((await rig.ask('POST', path, { name: 'bob', duration: '1h' })).body).toEqual(first.body)
  const [silence, ...others] = (await rig.ask('GET', '/api/v2/silences')).body
  expect(others).toEqual([])
  expect(silence).toMatchObject({
    createdBy: 'ann',
    comment: `Acknowledged: <b>mine</b> (alert ${fingerprint}, firing since ${startsAt})`,
    matchers: [
      { name: 'alertname', value: 'Down', isEqual: true, isRegex: false },
      { name: 'team', value: 'shop', isEqual: true, isRegex: false },
    ],
  })
  await rig.ask('POST', '/api/v2/silences', { ...silence, id: '', comment: 'new disks' })
  for (let i = 0; i < 2; i++) expect((await rig.ask('DELETE', path)).status).toBe(200)
  expect(await states()).toEqual(['active', 'expired'])
})

it.each([
  { name: 'a blank name', body: { name: ' ' }, status: 400, message: 'a name is required' },
  { name: 'a long name', body: { name: 'x'.repeat(201) }, status: 400, message: 'more than 200 characters' },
  {
    name: 'a long note',
    body: { name: 'ann', note: 'x'.repeat(2_001) },
    status: 400,
    message: 'more than 2000 characters',
  },
  { name: 'an invalid duration', body: { name: 'ann', duration: 'soon' }, status: 400, message: 'soon' },
  { name: 'a duration of zero', body: { name: 'ann', duration: '0s' }, status: 400, message: 'above 0' },
  {
    name: 'an alert that has fired again',
    body: { name: 'ann', alertStartsAt: '2026-01-02T02:00:00Z' },
    status: 404,
    message: 'fired again',
  },
])('refuses $name', async ({ body, status, message }) => {
  expect(await rig.ask('POST', path, body)).toMatchObject({ status, body: expect.stringContaining(message) })
  expect(await states()).toEqual([])
})

it('acknowledges neither by GET nor an alert that is unknown or resolved', async () => {
  expect((await rig.ask('GET', `${path}?name=ann`)).status).toBe(405)
  expect((await rig.ask('POST', path.replace(fingerprint, '0'), { name: 'ann' })).status).toBe(404)
  await rig.ask('POST', '/api/v2/alerts', [
    { labels: { alertname: 'Down', team: 'shop' }, startsAt, endsAt: '2026-01-02T03:01:00Z' },
  ])
  expect((await rig.ask('POST', path, { name: 'ann' })).status).toBe(404)
  expect(await states()).toEqual([])
})

it('lets a tenant withdraw only its own', async () => {
  await rig.ask('POST', path, { name: 'ann' })
  const routes = withScopes(
    alertmanagerBackend(rig, rig.clock, async () => {}),
    acknowledgementRoutes,
  )
  expect(routes.map(({ right }) => right)).toEqual(['silence', 'silence'])
  const withdraw = (...teams) =>
    routes[1].handler({ scope: new Scope([matcherOfValues('team', teams)]), parameters: { fingerprint }, audited: {} })
  await expect(withdraw('bank')).rejects.toThrow('no firing alert')
  expect(await states()).toEqual(['active'])
  await withdraw('shop', 'test')
  expect(await states()).toEqual(['expired'])
})

it('amtool acknowledges all alerts that match, and withdraws that', async () => {
  const lines: string[] = []
  const io = { print: (line) => lines.push(line) }
  const server = { url: rig.url, httpConfigFile: '', timeoutMs: 10_000, checksVersion: false, isVerbose: false }
  const session = {
    io,
    mode: 'fallback',
    client: () => connect(server, nodeHttp({ environment: {}, userAgent: 'test' }), io),
  }
  const run = (words, flags) =>
    acknowledge(words, { author: 'ann', comment: '', duration: '2h', withdraw: false, ...flags }, false, session)
  await expect(run([])).rejects.toThrow('no matchers')
  await expect(run(['Up'])).rejects.toThrow('no firing alert')
  expect([await run(['Down']), await run(['team=shop'], { withdraw: true })]).toEqual([true, true])
  expect(lines.sort()).toEqual([
    '{alertname="Down", team="bank"} is acknowledged by "ann" until 2026-01-02T05:04:05.000Z',
    '{alertname="Down", team="shop"} is acknowledged by "ann" until 2026-01-02T05:04:05.000Z',
    '{alertname="Down", team="shop"} is not acknowledged',
  ])
  expect(await states()).toEqual(['active', 'expired'])
})

import { afterAll, beforeAll, expect, it } from 'vitest'
import { momentOf } from '../../../../src/core/model/moment.ts'
import { startAlertmanager, type AlertmanagerRig } from '../../../support/alertmanager/alertmanager.ts'

const config = `
route:
  receiver: base
  group_by: [alertname]
  routes:
  - { matchers: [team=a], receiver: a, continue: true, labels: {owner: me} }
  - { matchers: [team=a], receiver: b, group_by: [alertname, zone] }
  - { matchers: [muted=yes], mute_time_intervals: [always] }
inhibit_rules: [{ source_matchers: [severity=critical], target_matchers: [severity=warning], equal: [zone] }]
time_intervals: [{ name: always, time_intervals: [{}] }]
receivers: [{name: base}, {name: a, labels: {owner: x}}, {name: b}]
`
let rig: AlertmanagerRig
beforeAll(async () => {
  rig = await startAlertmanager(config)
  const labels = { team: 'a', zone: 'x' }
  await rig.ask('POST', '/api/v2/alerts', [
    { labels: { alertname: 'Crit', severity: 'critical', empty: '', ...labels }, annotations: { text: '' }, generatorURL: 'http://p', startsAt: '2026-01-02T08:00:00.1234+05:30', endsAt: '2027-01-01T00:00:00Z' }, // prettier-ignore
    { labels: { alertname: 'Warn', severity: 'warning', ...labels } },
    { labels: { alertname: 'Quiet', muted: 'yes' } },
  ])
  await rig.clock.advance(60_000)
})
afterAll(() => rig.close())

const names = async (path: string): Promise<unknown> => {
  const { body } = await rig.ask('GET', path)
  return Array.isArray(body)
    ? body.map(({ labels }: { labels: { alertname: string } }) => labels.alertname).sort()
    : body
}

it('alerts: every member, in the zone and to the digits the API has', async () => {
  const { body } = await rig.ask('GET', '/api/v2/alerts?filter=alertname%3DCrit')
  expect(body).toEqual([
    {
      annotations: { text: '' },
      endsAt: '2027-01-01T00:00:00.000Z',
      fingerprint: expect.stringMatching(/^[0-9a-f]{16}$/),
      generatorURL: 'http://p',
      labels: { alertname: 'Crit', severity: 'critical', team: 'a', zone: 'x' },
      receivers: [{ name: 'a' }, { name: 'b' }],
      startsAt: '2026-01-02T08:00:00.123+05:30',
      status: { inhibitedBy: [], mutedBy: [], silencedBy: [], state: 'active' },
      updatedAt: '2026-01-02T03:04:05.000Z',
    },
  ])
})

it.each([
  ['/api/v2/alerts?filter=severity%3D~%22.%2B%22', ['Crit', 'Warn']],
  ['/api/v2/alerts?inhibited=false', ['Crit', 'Quiet']],
  ['/api/v2/alerts?active=false', ['Warn']],
  ['/api/v2/alerts?receiver=bas', []],
  ['/api/v2/alerts?receiver=bas.', ['Quiet']],
  ['/api/v2/alerts?receiver_matchers=owner%3Dx', ['Crit', 'Warn']],
  ['/api/v2/alerts?receiver=b&receiver_matchers=owner%3Dx', ['Crit', 'Warn']],
  ['/api/v2/alerts?receiver=base&receiver_matchers=owner%3Dx', []],
  ['/api/v2/alerts?receiver_matchers=name%3Db&receiver_matchers=owner%3Dx', []],
  ['/api/v2/alerts?receiver=a&receiver_matchers=name%3Db&inhibited=false', ['Crit']],
  ['/api/v2/alerts/groups?receiver=b&receiver_matchers=owner%3Dx', []],
  ['/api/v2/alerts?filter=a', 'bad matcher format: a'],
  ['/api/v2/alerts?receiver=(', expect.stringContaining('failed to parse receiver param')],
])('%s', async (path, expected) => {
  expect(await names(path)).toEqual(expected)
})

it('groups: an alert is in one of each route, sorted, with the labels of the route', async () => {
  const { body } = await rig.ask('GET', '/api/v2/alerts/groups')
  const groups = body as {
    labels: object
    receiver: { name: string }
    routeLabels: object
    alerts: { status: { state: string; mutedBy: string[] } }[]
  }[]
  expect(groups.map(({ labels, receiver, routeLabels, alerts }) => [labels, receiver.name, routeLabels, alerts.map(({ status }) => `${status.state} ${status.mutedBy.join()}`)])).toEqual([
    [{ alertname: 'Crit' }, 'a', { owner: 'me' }, ['active ']],
    [{ alertname: 'Quiet' }, 'base', {}, ['suppressed always']],
    [{ alertname: 'Warn' }, 'a', { owner: 'me' }, ['suppressed ']],
    [{ alertname: 'Crit', zone: 'x' }, 'b', {}, ['active ']],
    [{ alertname: 'Warn', zone: 'x' }, 'b', {}, ['suppressed ']],
  ]) // prettier-ignore
  expect((await rig.ask('GET', '/api/v2/alerts/groups?muted=false')).body).toHaveLength(4)
})

it.each([
  ['POST', '/api/v2/alerts', '[{', 400, { code: 400 }],
  ['POST', '/api/v2/alerts', [{}], 422, { code: 602, message: '0.labels in body is required' }],
  ['POST', '/api/v2/alerts', [{ labels: { a: 1 } }], 400, { code: 400 }],
  ['POST', '/api/v2/alerts', [{ labels: { a: 'b' }, startsAt: 'soon' }], 422, { code: 601 }],
  [
    'POST',
    '/api/v2/alerts',
    [{ labels: {} }, { labels: { alertname: 'Late' } }],
    400,
    'at least one label pair required',
  ],
  [
    'GET',
    '/api/v2/silence/abc',
    undefined,
    422,
    { code: 601, message: 'silenceID in path must be of type uuid: "abc"' },
  ],
  ['GET', '/api/v2/silence/12345678-1234-4234-8234-123456789012', undefined, 404, ''],
  ['POST', '/api/v2/silences', {}, 422, { code: 602, message: 'comment in body is required' }],
  ['GET', '/api/v2/nothing', undefined, 404, { code: 404, message: 'path /api/v2/nothing was not found' }],
  [
    'DELETE',
    '/api/v2/alerts',
    undefined,
    405,
    { code: 405, message: 'method DELETE is not allowed, but [GET,POST] are' },
  ],
  ['GET', '/api/v1/alerts', undefined, 410, { status: 'deprecated' }],
])('%s %s %j: %i', async (method, path, body, status, expected) => {
  const answer = await rig.ask(method, path, body)
  expect(answer.status).toBe(status)
  if (typeof expected === 'string') expect(answer.body).toBe(expected)
  else expect(answer.body).toMatchObject(expected)
})

it('a silence holds at once, and says so in the words of the API', async () => {
  const silence = {
    matchers: [{ name: 'alertname', value: 'C.*', isRegex: true }],
    startsAt: '2026-01-02T03:00:00Z',
    endsAt: '2026-01-02T06:00:00Z',
    createdBy: 'me',
    comment: 'why',
  }
  const { body } = await rig.ask('POST', '/api/v2/silences', silence)
  const { silenceID } = body as { silenceID: string }
  expect((await rig.ask('GET', `/api/v2/silence/${silenceID}`)).body).toMatchObject({
    id: silenceID,
    status: { state: 'active' },
    matchers: [{ name: 'alertname', value: 'C.*', isRegex: true, isEqual: true }],
    endsAt: '2026-01-02T06:00:00.000Z',
  })
  expect(await names('/api/v2/alerts?silenced=false')).not.toContain('Crit')
  expect((await rig.ask('GET', '/api/v2/silences?filter=alertname%3D~C.*')).body).toHaveLength(1)
  expect((await rig.ask('GET', '/api/v2/silences?filter=alertname%3DCrit')).body).toHaveLength(0)
  expect((await rig.ask('DELETE', `/api/v2/silence/${silenceID}`)).status).toBe(200)
  expect(await names('/api/v2/alerts?silenced=false')).toContain('Crit')
})

it('explains why somebody was told, and why not', async () => {
  const explain = async (query: string): Promise<string[]> => {
    const { body } = await rig.ask('GET', `/api/promhive/decisions?${query}`)
    const { groups } = body as {
      groups: { group: string; decisions: { decision: string; why?: string; receiver?: string }[] }[]
    }
    return groups.flatMap(({ group, decisions }) =>
      decisions.map((one) => `${group} ${one.decision} ${one.receiver ?? ''} ${one.why ?? ''}`),
    )
  }
  expect(await explain('filter=alertname%3DCrit')).toContain(
    '{}/{team="a"}:{alertname="Crit"} sent a/webhook[0] first notification',
  )
  expect(await explain('filter=alertname%3DWarn')).toContainEqual(expect.stringMatching(/inhibited {2}[0-9a-f]{16}$/))
  expect(await explain(`group=${encodeURIComponent('{}/{muted="yes"}:{alertname="Quiet"}')}`)).toContain(
    '{}/{muted="yes"}:{alertname="Quiet"} muted  always',
  )
  expect((await rig.ask('GET', '/api/promhive/decisions')).status).toBe(400)
})

it('has a history of all groups, the newest first', async () => {
  const history = async (query: string): Promise<string[]> => {
    const { body } = await rig.ask('GET', `/api/promhive/history?${query}`)
    const { decisions } = body as {
      decisions: { decision: string; receiver?: string; alerts: { labels: { alertname: string } }[] }[]
    }
    return decisions.map(
      (one) => `${one.decision} ${one.receiver ?? ''} ${one.alerts.map(({ labels }) => labels.alertname).join()}`,
    )
  }
  expect((await history('decision=sent')).sort()).toEqual(['sent a/webhook[0] Crit', 'sent b/webhook[0] Crit'])
  expect(await history('decision=sent&search=B%2FWEB+crit')).toEqual(['sent b/webhook[0] Crit'])
  expect(await history('search=always')).toEqual(['muted  Quiet'])
})

it('has profiles where Alertmanager has them, and leads from its newer pages to ours', async () => {
  expect((await rig.ask('GET', '/debug/pprof/cmdline')).body).toBe('promhive\0alertmanager')
  const page = await fetch(`${rig.url}/ui/`, { redirect: 'manual' })
  expect([page.status, page.headers.get('location')]).toEqual([302, '../'])
})

it('nothing is stored', async () => {
  expect((await rig.ask('GET', '/api/v2/status')).headers.get('cache-control')).toBe('no-store')
})

it.each<[string, string, number, string | null, number]>([
  {
    name: 'allows no other page if empty',
    allowed: '',
    origin: 'https://karma.test',
    preflight: 405,
    allowOrigin: null,
    posted: 403,
  },
  {
    name: 'allows a matching page',
    allowed: 'https://karma\\.test',
    origin: 'https://karma.test',
    preflight: 204,
    allowOrigin: 'https://karma.test',
    posted: 200,
  },
  {
    name: 'refuses another page',
    allowed: 'https://karma\\.test',
    origin: 'https://elsewhere.test',
    preflight: 204,
    allowOrigin: null,
    posted: 403,
  },
  {
    name: 'can allow all pages',
    allowed: '.*',
    origin: 'https://elsewhere.test',
    preflight: 204,
    allowOrigin: 'https://elsewhere.test',
    posted: 200,
  },
])('--web.cors.origin $name', async ({ allowed, origin, preflight, allowOrigin, posted }) => {
  const own = await startAlertmanager(config, {}, allowed)
  const asks = {
    origin,
    'access-control-request-method': 'POST',
    'access-control-request-headers': 'authorization,content-type',
  }
  const asked = await own.ask('OPTIONS', '/api/v2/silences', undefined, asks)
  expect([asked.status, asked.headers.get('access-control-allow-origin')]).toEqual([preflight, allowOrigin])
  if (preflight === 204) expect(asked.headers.get('access-control-allow-headers')).toBe('authorization,content-type')
  const read = await own.ask('GET', '/api/v2/status', undefined, { origin })
  expect([read.status, read.headers.get('access-control-allow-origin')]).toEqual([200, allowOrigin])
  const written = await own.ask('POST', '/api/v2/alerts', [], { origin, 'sec-fetch-site': 'cross-site' })
  expect(written.status).toBe(posted)
  await own.close()
})

it('takes JSON as senders write it', async () => {
  const sent = [
    Buffer.from(
      '[{"labels":{"alertname":"Latin","a":"gr\xfcn"},"Annotations":{"text":"\xfcber"},"STARTSAT":"2026-01-02T03:00:00Z"}]',
      'latin1',
    ),
    '\ufeff[{"labels":{"alertname":"Marked"}}]',
    String.raw`[{"labels":{"alertname":"Half","a":"\ud800"}}]`,
  ]
  for (const body of sent) expect((await rig.ask('POST', '/api/v2/alerts', body)).status).toBe(200)
  expect((await rig.ask('GET', '/api/v2/alerts?filter=alertname%3D~%22Latin%7CMarked%7CHalf%22')).body).toMatchObject([
    { labels: { alertname: 'Half', a: '\ufffd' } },
    { labels: { alertname: 'Marked' } },
    {
      labels: { alertname: 'Latin', a: 'gr\ufffdn' },
      annotations: { text: '\ufffdber' },
      startsAt: '2026-01-02T03:00:00.000Z',
    },
  ])
})

it('thousands of alerts in one request: others have their turn, all are in their group before anybody is told, and can be listed', async () => {
  const bulk = await startAlertmanager(config)
  const alert = (i: number) => ({
    labels: ['alertname', 'Many', 'i', String(i)],
    annotations: [],
    startsAt: momentOf(0),
    endsAt: null,
    generatorUrl: '',
  })
  let isDone = false
  const posting = bulk.alertmanager.postInSlices([
    ...Array.from({ length: 2_500 }, (_, i) => alert(i)),
    { ...alert(0), labels: [] },
  ])
  void posting.then(() => (isDone = true))
  await Promise.resolve()
  expect(isDone).toBe(false)
  await bulk.clock.advance(1_000)
  expect(await posting).toEqual(['at least one label pair required'])
  expect(bulk.told.map(({ alerts }) => alerts.length)).toEqual([2_500])
  for (const encoding of ['identity', 'gzip']) {
    const headers = { 'accept-encoding': encoding }
    const [alerts, groups] = await Promise.all([
      bulk.ask('GET', '/api/v2/alerts', undefined, headers),
      bulk.ask('GET', '/api/v2/alerts/groups', undefined, headers),
    ])
    expect(alerts.body).toHaveLength(2_500)
    expect(groups.body).toMatchObject([{ labels: { alertname: 'Many' }, receiver: { name: 'base' } }])
    expect((groups.body as [{ alerts: unknown[] }])[0].alerts).toHaveLength(2_500)
    // made while it is sent
    expect(alerts.headers.get('content-length')).toBeNull()
  }
  await bulk.close()
})

it('counts alerts and their groups under the names that rules and dashboards know', async () => {
  const { body } = await rig.ask('GET', '/metrics')
  const valueOf = (name: string): number =>
    Number(new RegExp(`^${name.replace(/[{}"]/g, '\\$&')} (\\S+)$`, 'm').exec(body as string)?.[1])
  expect(valueOf('alertmanager_alerts{state="active"}')).toBeGreaterThan(0)
  const received = ['firing', 'resolved'].map((status) =>
    valueOf(`alertmanager_alerts_received_total{status="${status}",version="v2"}`),
  )
  const taken = received[0]! + received[1]! - valueOf('alertmanager_alerts_invalid_total{version="v2"}')
  expect(valueOf('alertmanager_alerts_subscriber_channel_writes_total{subscriber="dispatcher"}')).toBe(taken)
  expect(valueOf('alertmanager_dispatcher_aggregation_group_limit_reached_total')).toBe(0)
})

it('a dot matches no line break in routes, inhibition rules, silences and filters', async () => {
  const own = await startAlertmanager(`
route:
  receiver: base
  routes:
  - { matchers: ['v=~"l1.*"'], receiver: dot, continue: true }
  - { match_re: { v: '.+' }, receiver: old-syntax, continue: true }
  - { matchers: ['v!~"l1.l2"'], receiver: negated, continue: true }
  - { matchers: ['v=~"(?s)l1.l2"'], receiver: flag }
inhibit_rules: [{ source_matchers: [alertname=Source], target_matchers: ['v=~"(?i)L1.L2"'] }]
receivers: [{name: base}, {name: dot}, {name: old-syntax}, {name: negated}, {name: flag}]
`)
  const labels = [{ alertname: 'Lines', v: 'l1\nl2' }, { alertname: 'Line', v: 'l1 l2' }, { alertname: 'Source' }]
  await own.ask(
    'POST',
    '/api/v2/alerts',
    labels.map((one) => ({ labels: one })),
  )
  const times = { startsAt: new Date(own.clock.nowMs()).toISOString(), endsAt: '2030-01-01T00:00:00Z' }
  await own.ask('POST', '/api/v2/silences', {
    matchers: [{ name: 'v', value: 'l1.l2', isRegex: true }],
    ...times,
    createdBy: 'a',
    comment: 'b',
  })
  await own.clock.advance(1_000)
  const found = async (filter: string) =>
    (await own.ask('GET', `/api/v2/alerts?filter=${encodeURIComponent(filter)}`)).body.map(
      ({ labels, receivers, status }) => [
        labels.alertname,
        receivers.map(({ name }) => name).join(),
        status.silencedBy.length,
        status.inhibitedBy.length,
      ],
    )
  expect(await found('alertname=Lines')).toEqual([['Lines', 'negated,flag', 0, 0]])
  expect(await found('v=~".+"')).toEqual([['Line', 'dot,old-syntax,flag', 1, 1]])
  await own.close()
})

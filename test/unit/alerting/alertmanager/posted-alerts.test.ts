// Posted alerts: the order of overlapping requests, and the forms of JSON that Alertmanager accepts.
import { Readable } from 'node:stream'
import { expect, it, onTestFinished } from 'vitest'
import { alertRoutes } from '../../../../src/web/api/alertmanager/alert-routes.ts'
import { RequestMemory } from '../../../../src/web/api/edge/request-memory.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'
import { startAlertmanager } from '../../../support/alertmanager/alertmanager.ts'

async function start(routes = '[]', options = {}) {
  const rig = await startAlertmanager(
    `{route: {receiver: a, routes: ${routes}}, receivers: [{name: a}, {name: b}]}`,
    options,
  )
  onTestFinished(() => rig.close())
  return rig
}

it.each(['post', 'postInSlices'])('alerts that %s resolves during a large request stay resolved', async (method) => {
  const { alertmanager, clock, told } = await start()
  const startsAt = momentOf(clock.nowMs())
  const alert = (i, endsAt = null) => ({
    labels: ['i', String(i)],
    annotations: [],
    startsAt,
    endsAt,
    generatorUrl: '',
  })
  const firing = Array.from({ length: 1_001 }, (_, i) => alert(i))
  alertmanager.post(firing)
  await clock.advance(60_000)
  const large = alertmanager.postInSlices(firing)
  // The large request has stored the first of these two, but not yet the second
  await alertmanager[method]([0, 1_000].map((i) => alert(i, momentOf(clock.nowMs()))))
  await clock.advance(280_000)
  expect(await large).toEqual([])
  expect(told.at(-1).alerts.flatMap(({ status, labels }) => (status === 'resolved' ? [labels[1]] : []))).toEqual([
    '0',
    '1000',
  ])
  expect([...alertmanager.alerts()]).toHaveLength(999)
})

it('a small request does not overtake one that is still being decoded, also after an invalid one', async () => {
  let nowMs = 0
  const slowClock = { monotonicMs: () => (nowMs += 100), after: (_, task) => setImmediate(() => task()) }
  const sizes = []
  const backend = { post: async (alerts) => (sizes.push(alerts.length), []) }
  const { handler } = alertRoutes(backend, slowClock).find(({ methods }) => methods.includes('POST'))
  const headers = { 'content-type': 'application/json' }
  const post = (body) =>
    handler({
      raw: Object.assign(Readable.from([Buffer.from(JSON.stringify(body))]), { headers }),
      memory: new RequestMemory(),
    })
  const alert = { labels: { a: 'b' } }
  await Promise.allSettled([post([alert, alert, alert]), post([{}]), post([alert])])
  expect(sizes).toEqual([3, 1])
})

// The expected values are those of Prometheus' Alertmanager
it.each([
  [{ labels: { a: 'b', c: null }, annotations: { x: null } }, { labels: { a: 'b' }, annotations: { x: '' } }],
  [{ startsAt: '2026-01-02 03:01:02' }, { startsAt: '2026-01-02T03:01:02.000Z' }],
  [{ startsAt: '2026-01-02T03:01Z' }, { startsAt: '2026-01-02T03:01:00.000Z' }],
  [{ startsAt: '2026-01-02T03:01' }, { startsAt: '2026-01-02T03:01:00.000Z' }],
])('accepts %j', async (posted, listed) => {
  const { ask } = await start()
  await ask('POST', '/api/v2/alerts', [{ labels: { a: 'b' }, ...posted }])
  expect((await ask('GET', '/api/v2/alerts')).body).toEqual([expect.objectContaining(listed)])
}) // prettier-ignore

it('groups of two routes with the same key share their series in the metrics', async () => {
  const { ask } = await start('[{receiver: a, continue: true}, {receiver: b}]', { groupKeysInMetrics: true })
  await ask('POST', '/api/v2/alerts', [{ labels: { a: 'b' } }])
  const { body } = await ask('GET', '/metrics')
  expect(body.match(/^alertmanager_alerts\{.*unprocessed.*/gm)).toEqual([
    'alertmanager_alerts{group_key="{}/{}:{}",state="unprocessed"} 1',
  ])
})

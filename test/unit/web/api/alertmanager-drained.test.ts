import { expect, it, onTestFinished } from 'vitest'
import { acknowledgementPath } from '../../../../protocols/http/acknowledgements.ts'
import { schedulesPath } from '../../../../protocols/http/schedules.ts'
import { lonePeer, standingOf } from '../../../../src/alerting/alertmanager/shared-state.ts'
import { startAlertmanager } from '../../../support/alertmanager/alertmanager.ts'

const silence = {
  matchers: [{ name: 'job', value: 'db', isRegex: false }],
  startsAt: '2026-01-02T00:00:00Z',
  endsAt: '2026-01-03T00:00:00Z',
  createdBy: 'ann',
  comment: 'work',
}

it.each([
  ['drained', { kind: 'leave-to-others' }, 'was drained'],
  ['locked out', { kind: 'hold', isLockedOut: true }, 'another secret'],
])('while a node is %s, it refuses alerts and changes of silences, and is not ready', async (_, standing, why) => {
  const peer = { ...lonePeer, standing: () => ({ ...standingOf(lonePeer), ...standing }) }
  const rig = await startAlertmanager('{ route: { receiver: a }, receivers: [{ name: a }] }', {}, '', { peer })
  onTestFinished(() => rig.close())
  const ordinary = [
    ['POST', '/api/v2/alerts', [{ labels: { alertname: 'Down' } }]],
    ['POST', '/api/v2/silences', silence],
    ['GET', '/-/ready'],
  ]
  const others = [
    ['DELETE', '/api/v2/silence/00000000-0000-4000-8000-000000000000'],
    ['POST', `/${schedulesPath}`, {}],
    ['POST', `/${acknowledgementPath('0123456789abcdef')}`, {}],
  ]

  for (const request of [...ordinary, ...others])
    expect(await rig.ask(...request)).toMatchObject({ status: 503, body: expect.stringContaining(why) })
  for (const path of ['/api/v2/alerts', '/api/v2/silences'])
    expect(await rig.ask('GET', path)).toMatchObject({ status: 200, body: [] })
  expect((await rig.ask('GET', '/-/healthy')).status).toBe(200)

  peer.standing = () => standingOf(lonePeer)
  for (const request of ordinary) expect((await rig.ask(...request)).status).toBe(200)
})

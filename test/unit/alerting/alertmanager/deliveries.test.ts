import { expect, test } from 'vitest'
import type { Receiver } from '../../../../src/alerting/alertmanager/notification.ts'
import { DeliveriesFile } from '../../../../src/alerting/alertmanager/notifying/deliveries-file.ts'
import { DeliveryLog } from '../../../../src/alerting/alertmanager/notifying/delivery-log.ts'
import { openReceivers } from '../../../../src/alerting/alertmanager/receivers/open.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { utf8Bytes } from '../../../../src/core/base/bytes.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { startAlertmanager } from '../../../support/alertmanager/alertmanager.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

const yamlOf = (token: string) => `
route: { receiver: team, group_wait: 1s, group_interval: 1m }
receivers:
  - name: team
    webhook_configs: [{ url: 'http://127.0.0.1:1/', http_config: { authorization: { credentials: ${token} } } }]`

function webhook(token: string): Receiver {
  const deps = { logger: silentLogger, http: { client: () => ({}) } }
  return openReceivers(parseAlertmanagerConfig(yamlOf(token), 'am.yml').config.receivers[0], deps)[0]
}

function node(clock = simulatedClock(1e12), disk = simulatedDisk(seededRng(1)), token = 'old') {
  const log = new DeliveryLog(clock)
  const file = new DeliveriesFile({ disk, path: '/deliveries.json', clock, logger: silentLogger }, log)
  const reload = (next: string) => {
    const receiver = webhook(next)
    log.configure(null, new Map([['team', [receiver]]]))
    return receiver
  }
  const receiver = reload(token)
  const refuse = (one = receiver) => log.begin(one).failed('401', { hasGivenUp: true })
  return { clock, disk, log, file, receiver, reload, refuse, state: () => log.list()[0] }
}

const exchange = (a, b) => (a.log.merge(b.log.encode()), b.log.merge(a.log.encode()))

test('an integration is failing after five minutes of failures, until a success', async () => {
  const { clock, log, receiver, state } = node()
  log.begin(receiver).failed('503')
  await clock.advance(299_000)
  log.begin(receiver).failed('502')
  expect(state()).toMatchObject({ isFailing: false, failure: { sinceMs: 1e12, error: '502', hasGivenUp: false } })

  await clock.advance(1_000)
  expect(log.metrics()[0].samples).toMatchObject([
    { labels: ['integration', 'webhook[0]', 'receiver', 'team'], value: 1 },
  ])
  log.begin(receiver).succeeded()
  expect(state()).toMatchObject({ isFailing: false, failure: null, lastSuccess: { atMs: 1e12 + 300_000 } })
})

test.each([
  { peer: 'delivers', isReceiverDown: false },
  { peer: 'fails too, and then delivers', isReceiverDown: true },
])('a node remembers its own failure only if the receiver was up: the peer $peer', async ({ isReceiverDown }) => {
  const a = node()
  const b = node(a.clock)
  const later = async (attempt) => {
    await a.clock.advance(1_000)
    attempt()
    exchange(a, b)
  }
  await later(a.refuse)
  const failure = { name: 'team/webhook[0]', sinceMs: 1e12 + 1_000, atMs: 1e12 + 1_000 }
  expect([a.log.ownFailures(), b.log.ownFailures()]).toEqual([[{ ...failure, isDeliveredByOthers: false }], []])

  if (isReceiverDown) await later(b.refuse)
  await later(() => b.log.begin(b.receiver).succeeded())
  expect(a.log.ownFailures()).toEqual(isReceiverDown ? [] : [{ ...failure, isDeliveredByOthers: true }])
})

test('a message that the receiver rejects from each node in turn is forgotten when the first delivers another', async () => {
  const first = node()
  const second = node(first.clock)
  for (const attempt of [first.refuse, second.refuse, () => first.log.begin(first.receiver).succeeded()]) {
    await first.clock.advance(15_000)
    attempt()
    exchange(first, second)
  }
  expect([first.log.ownFailures(), second.log.ownFailures()]).toEqual([[], []])
})

test('two nodes that the receiver refuses keep their failures when a third one delivers', async () => {
  const a = node()
  const [b, c] = [node(a.clock), node(a.clock)]
  for (const attempt of [a.refuse, b.refuse, () => c.log.begin(c.receiver).succeeded()]) {
    await a.clock.advance(15_000)
    attempt()
    for (const from of [a, b, c]) for (const to of [a, b, c]) to.log.merge(from.log.encode())
  }
  const failures = [{ isDeliveredByOthers: true }]
  expect([a, b, c].map(({ log }) => log.ownFailures())).toMatchObject([failures, failures, []])
})

test('a node that has missed the recovery of the receiver learns of it from later successes', async () => {
  const a = node()
  const b = node(a.clock)
  for (const attempt of [a.refuse, b.refuse]) {
    await a.clock.advance(15_000)
    attempt()
    exchange(a, b)
  }
  b.log.begin(b.receiver).succeeded()
  b.log.begin(b.receiver).succeeded()
  exchange(a, b)
  expect(a.log.ownFailures()).toEqual([])
})

test('a failure stays when the route of another integration opens', () => {
  const { log, refuse } = node()
  refuse()
  log.endOwnFailures([{ owner: null, receiver: 'team', integration: 'slack[0]' }])
  expect(log.ownFailures()).toMatchObject([{ name: 'team/webhook[0]' }])
})

test('a failure that has ended because a route has opened does not return at a restart', async () => {
  const { clock, disk, log, file, refuse } = node()
  refuse()
  await clock.advance(60_000)
  log.endOwnFailures([{ owner: null, receiver: 'team', integration: 'webhook[0]' }])
  await file.close()
  expect(node(clock, disk).log.ownFailures()).toEqual([])
})

test.each(['old', 'new'])('a restart with the %s token keeps or ends the failure of a node', async (token) => {
  const disk = simulatedDisk(seededRng(1))
  const a = node(undefined, disk)
  const b = node(a.clock)
  a.refuse()
  await a.clock.advance(1_000)
  b.log.begin(b.receiver).succeeded()
  exchange(a, b)
  await a.clock.advance(60_000)

  const failure = { name: 'team/webhook[0]', sinceMs: 1e12, atMs: 1e12, isDeliveredByOthers: true }
  expect(node(a.clock, disk, token).log.ownFailures()).toEqual(token === 'old' ? [failure] : [])
})

test.each(['a test', 'a new token'])('%s ends the failure of a node', (repair) => {
  const { log, receiver, reload, refuse } = node()
  refuse()
  if (repair === 'a test') log.begin(receiver).succeeded({ isTest: true })
  else reload('new')
  expect(log.ownFailures()).toEqual([])
})

test('an attempt that times out after another one has succeeded is no failure', () => {
  const { log, receiver, state } = node()
  const slow = log.begin(receiver)
  log.begin(receiver).succeeded()
  slow.failed('timeout')
  log.gaveUp(receiver)
  expect(state().failure).toBeNull()
})

test('a reload ends a failure only if the integration has changed, and late results of the old one do not count', () => {
  const { reload, refuse, state } = node()
  refuse()
  reload('old')
  expect(state().isFailing).toBe(true)
  reload('new')
  refuse()
  expect(state().failure).toBeNull()
})

test('a failure outlasts a crash, unless the token was changed meanwhile', async () => {
  const { clock, disk, refuse } = node()
  refuse()
  await clock.advance(1_000)
  disk.crash()
  expect(node(clock, disk).state()).toMatchObject({ isFailing: true, failure: { sinceMs: 1e12 } })
  expect(node(clock, disk, 'new').state().failure).toBeNull()
})

test.each(['', '{}', '[1]', '[["a", {}]]'])('the file %j is ignored', (text) => {
  const disk = simulatedDisk(seededRng(1))
  disk.write('/deliveries.json', utf8Bytes(text))
  expect(node(undefined, disk).state()).toMatchObject({ lastSuccess: null, failure: null })
})

test('a success on a node whose clock is behind ends the failure of another', () => {
  const [a, b] = [node(), node(simulatedClock(1e12 - 3_600_000))]
  a.refuse()
  exchange(a, b)
  expect(b.state().isFailing).toBe(true)
  b.log.begin(b.receiver).succeeded({ isTest: true })
  exchange(a, b)
  expect(a.state()).toMatchObject({ failure: null, lastSuccess: { isTest: true } })

  b.refuse()
  exchange(a, b)
  expect(a.state().isFailing).toBe(true)
})

test('a node that was cut off does not bring its failure to a hive that has delivered', async () => {
  const clock = simulatedClock(1e12)
  const [cutOff, other] = [node(clock), node(clock)]
  cutOff.refuse()
  await clock.advance(15_000)
  other.log.begin(other.receiver).succeeded()
  await clock.advance(600_000)
  cutOff.refuse()
  exchange(cutOff, other)
  expect([cutOff.state().failure, other.state().failure]).toEqual([null, null])
})

test('a node that gets new settings late does not end a failure that they have caused on another node', () => {
  const [first, late] = [node(), node()]
  first.refuse(first.reload('new'))
  exchange(first, late)
  late.reload('new')
  exchange(first, late)
  expect([first.state().isFailing, late.state().isFailing]).toEqual([true, true])
})

test('a refused notification shows in the API until a test succeeds', async () => {
  const rig = await startAlertmanager(yamlOf('old'))
  const listed = async () => (await rig.ask('GET', '/api/promhive/deliveries')).body.integrations
  const sendTest = (query: string) => rig.ask('POST', `/api/promhive/receivers/test?${query}`)
  try {
    rig.responses.push({ kind: 'failed', retry: false, reason: 'authError', message: 'status 401' })
    await rig.ask('POST', '/api/v2/alerts', [{ labels: { alertname: 'Down' } }])
    await rig.clock.advance(2_000)
    expect(await listed()).toMatchObject([{ receiver: 'team', isFailing: true, failure: { error: 'status 401' } }])

    expect((await sendTest('receiver=nobody')).status).toBe(404)
    expect((await sendTest('receiver=team&label=oops')).status).toBe(400)
    const { body } = await sendTest('receiver=team&label=severity%3Dpage')
    expect(body).toEqual({ results: [{ integration: 'webhook[0]', error: null }] })
    expect(rig.told.at(-1).alerts[0].labels).toEqual(['alertname', 'TestNotification', 'severity', 'page'])
    expect(await listed()).toMatchObject([{ isFailing: false, failure: null, lastSuccess: { isTest: true } }])
  } finally {
    await rig.close()
  }
})

test('a test has its labels as group labels, and its failure does not make the receiver failing', async () => {
  const rig = await startAlertmanager(yamlOf('old'))
  try {
    rig.responses.push({ kind: 'failed', retry: false, reason: 'clientError', message: 'no address' })
    const failed = await rig.ask('POST', '/api/promhive/receivers/test?receiver=team')
    expect(failed.body).toEqual({ results: [{ integration: 'webhook[0]', error: 'no address' }] })
    await rig.clock.advance(600_000)
    const { body } = await rig.ask('GET', '/api/promhive/deliveries')
    expect(body.integrations).toMatchObject([{ isFailing: false, failure: null }])

    await rig.ask('POST', '/api/promhive/receivers/test?receiver=team&label=email_to%3Ddb')
    expect(rig.told.at(-1).groupLabels).toEqual(['alertname', 'TestNotification', 'email_to', 'db'])
  } finally {
    await rig.close()
  }
})

test('an earlier delivery of a group does not end its failure, but a later one by a peer does', async () => {
  const { clock, log, receiver, refuse, state } = node()
  refuse()
  log.sentByPeer(receiver, clock.nowMs() - 1)
  expect(state().isFailing).toBe(true)
  await clock.advance(15_000)
  log.sentByPeer(receiver, clock.nowMs())
  expect(state().failure).toBeNull()
})

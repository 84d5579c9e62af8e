import { describe, expect, it } from 'vitest'
import { AlertIdentity } from '../../../../../src/alerting/alertmanager/alerts/alert.ts'
import { AlertGroup } from '../../../../../src/alerting/alertmanager/routing/alert-group.ts'
import { momentOf } from '../../../../../src/core/model/moment.ts'
import { configOf, firing, hiveOf, resolved } from '../../../../support/alertmanager/embedded-hive.ts'
import { busy, flushRig, refused, twoPeers } from '../../../../support/alertmanager/flushes.ts'

const retryFlags = ['--notify.retry-for=5m']

async function failingHive(count: number, flags: string[], refusal: number) {
  const hive = await hiveOf(count, { config: configOf('', 'group_interval: 45s'), flags })
  Object.assign(hive.pager, { accepts: () => false, refusal })
  hive.post(hive.nodes[0], 60)
  return hive
}

describe.each([1, 3])('with %d nodes, an alert that fires for a minute', (count) => {
  it.each([
    [retryFlags, 503, 100, [...firing, ...resolved]],
    [retryFlags, 503, 300, [...firing, ...resolved]],
    [retryFlags, 503, 480, []],
    [retryFlags, 400, 200, []],
    [retryFlags, 401, 200, [...firing, ...resolved]],
    [retryFlags, 404, 200, [...firing, ...resolved]],
    [[], 503, 200, []],
  ])('with the flags %j and status %d for %d seconds, pages %j', async (flags, refusal, seconds, expected) => {
    const { pager, pagesWithin } = await failingHive(count, flags, refusal)
    await pagesWithin(seconds)
    pager.accepts = () => true
    expect(await pagesWithin(900)).toEqual(expected)
  })

  it('still pages once if its route has changed meanwhile', async () => {
    const { nodes, pager, pagesWithin } = await failingHive(count, ['--notify.retry-for=72h'], 503)
    await pagesWithin(300)
    for (const { alertmanager } of nodes) alertmanager.apply(configOf('{matchers: [alertname=Down]}'))
    await pagesWithin(300)
    pager.accepts = () => true
    const statuses = (await pagesWithin(1_800)).map((page) => page.split(' ')[0])
    expect(statuses).toEqual(['firing', 'resolved'])
  })

  it('does not page again if another node has delivered it', async () => {
    const { pager, pagesWithin } = await failingHive(count, retryFlags, 503)
    pager.accepts = (from) => from === `n${count - 1}`
    expect(await pagesWithin(200)).toEqual([...firing, ...resolved])
    pager.accepts = () => true
    expect(await pagesWithin(900)).toEqual([])
  })
})

it('also waits for a receiver that limits its rate', async () => {
  const { pager, pagesWithin } = await failingHive(1, retryFlags, 429)
  await pagesWithin(200)
  pager.accepts = () => true
  expect(await pagesWithin(900)).toEqual([...firing, ...resolved])
})

it.each(
  [5, 30, 60, 120].flatMap((seconds) => [
    [seconds, []],
    [seconds, retryFlags],
  ]),
)(
  'pages for an alert of %d seconds while all requests of the first peer hang, with the flags %j',
  async (seconds, flags) => {
    const hive = await hiveOf(3, { config: configOf('', 'group_interval: 45s'), flags })
    hive.pager.accepts = (from) => from !== 'n0'
    hive.pager.takesMs = (from) => (from === 'n0' ? 3_600_000 : 0)
    hive.post(hive.nodes[0], seconds)
    expect(await hive.pagesWithin(900)).toEqual([...firing, ...resolved])
  },
)

const asInit = { deps: { retryForMs: 300_000 }, routeOptions: { groupIntervalMs: 45_000 } }
const rigOf = (more = {}) => flushRig({ ...asInit, ...more })
const alertsIn = (sent: readonly string[]) => sent.map((line) => line.split(' ')[1])

it('sends an ended alert as firing only to the receiver that lacks it', async () => {
  const rig = rigOf({ receivers: 2 })
  rig.responses.push({}, { ...busy, afterMs: 44_500 })
  await rig.flush('+a', 45_000)
  await rig.flush('-a', 45_000)
  await rig.flush('', 45_000)
  expect(alertsIn(rig.sent)).toEqual(['+a', '+a', '-a', '+a', '-a'])
  expect(rig.group.size).toBe(0)
})

it('does not page again for an alert that a peer has sent and resolved while a mail hung', async () => {
  const [first, second] = twoPeers({ ...asInit, integration: 'email' })
  second.log.broadcast = (data) => first.log.merge(data, false)
  first.responses.push({ afterMs: 3_600_000 })
  await first.flush('+a')
  await second.flush('+a', 90_000)
  first.put('-a')
  await second.flush('-a', 215_000)
  await first.flush('', 45_000)
  expect(alertsIn(second.sent)).toEqual(['+a', '-a'])
  expect(alertsIn(first.sent)).toEqual(['+a'])
})

describe('after a partition in which the first peer could not send', () => {
  /** Each side flushes twice, with these changes. Returns the first peer, once it has the log of the second. */
  async function rejoined(ofFirst: readonly string[], ofSecond: readonly string[]) {
    const first = rigOf()
    const second = rigOf({ clock: first.clock })
    for (const [index, change] of ofFirst.entries()) {
      first.responses.push({ ...busy, afterMs: 44_500 })
      await first.flush(change)
      await second.flush(ofSecond[index], 45_000)
    }
    first.log.merge(second.log.encode(), false)
    first.sent.length = 0
    return first
  }

  it.each([
    ['resolves an alert that the second has sent', ['+a', ''], ['+a', ''], '-a', ['-a']],
    ['does not page for an alert that the second has resolved', ['+a', '-a', ''], ['+a', '-a', ''], '', []],
    ['pages for an alert that the second did not have', ['+a', ''], ['+b', ''], '-a', ['+a', '-a']],
    ['pages for an alert that has fired again', ['+a', '-a', '+a'], ['+a', '-a', ''], '-a', ['+a', '-a']],
  ])('%s', async (_, ofFirst, ofSecond, change, expected) => {
    const first = await rejoined(ofFirst, ofSecond)
    await first.flush(change, 45_000)
    expect(alertsIn(first.sent)).toEqual(expected)
  })
})

it('does not send an ended alert that was silenced meanwhile', async () => {
  const rig = rigOf()
  rig.responses.push({ ...busy, afterMs: 44_500 })
  await rig.flush('+a', 45_000)
  await rig.silence('a')
  await rig.flush('-a', 45_000)
  expect(alertsIn(rig.sent)).toEqual(['+a'])
})

it.each([
  ['email', 0],
  ['webhook', 1],
])('at first waits beyond the next flush only for a mail server: %s', async (integration, aborted) => {
  const rig = rigOf({ integration })
  rig.responses.push({ afterMs: 120_000 })
  await rig.flush('+a', 130_000)
  expect(rig.aborted).toBe(aborted)
})

it.each([
  [60, [...firing, ...firing, ...resolved]],
  [150, [...firing, ...firing, ...firing, ...resolved]],
])('stops repeating a notification to a webhook that takes %d seconds', async (seconds, expected) => {
  const hive = await hiveOf(1, { config: configOf('', 'group_interval: 45s'), flags: retryFlags })
  hive.pager.takesMs = () => seconds * 1000
  hive.post(hive.nodes[0], 900)
  expect(await hive.pagesWithin(1800)).toEqual(expected)
})

it('does not let a request that hangs delay a heartbeat by more than its repeat_interval', async () => {
  const config = configOf('', 'group_interval: 10s, repeat_interval: 55s')
  const hive = await hiveOf(1, { config, flags: retryFlags })
  hive.pager.takesMs = () => 3_600_000
  hive.post(hive.nodes[0], 3600)
  await hive.pagesWithin(600)
  for (let minute = 0; minute < 5; minute++) expect(await hive.pagesWithin(60)).not.toEqual([])
})

describe('for days', () => {
  const forDays = { deps: { retryForMs: 259_200_000 }, routeOptions: { groupIntervalMs: 45_000 } }

  it('a receiver that works gets the resolution only once, while the alert is kept for another', async () => {
    const rig = flushRig({ ...forDays, receivers: 2 })
    for (const change of ['+a', '-a', '+b']) {
      rig.responses.push({}, refused)
      await rig.flush(change, 45_000)
    }
    expect(alertsIn(rig.sent)).toEqual(['+a', '+a', '-a', '+a', '+b', '+a+b'])
  })

  it('a request to a mail server still ends after five minutes', async () => {
    const rig = flushRig({ ...forDays, integration: 'email' })
    rig.responses.push({ afterMs: 3_600_000 })
    expect((await rig.flush('+a', 400_000)).endedMs).toBe(300_000)
  })

  it.each([
    [1, 1_000],
    [11, 10_000],
  ])('%d groups keep at most %d ended alerts, and release the others', async (groupCount, keptCount) => {
    const rig = flushRig(forDays)
    const groups = Array.from({ length: groupCount }, (_, index) => new AlertGroup(rig.group.route, ['n', `${index}`]))
    const endsAt = momentOf(rig.clock.nowMs() + 60_000)
    for (const [index, group] of groups.entries()) {
      for (let n = 0; n < 1_100; n++) {
        const identity = new AlertIdentity(['alertname', `${index}/${n}`])
        group.add({ identity, annotations: [], startsAt: momentOf(0), endsAt, updatedAtMs: 0, generatorUrl: '' })
      }
    }

    for (let round = 0; round < 2; round++) {
      rig.responses = groups.map(() => refused)
      for (const group of groups) await rig.flush('', 0, group)
      await rig.clock.advance(3_600_000)
    }
    expect(groups.reduce((sum, { size }) => sum + size, 0)).toBe(keptCount)
    expect(rig.logged).toContain('warn')
  })
})

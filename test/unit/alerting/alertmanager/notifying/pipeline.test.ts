// One flush of a group: what it waits for, and what it leaves in the group, the notification log and the records of
// decisions.
import { describe, expect, it } from 'vitest'
import { readMatchers } from '../../../../../src/alerting/alertmanager/matching/matchers.ts'
import { acknowledgementDraft } from '../../../../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { flushRig, refused, twoPeers } from '../../../../support/alertmanager/flushes.ts'
import { notification } from '../../../../support/alertmanager/shared-state.ts'

const minutes = (startMinute, endMinute) => [
  { times: [{ startMinute, endMinute }], weekdays: null, daysOfMonth: null, months: null, years: null, location: '' },
]
const intervals = new Map([['night', minutes(0, 10)], ['day', minutes(20, 60)]]) // prettier-ignore
const matchers = (text) => readMatchers(text, 'fallback').matchers
const inhibitRules = [
  { name: '', sourceMatchers: matchers('alertname=s'), targetMatchers: matchers('alertname=i'), equal: [] },
]
const namesIn = (group) => Array.from(group.alerts(), ({ identity }) => identity.name).join('')

describe('waiting', () => {
  it.each([
    [0, 40_000],
    [1, 55_000],
  ])('peer %i sends nothing before the cluster has settled', async (position, sentMs) => {
    const rig = flushRig({ position })
    rig.peer.settled = rig.clock.sleep(40_000)
    await rig.flush('+a', 60_000)
    expect(rig.sent).toEqual([`${sentMs} +a`])
  })

  it('nor while it settles again after the wait for its turn', async () => {
    const rig = flushRig({ position: 1 })
    await rig.flush('+a', 1_000)
    rig.peer.settled = rig.clock.sleep(39_000)
    await rig.clock.advance(60_000)
    expect(rig.sent).toEqual(['40000 +a'])
    expect(rig.decisions.ofGroup(rig.group.key)[0]).toMatchObject({ kind: 'waiting', why: 'peer 2 of 3' })
  })

  it('the last tenth of the wait follows the position at that time', async () => {
    const rig = flushRig({ position: 2 })
    await rig.flush('+a', 1_000)
    rig.peer.position = () => 1
    await rig.clock.advance(60_000)
    expect(rig.sent).toEqual(['28500 +a'])
  })

  it.each([
    ['the cluster', 0, []],
    ['its turn', 1, ['waiting a']],
  ])('a stop ends a flush that waits for %s, and nothing has failed', async (_, position, decided) => {
    const rig = flushRig({ position })
    if (position === 0) rig.peer.settled = rig.clock.sleep(40_000)
    const flush = await rig.flush('+a', 1_000)
    rig.pipeline.leave()
    await rig.clock.settle()
    expect([flush.endedMs, rig.sent, rig.decided(), rig.logged]).toEqual([1_000, [], decided, []])
  })

  it('a group with nothing to send does not wait', async () => {
    const rig = flushRig({ position: 1 })
    await rig.silence('a')
    expect([await rig.flush('+a'), rig.decided()]).toEqual([{ endedMs: 0 }, ['silenced a']])
  })

  it('an alert that is silenced meanwhile is not sent, and its end in that time waits for the next flush', async () => {
    const rig = flushRig({ position: 1 })
    await rig.flush('+a', 1_000)
    await rig.silence('a')
    rig.put('-a')
    await rig.clock.advance(15_000)
    expect([rig.sent, rig.decided(), namesIn(rig.group)]).toEqual([[], ['waiting a', 'silenced a'], 'a'])
  })

  it('an end that is sent after the wait leaves the group', async () => {
    const rig = flushRig({ position: 1 })
    await rig.flush('+a+b', 1_000)
    rig.put('-b')
    await rig.clock.advance(15_000)
    expect([rig.sent, namesIn(rig.group)]).toEqual([['15000 +a+b', '15000 +a-b'], 'a'])
  })

  it('an end that is left to the next flush stays in the group', async () => {
    const [first, second] = twoPeers()
    await first.flush('+a+b')
    await second.flush('+a+b', 1_000)
    second.put('-b')
    await second.clock.advance(15_000)
    expect([second.sent, namesIn(second.group)]).toEqual([[], 'ab'])
  })
})

describe('resolved alerts', () => {
  it('leave the group only when the log durably says that they no longer fire', async () => {
    const rig = flushRig({ sendResolved: false })
    await rig.flush('+a+b')
    rig.writes.isHolding = true
    const flush = await rig.flush('-b')
    expect([flush.endedMs, namesIn(rig.group)]).toEqual([null, 'ab'])
    await rig.writes.finishOne(rig.clock)
    expect([flush.endedMs, namesIn(rig.group), rig.entry().firing.length]).toEqual([0, 'a', 1])
    expect(rig.events.filter((event) => 'alertResolved' in event)).toHaveLength(1)
  })

  it('cost no write if the log does not list them as firing', async () => {
    const rig = flushRig()
    await rig.flush('+a')
    rig.writes.isHolding = true
    expect([await rig.flush('-b'), namesIn(rig.group)]).toEqual([{ endedMs: 0 }, 'a'])
  })

  it('stay until every integration has them', async () => {
    const rig = flushRig({ receivers: 2 })
    await rig.flush('+a')
    rig.responses.push({}, refused)
    await rig.flush('-a')
    expect(namesIn(rig.group)).toBe('a')
    await rig.flush()
    expect([rig.sent.slice(2), namesIn(rig.group), rig.group.flushes]).toEqual([['0 -a', '0 -a', '0 -a'], '', 3])
  })
})

describe('muted alerts', () => {
  it('are counted, explained and reported once for each flush', async () => {
    const rig = flushRig({ position: 1, inhibitRules })
    await rig.silence('q')
    await rig.flush('+s+i+q', 15_000)
    expect(rig.decided()).toEqual(['inhibited i', 'silenced q', 'waiting s', 'sent s'])
    expect(['inhibition', 'silence'].map((label) => rig.metric('notifications_suppressed_total', { label }))).toEqual([
      1, 1,
    ])
    expect(rig.events.flatMap(Object.keys)).toEqual(['inhibitionMutedAlert', 'silenceMutedAlert', 'notification'])
    expect(Array.from(rig.group.alerts(), ({ identity }) => rig.group.stateOf(identity))).toEqual([
      'active',
      'suppressed',
      'suppressed',
    ])
  })

  it.each([
    ['mute_time_interval', { muteTimeIntervals: ['night'] }, 10],
    ['active_time_interval', { activeTimeIntervals: ['day'] }, 20],
  ])('are sent when the %s allows it', async (label, routeOptions, minute) => {
    const rig = flushRig({ intervals, routeOptions })
    const untilUnmuted = (withinMs) => rig.pipeline.untilUnmutedMs(rig.group, withinMs)
    expect(untilUnmuted(3_600_000)).toBe(null)
    await rig.flush('+a', 60_000)
    expect([rig.decided(), rig.metric('notifications_suppressed_total', { label })]).toEqual([['muted a'], 1])
    expect([untilUnmuted(3_600_000), untilUnmuted(60_000)]).toEqual([(minute - 1) * 60_000, null])
    await rig.clock.advance(untilUnmuted(3_600_000))
    await rig.flush()
    expect(rig.sent).toEqual([`${minute * 60_000} +a`])
  })

  it('are in the log before the flush ends, and are not written again', async () => {
    const rig = flushRig({ deps: { mutedInLog: true } })
    await rig.silence('a')
    rig.writes.isHolding = true
    const flush = await rig.flush('+a')
    expect(flush.endedMs).toBe(null)
    await rig.writes.finishOne(rig.clock)
    expect([flush.endedMs, await rig.flush()]).toEqual([0, { endedMs: 0 }])
  })

  it.each([
    [false, '0 -b'],
    [true, '0 -a-b'],
  ])('are resolved during their silence only if that is configured: %s', async (sendsSilencedResolved, sent) => {
    const rig = flushRig({ options: { sendsSilencedResolved } })
    await rig.flush('+a+b')
    await rig.silence('a')
    await rig.flush('-a-b-c')
    expect(rig.sent[1]).toBe(`${sent}-c`)
  })

  it('are not noted for a receiver whose notification of the others has failed', async () => {
    const rig = flushRig({ deps: { mutedInLog: true } })
    await rig.silence('a')
    rig.responses.push(refused)
    await rig.flush('+a+b')
    expect(rig.entry()).toBe(null)
  })
})

describe('a route whose key has changed since release 0.3', () => {
  const routeOptions = { matchers: matchers('team=old'), keyMatchers: matchers('team=new') }

  it.each([
    ['open', [1n], '{}/{team="old"}:{}'],
    ['resolved', [], '{}/{team="new"}:{}'],
  ])('uses the old key only for an incident that is still open under it: %s', async (_, firing, key) => {
    const rig = flushRig({ routeOptions })
    await rig.log.record(notification(rig.group.legacyKey, firing), 60_000)
    await rig.flush('+a')
    expect(rig.notifications.map(({ groupKey }) => groupKey)).toEqual([key])
  })

  it('sends nothing if an older peer has notified under the old key during the wait', async () => {
    const rig = flushRig({ routeOptions, position: 1 })
    await rig.flush('+a', 1_000)
    await rig.log.record(notification(rig.group.legacyKey), 60_000)
    await rig.clock.advance(15_000)
    expect([rig.sent, rig.decided()]).toEqual([[], []])
  })
})

it('a group was last notified when its slowest integration was', async () => {
  const rig = flushRig({ receivers: 2 })
  rig.responses.push({ afterMs: 200 }, { afterMs: 100 })
  await rig.flush('+a', 200)
  expect(rig.pipeline.lastNotifiedMs(rig.group)).toBe(200)
})

describe('an acknowledged alert', () => {
  /** Flushes these alerts, and acknowledges the first. */
  async function acknowledge(rig, alerts) {
    await rig.flush(alerts, 20_000)
    const [alert] = rig.group.alerts()
    await rig.silences.set(
      acknowledgementDraft(alert, { name: 'Ada', note: '', endsAtMs: rig.clock.nowMs() + 3_600_000 }),
    )
    return rig
  }

  it('leaves its group only when the end of the acknowledgement is durable', async () => {
    const rig = await acknowledge(flushRig(), '+a')
    rig.writes.isHolding = true
    const flush = await rig.flush('-a')
    await rig.writes.finishOne(rig.clock)
    expect([rig.sent, flush.endedMs, namesIn(rig.group)]).toEqual([['0 +a', '20000 -a'], null, 'a'])
    await rig.writes.finishOne(rig.clock)
    expect([flush.endedMs, namesIn(rig.group), rig.silences.count().active]).toEqual([20_000, '', 0])
  })

  it('is resolved only in the turn of this peer', async () => {
    const rig = await acknowledge(flushRig({ position: 1 }), '+a')
    await rig.flush('-a', 20_000)
    expect(rig.sent).toEqual(['15000 +a', '35000 -a'])
  })

  it('is sent again only to keep the end of the others from closing the incident', async () => {
    const rig = await acknowledge(flushRig(), '+a+b+c')
    for (const alerts of ['-b', '-c', '', '-a']) await rig.flush(alerts)
    const reasons = rig.notifications.map(({ reason }) => reason.split(' ')[0])
    expect(rig.sent.slice(1)).toEqual(['20000 -b+c', '20000 +a-c', '20000 -a'])
    expect([reasons, rig.decided().filter((one) => one.startsWith('dedup'))]).toEqual([
      ['first', 'some', 'some', 'all'],
      [],
    ])
  })

  it('counts as silenced until it ends, and new alerts are sent as usual', async () => {
    const rig = await acknowledge(flushRig(), '+a')
    for (const alerts of ['+b', '-a']) await rig.flush(alerts)
    expect(rig.decided()).toEqual(['sent a', 'silenced a', 'sent b', 'sent ab'])
    expect([rig.notifications[1].reason, rig.metric('notifications_suppressed_total')]).toEqual(['new alerts added', 1])
  })

  it('is not resolved while a time interval mutes its route', async () => {
    const rig = await acknowledge(flushRig({ intervals, routeOptions: { activeTimeIntervals: ['night'] } }), '+a')
    await rig.clock.advance(600_000)
    await rig.flush('-a')
    expect(rig.sent).toEqual(['0 +a'])
  })

  it('is resolved if its notification may have arrived', async () => {
    const rig = flushRig()
    rig.responses.push({ ...refused, unsure: true })
    await acknowledge(rig, '+a')
    for (const alerts of ['', '-a']) await rig.flush(alerts)
    expect(rig.sent).toEqual(['0 +a', '20000 -a'])
  })
})

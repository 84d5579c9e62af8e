// The attempts to notify one integration: retries, deadlines, pauses, other peers and lost responses.
import { describe, expect, it } from 'vitest'
import { busy, flushRig, refused, twoPeers } from '../../../../support/alertmanager/flushes.ts'

const hangs = { afterMs: 1e9 }
const brief = { routeOptions: { groupIntervalMs: 1_000 } }
const pause = (waitMs) => ({ ...busy, waitMs })
const failures = (rig, label) => rig.metric('notifications_failed_total', { label })

describe('retries', () => {
  it('wait half as long again each time, up to a minute, until group_interval is over', async () => {
    const rig = flushRig()
    rig.responses.push(...Array(20).fill(busy))
    const flush = await rig.flush('+a', 300_000)
    const times = rig.sent.map((line) => Number.parseFloat(line))
    // The rig's random number makes each wait a fifth shorter than its average
    const waits = times.slice(1).map((timeMs, i) => Math.round((timeMs - times[i]) / 0.8))
    expect([waits.slice(0, 3), waits.slice(-2), waits.length]).toEqual([[500, 750, 1_125], [60_000, 60_000], 16]) // prettier-ignore
    expect([flush.endedMs, failures(rig, 'serverError')]).toEqual([times.at(-1), 1])
  })

  it.each([
    { name: 'just in time', afterMs: 8_599, sent: ['0 +a', '8999 +a'], endedMs: 8_999 },
    { name: 'too late', afterMs: 8_600, sent: ['0 +a'], endedMs: 8_600 },
  ])('need a second before the end, which is at least ten seconds away: $name', async ({ afterMs, sent, endedMs }) => {
    const rig = flushRig(brief)
    rig.responses.push({ ...busy, afterMs })
    const flush = await rig.flush('+a', 10_000)
    expect([rig.sent, flush.endedMs]).toEqual([sent, endedMs])
  })

  it('count as one notification, and log each error once', async () => {
    const rig = flushRig()
    await rig.clock.advance(1_000)
    rig.responses.push(
      busy,
      busy,
      { ...busy, message: 'other' },
      { afterMs: 2_000, fallback: { reason: 'refused', message: 'too long' } },
    )
    await rig.flush('+a', 10_000)
    const counts = [
      'notifications_total',
      'notification_requests_total',
      'notification_requests_failed_total',
      'notifications_failed_total',
    ]
    expect(counts.map((name) => rig.metric(name))).toEqual([1, 4, 3, 0])
    expect([rig.metric('notification_latency_seconds', { suffix: '_sum' }), rig.logged]).toEqual([2, ['warn', 'warn']])
    const reasons = rig.decisions.ofGroup(rig.group.key).map(({ why }) => why)
    expect(reasons).toEqual(['busy', 'other', 'first notification, as plain text after: too long'])
    expect(rig.registry.families().find(({ name }) => name.includes('fallbacks')).samples).toMatchObject([{ value: 1 }])
  })

  it('end when another peer has notified, even of other alerts', async () => {
    const [first, second] = twoPeers()
    second.responses.push(busy)
    await second.flush('+a+b', 15_000)
    await first.flush('+a', 1_000)
    expect(second.sent).toEqual(['15000 +a+b'])
  })
})

describe('the end of a request', () => {
  it('comes with the end of its flush', async () => {
    const rig = flushRig(brief)
    await rig.clock.advance(1_000)
    rig.responses.push(hangs)
    expect([await rig.flush('+a', 20_000), rig.aborted]).toEqual([{ endedMs: 11_000 }, 1])
  })

  it('comes when the pipeline is cut, and not when it leaves', async () => {
    const rig = flushRig()
    rig.responses.push(hangs)
    const flush = await rig.flush('+a')
    rig.pipeline.leave()
    await rig.clock.advance(1_000)
    rig.pipeline.cut()
    await rig.clock.settle()
    expect([flush.endedMs, failures(rig, 'contextCanceled'), rig.logged]).toEqual([1_000, 1, ['error']])
  })

  it('leaves nothing that could abort it later', async () => {
    const rig = flushRig(brief)
    await rig.flush('+a', 20_000)
    rig.pipeline.cut()
    expect(rig.aborted).toBe(0)
  })

  it('a stop ends the wait for a retry', async () => {
    const rig = flushRig()
    rig.responses.push(busy)
    const flush = await rig.flush('+a', 100)
    rig.pipeline.cut()
    await rig.clock.advance(1_000)
    expect([flush.endedMs, rig.sent, rig.decisions.ofGroup(rig.group.key)]).toMatchObject([
      100,
      ['0 +a'],
      [{ times: 1 }],
    ])
  })

  it('no request begins after a stop, at whichever step of the flush it comes', async () => {
    for (let steps = 0, sent = 0; sent === 0; steps++) {
      const rig = flushRig()
      void rig.flush('+a')
      for (let i = 0; i < steps; i++) await Promise.resolve()
      sent = rig.sent.length
      rig.pipeline.leave()
      await rig.clock.settle()
      expect(rig.sent).toHaveLength(sent)
    }
  })
})

describe('a receiver that requests a pause', () => {
  it.each([
    ['gets it, and the same alerts after a short one', pause(999), '1099 +a'],
    ['gets the current alerts after a second', pause(1_000), '1100 +a+b'],
    ['gets it instead of the usual wait', pause(100), '200 +a'],
    ['gets half a second if it names no time', { ...busy, reason: 'rateLimited' }, '600 +a'],
  ])('%s', async (_, response, retry) => {
    const rig = flushRig()
    await rig.clock.advance(100)
    rig.responses.push(response)
    await rig.flush('+a')
    rig.put('+b')
    await rig.clock.advance(2_000)
    expect(rig.sent).toEqual(['100 +a', retry])
  })

  it.each([
    ['a temporary failure', busy],
    ['a final refusal', { ...refused, waitMs: 5_000 }],
  ])('%s delays no other group', async (_, response) => {
    const rig = flushRig()
    rig.responses.push(response)
    await rig.flush('+a')
    await rig.flushOther('b')
    expect(rig.sent).toEqual(['0 +a', '0 +b'])
  })

  it('gets retries before new notifications, one at first and more with each success', async () => {
    const rig = flushRig()
    rig.responses.push({ ...pause(5_000), afterMs: 100 }, pause(5_000), ...Array(4).fill({ afterMs: 10 }))
    for (const name of 'abcd') await rig.flushOther(name)
    await rig.clock.advance(6_000)
    expect(rig.sent.slice(2)).toEqual(['5100 +a', '5110 +b', '5110 +c', '5120 +d'])
  })

  it.each([
    ['leaves time for a retry that the usual wait would not', [{ ...pause(100), afterMs: 8_800 }], ['0 +a', '8900 +a']],
    ['does not lengthen the next usual wait', [pause(100), busy], ['0 +a', '100 +a', '500 +a']],
  ])('a short pause %s', async (_, responses, sent) => {
    const rig = flushRig(brief)
    rig.responses.push(...responses)
    await rig.flush('+a', 10_000)
    expect(rig.sent).toEqual(sent)
  })

  it('fails the notifications that cannot wait so long', async () => {
    const rig = flushRig(brief)
    rig.responses.push(pause(9_000))
    const flushes = [await rig.flushOther('b'), await rig.flush('+a')]
    expect([rig.sent, flushes, rig.decided()]).toEqual([['0 +b'], [{ endedMs: 0 }, { endedMs: 0 }], ['failed a']])
    expect([failures(rig, 'serverError'), failures(rig, 'rateLimited')]).toEqual([1, 1])
  })

  it.each([
    ['the first peer goes on at once', 0, 5_000],
    ['a later peer leaves it to the earlier one for a turn', 1, 20_000],
  ])('and is notified by another peer meanwhile: %s', async (_, position, nextMs) => {
    const [other, rig] = twoPeers()
    rig.peer.position = () => 0
    rig.responses.push(pause(5_000), { afterMs: 10 })
    await rig.flush('+a', 100)
    for (const name of 'bc') await rig.flushOther(name)
    rig.peer.position = () => position
    await other.flush('+a', 30_000)
    expect(rig.sent).toEqual(['0 +a', `${nextMs} +b`, `${nextMs + 10} +c`])
  })

  it('a later peer makes no such pause if the receiver has requested none', async () => {
    const [other, rig] = twoPeers()
    await rig.flush('+a', 1)
    await other.flush('+a', 14_999)
    rig.peer.position = () => 0
    await rig.flushOther('b')
    expect(rig.sent).toEqual(['15000 +b'])
  })

  it('nor if it has notified the receiver itself', async () => {
    const rig = flushRig({ position: 1 })
    rig.responses.push(pause(1))
    await rig.flush('+a', 20_000)
    await rig.flush('+a', 15_000)
    rig.peer.position = () => 0
    await rig.flushOther('b')
    expect(rig.sent.at(-1)).toBe('35000 +b')
  })
})

describe('while the request of an earlier peer hangs', () => {
  it('the next one sends when Alertmanager would, and at once resolves an alert that has ended', async () => {
    const [first, second] = twoPeers()
    first.responses.push(hangs)
    await first.flush('+a')
    await second.flush('+a', 5_000)
    second.put('-a')
    await second.clock.advance(10_000)
    expect([second.sent, second.group.size]).toEqual([['15000 +a', '15000 -a'], 0])
  })

  it('a late page is resolved even if it has overtaken the resolution of the earlier peer', async () => {
    const [first, second] = twoPeers({ routeOptions: { groupIntervalMs: 10_000 } })
    first.responses.push({ ...refused, unsure: true, afterMs: 9_000 }, { afterMs: 9_000 })
    await first.flush('+a')
    await second.flush('+a', 10_000)
    second.put('-a')
    await first.flush('-a', 30_000)
    expect(first.sent).toEqual(['0 +a', '10000 -a'])
    expect(second.sent).toEqual(['15000 +a', '15000 -a'])
  })
})

describe('while an earlier peer is sending to a receiver that is known to be slow', () => {
  /** The second peer has made a request that took 29 seconds. */
  async function slowPeers(options = {}) {
    const [first, second] = twoPeers(options)
    second.responses.push({ afterMs: 29_000 })
    await second.flushOther('earlier', 60_000)
    second.sent.length = 0
    first.originMs = second.originMs = 60_000
    return [first, second]
  }

  async function bothFlush(responses, options) {
    const [first, second] = await slowPeers(options)
    first.responses.push(...responses)
    await first.flush('+a')
    return [first, second, await second.flush('+a', 20_000)]
  }

  it('the next one waits for its result', async () => {
    const [first, second] = await bothFlush([{ afterMs: 30_000 }])
    await first.clock.advance(30_000)
    expect([second.sent, second.decided()]).toEqual([[], ['waiting a', 'waiting a', 'deduplicated a']])
  })

  it('the next one sends the current alerts a short turn after the last lease, with all its time', async () => {
    const [first, second, flush] = await bothFlush([hangs], { routeOptions: { groupIntervalMs: 30_000 } })
    first.sends.broadcast = () => {}
    second.put('+b')
    second.responses.push(hangs)
    await first.clock.advance(60_000)
    expect([second.sent, flush.endedMs]).toEqual([['27000 +a+b'], 57_000])
  })

  it('the next one waits at most twice as long as its own request took', async () => {
    const [first, second] = await bothFlush([hangs, hangs])
    await first.flush('', 50_000)
    expect(second.sent).toEqual(['58000 +a'])
  })

  it('a retry also waits for a request that has begun since', async () => {
    const [first, second] = await slowPeers()
    first.responses.push({ ...refused, afterMs: 11_500 }, { afterMs: 20_000 })
    second.responses.push({ ...busy, afterMs: 20_000 })
    await first.flush('+a')
    await second.flush('+a', 30_000)
    await first.flush('', 30_000)
    expect([first.sent, second.sent]).toEqual([['0 +a', '30000 +a'], ['15000 +a']])
  })

  it('the next one also waits for the cluster to settle', async () => {
    const [first, second] = await bothFlush([{ ...refused, afterMs: 21_000 }])
    second.peer.settled = first.clock.sleep(20_000)
    await first.clock.advance(30_000)
    expect(second.sent).toEqual(['40000 +a'])
  })

  it('a stop ends the wait, and nothing has failed', async () => {
    const [, second, flush] = await bothFlush([hangs])
    second.pipeline.leave()
    await second.clock.settle()
    expect([flush.endedMs, second.sent, second.logged]).toEqual([20_000, [], []])
  })

  it.each([
    [14_599, true],
    [14_600, false],
  ])('only attempts that begin within its turn are announced: failure after %i ms', async (afterMs, isAnnounced) => {
    const [first, second] = await slowPeers()
    await first.clock.advance(1_000)
    first.responses.push({ ...busy, afterMs }, hangs)
    await first.flush('+a', 10_000)
    await second.flush('+a', 15_000)
    expect(second.sent).toEqual(isAnnounced ? [] : ['26000 +a'])
  })

  it.each([
    ['a backup with the same alerts leaves further changes to the next flush', true, 1, []],
    ['a peer that may have other alerts sends them', false, 1, ['18000 +a+b']],
    ['so does a peer that has become the first', true, 0, ['15000 +a+b']],
  ])('afterwards, %s', async (_, sharesAlerts, position, sent) => {
    const [first, second] = twoPeers()
    Object.assign(second.peer, { sharesAlerts, position: () => position })
    first.responses.push({ afterMs: 11_500 })
    await first.flush('+a', 3_000)
    await second.flush('+a+b', 30_000)
    expect(second.sent).toEqual(sent)
  })
})

describe('the notification log', () => {
  const hourly = { routeOptions: { repeatIntervalMs: 3_600_000 } }

  it.each([
    ['a notification', true, '+a+b', 0, 'sent ab'],
    ['an end that the receiver does not want', false, '-a', 0, 'deduplicated a'],
    ['the entry of held alerts, if it would expire', true, '?a', 6_000_001, 'held a'],
  ])('has %s before the flush ends', async (_, sendResolved, alerts, afterMs, decided) => {
    const rig = flushRig({ ...hourly, sendResolved })
    await rig.flush('+a', afterMs)
    rig.writes.isHolding = true
    const flush = await rig.flush(alerts)
    expect(flush.endedMs).toBe(null)
    await rig.writes.finishOne(rig.clock)
    expect([flush.endedMs, rig.decided().at(-1), rig.entry().expiresAtMs - rig.clock.nowMs()]).toEqual([
      afterMs,
      decided,
      7_200_000,
    ])
  })

  it.each([
    { name: 'left if it lasts until the next flush', alerts: '+a', stepMs: 6_000_000, endedMs: 0 },
    { name: 'extended if it would expire', alerts: '+a', stepMs: 6_000_001, endedMs: null },
    { name: 'left if it is resolved', alerts: '-a', stepMs: 6_000_001, endedMs: 0 },
  ])('after a step of the clock, an entry is $name', async ({ alerts, stepMs, endedMs }) => {
    const rig = flushRig(hourly)
    await rig.flush('+a')
    await rig.flush(alerts)
    rig.clock.jumpWall(stepMs)
    rig.writes.isHolding = true
    expect(await rig.flush(alerts)).toEqual({ endedMs })
  })

  it("keeps the receiver's data for the notifications of one incident", async () => {
    const rig = flushRig()
    rig.responses.push({ data: { thread: '1' } })
    for (const alerts of ['+a', '+b', '-a-b', '+a']) await rig.flush(alerts)
    expect(rig.notifications.map(({ data }) => data.thread)).toEqual([undefined, '1', '1', undefined])
  })

  it('lists an end as resolved, even if the receiver does not want it', async () => {
    const rig = flushRig({ sendResolved: false })
    for (const alerts of ['+a', '-a']) await rig.flush(alerts)
    expect([rig.sent, rig.entry().firing.length, rig.entry().resolved.length]).toEqual([['0 +a'], 0, 1])
  })

  it('names muted alerts only if it is configured to', async () => {
    const rig = flushRig()
    await rig.silence('b')
    await rig.flush('+a+b')
    expect(rig.entry().muted?.length ?? 0).toBe(0)
  })
})

it.each([
  { name: 'with send_resolved', sendResolved: true, alerts: '+a-b', resolved: 1 },
  { name: 'without send_resolved', sendResolved: false, alerts: '+a', resolved: 0 },
])('notification and event have the same alerts $name', async ({ sendResolved, alerts, resolved }) => {
  const rig = flushRig({ sendResolved })
  await rig.silence('c')
  await rig.flush('+a-b+c')
  const {
    firingAlerts,
    resolvedAlerts = [],
    mutedAlerts,
  } = rig.events.find((event) => 'notification' in event).notification
  expect([rig.sent, firingAlerts.length, resolvedAlerts.length, mutedAlerts.length]).toEqual([
    [`0 ${alerts}`],
    1,
    resolved,
    1,
  ])
})

// `!` marks a flush whose response is lost
it.each([
  ['the end of each alert that may have arrived is sent', true, '+a! +b! -a-b', '+a +a+b -a-b'],
  ['a receiver without send_resolved gets no end', false, '+a +b! -b', '+a +a+b'],
  ['an alert whose end may have arrived is sent when it fires again', true, '+a -a! +a', '+a -a +a'],
  ['an end is sent once', true, '+a +b! -b -b', '+a +a+b +a-b'],
  ['an alert that has left a muted group is forgotten', true, '+q! ~ -q ~ -q', '+q'],
  ['one that is still in the group is not', true, '+q! ~ +q ~ -q', '+q -q'],
])('after a lost response, %s', async (_, sendResolved, script, want) => {
  const rig = flushRig({ sendResolved })
  let silence = null
  for (const step of script.split(' ')) {
    await rig.clock.advance(1)
    if (step.endsWith('!')) rig.responses.push({ ...refused, unsure: true })
    if (step !== '~') await rig.flush(step.replace('!', ''))
    else silence = await (silence === null ? rig.silence('q') : rig.silences.expire(silence))
  }
  expect(rig.sent.map((line) => line.split(' ')[1]).join(' ')).toBe(want)
})

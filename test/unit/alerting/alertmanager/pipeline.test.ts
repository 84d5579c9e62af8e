import { expect, it } from 'vitest'
import { Inhibitor } from '../../../../src/alerting/alertmanager/muting/inhibition.ts'
import { TimeIntervals } from '../../../../src/alerting/alertmanager/muting/time-intervals.ts'
import { readMatchers } from '../../../../src/alerting/alertmanager/matching/matchers.ts'
import type { Silence } from '../../../../src/alerting/alertmanager/shared-state.ts'
import { labelValue, type Labels } from '../../../../src/core/model/labels.ts'
import { paging, peer, route } from '../../../support/alertmanager/paging.ts'
import { openNotifications } from '../../../support/alertmanager/shared-state.ts'

it('a group is told of after group_wait, then with each group_interval that brings news, then after repeat_interval', async () => {
  const world = paging()
  const { post } = peer(world)
  post('Down', { host: 'a' })
  await world.clock.advance(20_000)
  post('Down', { host: 'b' })
  await world.clock.advance(20_000)
  post('Down', { host: 'c' })
  await world.clock.advance(400_000)
  post('Down', { host: 'b' }, { startsIn: -400, endsIn: 0 })
  await world.clock.advance(5 * 3_600_000)
  expect(world.told).toEqual([
    '30s firing Down{host=a}, firing Down{host=b} (first notification)',
    '330s firing Down{host=a}, firing Down{host=b}, firing Down{host=c} (new alerts added)',
    '630s firing Down{host=a}, resolved Down{host=b}, firing Down{host=c} (some alerts resolved)',
    // nobody renewed them: they end after an hour
    '3630s resolved Down{host=a}, firing Down{host=c} (some alerts resolved)',
    '3930s resolved Down{host=c} (all alerts resolved)',
  ])
})

it('what fires on is repeated at the first look behind repeat_interval', async () => {
  const world = paging()
  const { post } = peer(world, { route: route({ receiver: 'team', repeatIntervalMs: 1_000_000 }) })
  post('Down', {}, { endsIn: 4_000 })
  await world.clock.advance(2_600_000)
  expect(world.told).toEqual([
    '30s firing Down (first notification)',
    '1230s firing Down (repeat interval elapsed)',
    '2430s firing Down (repeat interval elapsed)',
  ])
})

it('an alert that began before group_wait is told of at once, with all that came in its request', async () => {
  const world = paging()
  const { post } = peer(world)
  post('Down', { host: 'a' }, { startsIn: -60 })
  post('Down', { host: 'b' }, { startsIn: -60 })
  await world.clock.advance(1)
  expect(world.told).toEqual(['0s firing Down{host=a}, firing Down{host=b} (first notification)'])
})

it('fired and resolved within group_wait: nobody is told', async () => {
  const world = paging()
  const { post, dispatcher, decisions } = peer(world)
  post('Down')
  await world.clock.advance(10_000)
  post('Down', {}, { startsIn: -10, endsIn: 0 })
  await world.clock.advance(600_000)
  expect(world.told).toEqual([])
  expect(dispatcher.all()).toEqual([])
  expect(decisions.ofGroup('{}:{alertname="Down"}').map(({ kind, why }) => `${kind} ${why}`)).toEqual([
    'joined ',
    'deduplicated resolved before anyone was told',
  ])
})

it('records no arrival for a resolved alert that its sender repeats, and a new one when it fires again', async () => {
  const world = paging()
  const { post, decisions } = peer(world)
  const firstMs = world.clock.nowMs()
  post('Down')
  await world.clock.advance(60_000)
  for (let minutes = 0; minutes < 15; minutes++) {
    post('Down', {}, { startsIn: -60 - 60 * minutes, endsIn: -60 * minutes })
    await world.clock.advance(60_000)
  }
  post('Down')
  const arrivals = decisions.ofGroup('{}:{alertname="Down"}').filter(({ kind }) => kind === 'joined')
  expect(arrivals.map(({ atMs, times }) => `${(atMs - firstMs) / 60_000} min, ${times} time`)).toEqual([
    '0 min, 1 time',
    '16 min, 1 time',
  ])
})

it('send_resolved: false hears nothing of the end, and of the next beginning again', async () => {
  const world = paging()
  const { post } = peer(world, { sendResolved: false })
  post('Down')
  await world.clock.advance(60_000)
  post('Down', {}, { startsIn: -30, endsIn: 0 })
  await world.clock.advance(600_000)
  post('Down')
  await world.clock.advance(60_000)
  expect(world.told).toEqual(['30s firing Down (first notification)', '690s firing Down (first notification)'])
})

it('a failure that may pass is tried again, any other comes with the next look', async () => {
  const world = paging()
  const { post } = peer(world)
  const failed = { kind: 'failed', reason: 'serverError', message: 'busy' } as const
  world.answers.push({ ...failed, retry: true }, { ...failed, retry: true }, { ...failed, retry: false })
  post('Down')
  await world.clock.advance(600_000)
  expect(world.told.map((line) => line.replace(/^30\.\d+s|^3[12]\.\d+s/, '30+s'))).toEqual([
    '30s tried firing Down (first notification)',
    '30+s tried firing Down (first notification)',
    '30+s tried firing Down (first notification)',
    '330s firing Down (first notification)',
  ])
})

it.each([
  [true, ['30s tried firing Down (first notification)', '330s resolved Down (all alerts resolved)']],
  [false, ['30s tried firing Down (first notification)']],
])('somebody may have heard of an alert though the answer was lost: %s', async (unsure, told) => {
  const world = paging()
  const { post } = peer(world)
  world.answers.push({ kind: 'failed', retry: false, reason: 'other', message: 'EOF', unsure })
  post('Down')
  await world.clock.advance(60_000)
  post('Down', {}, { startsIn: -60, endsIn: 0 })
  await world.clock.advance(900_000)
  expect(world.told).toEqual(told)
})

it('inhibited and silenced alerts are left out, and told of when nothing keeps them quiet any more', async () => {
  const matchers = (text: string) => readMatchers(text, 'fallback').matchers!
  const inhibitor = new Inhibitor([
    { name: '', sourceMatchers: matchers('role="source"'), targetMatchers: matchers('role="target"'), equal: ['zone'] },
  ])
  const world = paging()
  let silences: readonly Silence[] = [
    {
      id: 's1',
      matcherSets: [],
      startsAtMs: 0,
      endsAtMs: 2e12,
      updatedAtMs: 0,
      createdBy: '',
      comment: '',
      annotations: {},
    },
  ]
  const all = route({ receiver: 'team' })
  const { post, decisions } = peer(world, { route: all, inhibitor, silences: () => silences })
  post('A', { role: 'target', zone: 'x' })
  post('B', { role: 'source', zone: 'x' })
  await world.clock.advance(60_000)
  expect(world.told).toEqual([])
  silences = []
  await world.clock.advance(300_000)
  post('B', { role: 'source', zone: 'x' }, { startsIn: -300, endsIn: 0 })
  await world.clock.advance(300_000)
  expect(world.told).toEqual([
    '330s firing B{role=source,zone=x} (first notification)',
    '630s firing A{role=target,zone=x}, resolved B{role=source,zone=x} (new alerts added)',
  ])
  const why = decisions
    .ofGroup('{}:{}')
    .map(({ kind, alerts, why: text }) => `${kind} ${alerts.map(({ name }) => name).join()} ${text}`)
  expect(why.filter((line) => !line.startsWith('joined'))).toEqual([
    expect.stringMatching(/^inhibited A [0-9a-f]{16}$/),
    'silenced B s1',
    'sent B first notification',
    'sent A,B new alerts added',
  ])
})

it.each([true, false])('the notification log names muted alerts: %s', async (mutedInLog) => {
  const before = paging()
  const world = { ...before, log: openNotifications(before.clock) }
  const silence = {
    id: 's1',
    matcherSets: [],
    startsAtMs: 0,
    endsAtMs: 2e12,
    updatedAtMs: 0,
    createdBy: '',
    comment: '',
    annotations: {},
  }
  let quiet = ['A', 'B']
  const silences = (labels: Labels) => (quiet.includes(labelValue(labels, 'alertname')) ? [silence] : [])
  const { post } = peer(world, { route: route({ receiver: 'team' }), silences, mutedInLog })
  const logged = async (muted: string[], afterMs = 300_000) => {
    quiet = muted
    await world.clock.advance(afterMs)
    const entry = world.log.lookUp('{}:{}', { groupName: 'team', integration: 'webhook', index: 0 })
    return entry === null ? null : [entry.firing.length, entry.muted?.length ?? 0]
  }
  post('A')
  post('B')
  expect(await logged(quiet, 40_000)).toEqual(mutedInLog ? [0, 2] : null)
  expect(await logged(['A'])).toEqual([1, mutedInLog ? 1 : 0])
  // the receiver still believes that B fires
  expect(await logged(['A', 'B'])).toEqual([1, mutedInLog ? 2 : 0])
  expect(await logged([])).toEqual([2, 0])
  expect(world.told).toEqual(['330s firing B (first notification)', '930s firing A, firing B (new alerts added)'])
})

it('of three peers the first notifies, the others find it in the log', async () => {
  const world = paging()
  const peers = [0, 1, 2].map((position) => peer(world, { position }))
  for (const { post } of peers) post('Down')
  await world.clock.advance(200_000)
  expect(world.told).toEqual(['30s firing Down (first notification)'])
  expect(peers[2]!.decisions.ofGroup('{}:{alertname="Down"}').map(({ kind }) => kind)).toEqual([
    'joined',
    'waiting',
    'deduplicated',
  ])
})

it('an alert that only the last peer knows is told of when its turn comes', async () => {
  const world = paging()
  const peers = [0, 1, 2].map((position) => peer(world, { position }))
  peers[2]!.post('Down')
  await world.clock.advance(200_000)
  expect(world.told).toEqual(['60s firing Down (first notification)'])
})

it('resolved while the last peer waits: told of once, resolved once, by the first peer', async () => {
  const world = paging()
  const peers = [0, 1, 2].map((position) => peer(world, { position }))
  for (const { post } of peers) post('Down')
  await world.clock.advance(40_000)
  for (const { post } of peers) post('Down', {}, { startsIn: -40, endsIn: 0 })
  await world.clock.advance(600_000)
  expect(world.told).toEqual(['30s firing Down (first notification)', '330s resolved Down (all alerts resolved)'])
})

it('a reload keeps the time of groups that stay, and what is being sent is not sent again', async () => {
  const world = paging()
  const before = peer(world)
  before.post('Down')
  await world.clock.advance(100_000)
  before.post('Down', { host: 'b' })
  const after = peer(world, { before })
  await before.dispatcher.stop(1_000)
  await world.clock.advance(100_000)
  expect(world.told).toHaveLength(1)
  await world.clock.advance(200_000)
  expect(world.told).toEqual([
    '30s firing Down (first notification)',
    '330s firing Down, firing Down{host=b} (new alerts added)',
  ])
  expect(after.dispatcher.all()).toHaveLength(1)
})

it('after a restart a group goes on in its old rhythm, which the log tells', async () => {
  const world = paging()
  const before = peer(world)
  before.post('Down')
  await world.clock.advance(100_000)
  before.pipeline.leave()
  await before.dispatcher.stop(1_000)
  const after = peer(world)
  after.post('Down', {}, { startsIn: -100 })
  after.post('Down', { host: 'b' })
  await world.clock.advance(600_000)
  expect(world.told).toEqual([
    '30s firing Down (first notification)',
    '330s firing Down, firing Down{host=b} (new alerts added)',
  ])
})

it('an alert that was resolved while it was kept quiet is news when it fires again', async () => {
  const world = paging()
  const silence: Silence = {
    id: 's1', matcherSets: [], startsAtMs: 0, endsAtMs: 2e12, updatedAtMs: 0, createdBy: '', comment: '', annotations: {},
  } // prettier-ignore
  let silences: readonly Silence[] = []
  const { post } = peer(world, { silences: () => silences })
  post('Down')
  await world.clock.advance(60_000)
  silences = [silence]
  post('Down', {}, { startsIn: -60, endsIn: 0 })
  await world.clock.advance(600_000)
  silences = []
  post('Down')
  await world.clock.advance(60_000)
  expect(world.told).toEqual(['30s firing Down (first notification)', '690s firing Down (first notification)'])
})

it.each([true, false])(
  'the same where others of its group fire on, and they are repeated in their time (send_resolved: %s)',
  async (sendResolved) => {
    const world = paging()
    let isQuiet = false
    const silence: Silence = {
    id: 's1', matcherSets: [], startsAtMs: 0, endsAtMs: 2e12, updatedAtMs: 0, createdBy: '', comment: '', annotations: {},
  } // prettier-ignore
    const silences = (labels: Labels): Silence[] => (isQuiet && labels.includes('b') ? [silence] : [])
    const { post } = peer(world, {
      silences,
      sendResolved,
      route: route({ receiver: 'team', repeatIntervalMs: 1_000_000 }),
    })
    post('Down', { host: 'a' }, { endsIn: 10_000 })
    post('Down', { host: 'b' })
    await world.clock.advance(60_000)
    isQuiet = sendResolved
    post('Down', { host: 'b' }, { startsIn: -60, endsIn: 0 })
    await world.clock.advance(1_240_000)
    isQuiet = false
    post('Down', { host: 'b' })
    await world.clock.advance(300_000)
    expect(world.told).toEqual([
      '30s firing Down{host=a}, firing Down{host=b} (first notification)',
      '1230s firing Down{host=a} (repeat interval elapsed)',
      '1530s firing Down{host=a}, firing Down{host=b} (new alerts added)',
    ])
  },
)

it('a mistake with one group leaves the others alone, and is tried again', async () => {
  const world = paging()
  let isBroken = true
  const silences = (labels: Labels): Silence[] => {
    if (isBroken && labels.includes('Broken')) throw new Error('BUG')
    return []
  }
  const { post } = peer(world, { silences })
  post('Broken')
  post('Down')
  await world.clock.advance(60_000)
  isBroken = false
  await world.clock.advance(300_000)
  expect(world.told).toEqual(['30s firing Down (first notification)', '330s firing Broken (first notification)'])
})

it('a group that the hour kept quiet is told of when that is over, and every group_interval from then on', async () => {
  const world = paging()
  // it is 13:46:40
  const night = {
    times: [{ startMinute: 0, endMinute: 13 * 60 + 50 }],
    weekdays: null,
    daysOfMonth: null,
    months: null,
    years: null,
    location: '',
  }
  const intervals = new TimeIntervals(new Map([['night', [night]]]))
  const { post } = peer(world, { intervals, route: route({ receiver: 'team', muteTimeIntervals: ['night'] }) })
  post('Down', { host: 'a' })
  await world.clock.advance(210_000)
  post('Down', { host: 'b' })
  await world.clock.advance(400_000)
  expect(world.told).toEqual([
    '200s firing Down{host=a} (first notification)',
    '500s firing Down{host=a}, firing Down{host=b} (new alerts added)',
  ])
})

it.each([
  ['group_interval is more than twice repeat_interval', 15, { groupIntervalMs: 10_000, repeatIntervalMs: 2_000 }],
  [
    'groups are looked at less often than the log is tidied',
    7_300,
    { groupIntervalMs: 7_200_000, repeatIntervalMs: 60_000 },
  ],
  ['repeat_interval exceeds the retention', 431_900, { groupIntervalMs: 300_000, repeatIntervalMs: 864_000_000 }],
])('the end of an alert is told where %s', async (_, lastsSeconds, intervals) => {
  const world = paging()
  const log = openNotifications(world.clock)
  const { post } = peer({ ...world, log }, { route: route({ receiver: 'team', groupWaitMs: 1_000, ...intervals }) })
  post('Down', {}, { endsIn: lastsSeconds })
  await world.clock.advance(lastsSeconds * 1_000 + 2 * intervals.groupIntervalMs)
  expect(world.told[0]).toBe('1s firing Down (first notification)')
  expect(world.told.at(-1)).toMatch(/resolved Down \(all alerts resolved\)$/)
  await log.close()
})

it('what lasts is told again when the retention is over, where repeat_interval is longer', async () => {
  const world = paging()
  const log = openNotifications(world.clock)
  const { post } = peer({ ...world, log }, { route: route({ receiver: 'team', repeatIntervalMs: 10 * 86_400_000 }) })
  post('Down', {}, { endsIn: 2e6 })
  await world.clock.advance(6 * 86_400_000)
  expect(world.told).toEqual(['30s firing Down (first notification)', '432330s firing Down (repeat interval elapsed)'])
  await log.close()
})

it('the end of an alert whose notification may have arrived is also sent after a reload', async () => {
  const world = paging()
  const before = peer(world)
  world.answers.push({ kind: 'failed', retry: false, reason: 'other', message: 'EOF', unsure: true })
  before.post('Down')
  await world.clock.advance(60_000)
  const after = peer(world, { before })
  await before.dispatcher.stop(1_000)
  after.post('Down', {}, { startsIn: -60, endsIn: 0 })
  await world.clock.advance(900_000)
  expect(world.told).toEqual(['30s tried firing Down (first notification)', '330s resolved Down (all alerts resolved)'])
})

it('a resolved alert stays in its group until its end has been delivered', async () => {
  const world = paging()
  peer(world).post('Down', {}, { endsIn: 100 })
  world.answers.push({ kind: 'sent' }, { kind: 'failed', retry: false, reason: 'clientError', message: 'refused' })
  await world.clock.advance(1_000_000)
  expect(world.told.slice(1)).toEqual([
    '330s tried resolved Down (all alerts resolved)',
    '630s resolved Down (all alerts resolved)',
  ])
})

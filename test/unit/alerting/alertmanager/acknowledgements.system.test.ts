// Acknowledgements and resolutions of silenced alerts in whole Alertmanagers, in virtual time.
import { describe, expect, it } from 'vitest'
import { encodeSilence } from '../../../../protocols/alertmanager/silence.ts'
import {
  parseAcknowledgementComment,
  printAcknowledgementComment,
} from '../../../../protocols/http/acknowledgements.ts'
import { AlertIdentity } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import {
  acknowledgementDraft,
  acknowledgementOf,
  silencesOf,
} from '../../../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { notifiedHashes } from '../../../../src/alerting/alertmanager/notifying/decide.ts'
import { snapshotOf } from '../../../../src/alerting/alertmanager/notifying/group-snapshot.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'
import { hiveOf } from '../../../support/alertmanager/embedded-hive.ts'
import { draft } from '../../../support/alertmanager/shared-state.ts'

const minuteMs = 60_000
/** `a` is an alert of the host a, and `a+` one with a further label. */
const labelsOf = (name) => labelsFromObject({ alertname: 'Down', host: name[0], disk: name.slice(1) })

/** Each step is a minute, in which a sender repeats its alerts to the first node that runs. */
async function open({ count = 1, flags = [], isEmbedded = true, routes = [], hook = {}, more = {} } = {}) {
  const { config } = parseAlertmanagerConfig(
    JSON.stringify({
      route: { receiver: 'r', group_wait: '1s', group_interval: '1m', repeat_interval: '10m', routes },
      receivers: ['r', 'boss'].map((name) => ({ name, webhook_configs: [{ url: 'http://pager/', ...hook }] })),
      ...more,
    }),
    '',
  )
  const print = ({ receiver, status, alerts }) =>
    `${receiver === 'r' ? '' : `${receiver} `}${status}: ${alerts.map((one) => `${one.status === 'resolved' ? '-' : ''}${one.labels.host}${one.labels.disk ?? ''}`).join(' ')}`
  const hive = await hiveOf(count, { config, isEmbedded, flags, print })
  const { clock, nodes } = hive
  const down = new Set()
  const at = () => nodes.find((node) => !down.has(node)).alertmanager
  const starts = new Map()
  const post = (name, startMs, endMs) =>
    at().post([
      {
        labels: labelsOf(name),
        annotations: [],
        startsAt: startMs && momentOf(startMs),
        endsAt: endMs && momentOf(endMs),
        generatorUrl: '',
      },
    ])
  const repeat = () => starts.forEach((startMs, name) => post(name, startMs, clock.nowMs() + 4 * minuteMs))
  const world = {
    ...hive,
    starts,
    post,
    repeat,
    fire(...names) {
      for (const name of names) starts.set(name, clock.nowMs())
      repeat()
    },
    resolve(name) {
      post(name, starts.get(name), clock.nowMs())
      starts.delete(name)
    },
    pages: (minutes) => hive.pagesWhile(minutes, repeat),
    acknowledge(name, minutes = 1_440, alertmanager = at()) {
      const alert = alertmanager.store.get(new AlertIdentity(labelsOf(name)))
      return settled(
        alertmanager.silences.set(
          acknowledgementDraft(alert, { name: 'ann', note: '', endsAtMs: clock.nowMs() + minutes * minuteMs }),
        ),
      )
    },
    silence: (name, more) =>
      settled(at().silences.set(draft(clock, { matcherSets: [[equals('host', name)]], ...more }))),
    active: () =>
      nodes.filter((node) => !down.has(node)).map(({ alertmanager }) => alertmanager.silences.count().active),
    crash: (node) => (hive.crash(node), down.add(node)),
    start: (node) => (down.delete(node), hive.start(node)),
  }
  const settled = async (promise) => (await clock.advance(100), promise)
  return world
}

/** These alerts have been paged, and `a` is acknowledged. */
async function acknowledged(options = {}, ...others) {
  const world = await open(options)
  world.fire('a', ...others)
  expect(await world.pages(2)).toEqual([`firing: ${['a', ...others].join(' ')}`])
  await world.acknowledge('a')
  return world
}

it('stays an acknowledgement when a peer that knows no annotations replaces its comment', async () => {
  const world = await acknowledged()
  const { silences } = world.nodes[0].alertmanager
  const [{ id }] = silences.all()
  const mesh = silences.version(id)
  const silence = { ...mesh.silence, comment: 'ticket 42', annotations: {} }
  silences.merge(encodeSilence({ ...mesh, silence, updatedAtNs: mesh.updatedAtNs + 5n }), false)
  expect(acknowledgementOf(silences.get(id))).toMatchObject({ note: 'ticket 42' })
})

it('makes an ordinary silence of a copy with other matchers', async () => {
  const world = await acknowledged()
  const { silences } = world.nodes[0].alertmanager
  const [{ comment, annotations }] = silences.all()
  expect(acknowledgementOf(silences.get(await world.silence('b', { comment, annotations })))).toBeNull()
})

describe.each([
  ['a separate Alertmanager', { isEmbedded: false }],
  ['an embedded one', {}],
  ['a hive', { count: 3 }],
])('in %s', (_, options) => {
  it('stops repeats for longer than the log keeps an entry, sends the resolution once, and pages for the next outage', async () => {
    const world = await acknowledged(options)
    expect(await world.pages(45)).toEqual([])
    world.resolve('a')
    expect(await world.pages(3)).toEqual(['resolved: -a'])
    expect(new Set(world.active())).toEqual(new Set([0]))
    world.fire('a')
    expect(await world.pages(2)).toEqual(['firing: a'])
  })

  it.each([
    ['a longer comment', ({ comment }) => ({ comment: `${comment} ticket 42` })],
    ['another comment, without annotations', () => ({ comment: 'mine', annotations: {} })],
    ['wider matchers', () => ({ matcherSets: [[equals('host', 'a')]] })],
  ])('pages for the next outage after an edit to %s', async (_, edit) => {
    const world = await acknowledged(options)
    const { silences } = world.nodes[0].alertmanager
    const [silence] = silences.all()
    void silences.set({ ...silence, ...edit(silence) })
    expect(await world.pages(15)).toEqual([])
    world.resolve('a')
    expect(await world.pages(3)).toEqual(['resolved: -a'])
    world.fire('a')
    expect(await world.pages(2)).toEqual(['firing: a'])
  })

  it.each([true, false])(
    'pages once for an outage that follows between two flushes, if acknowledged: %s',
    async (isAcknowledged) => {
      const world = await open({ ...options, routes: [{ continue: true }, { receiver: 'boss', group_interval: '3m' }] })
      world.fire('a')
      await world.pages(2)
      if (isAcknowledged) await world.acknowledge('a')
      await world.clock.advance(50_000)
      world.resolve('a')
      await world.clock.advance(5_000)
      world.fire('a')
      expect((await world.pages(6)).sort()).toEqual(isAcknowledged ? ['boss firing: a', 'firing: a'] : [])
    },
  )

  it('pages for other alerts of the group, and does not resolve the group before the acknowledged alert', async () => {
    const world = await acknowledged(options)
    world.fire('b')
    expect(await world.pages(15)).toEqual(['firing: b', 'firing: b'])
    world.resolve('b')
    expect(await world.pages(15)).toEqual(['firing: a -b'])
    world.resolve('a')
    expect(await world.pages(3)).toEqual(['resolved: -a'])
  })
})

describe('an acknowledgement', () => {
  it('ends at its time limit, and repeats resume', async () => {
    const world = await open()
    world.fire('a')
    await world.pages(1)
    await world.acknowledge('a', 30)
    expect([await world.pages(29), await world.pages(3)]).toEqual([[], ['firing: a']])
  })

  it('does not mute an alert with more labels', async () => {
    const world = await acknowledged()
    world.starts.set('a+', world.starts.get('a'))
    expect(await world.pages(2)).toEqual(['firing: a+'])
  })

  it('stops an escalation, whose receiver then gets no resolution', async () => {
    const world = await acknowledged({ routes: [{ continue: true }, { receiver: 'boss', group_wait: '5m' }] })
    world.fire('b')
    expect(await world.pages(6)).toEqual(['firing: b', 'boss firing: b'])
    world.resolve('b')
    expect((await world.pages(2)).sort()).toEqual(['boss resolved: -b', 'firing: a -b'])
    world.resolve('a')
    expect(await world.pages(3)).toEqual(['resolved: -a'])
  })

  it('sends nothing without send_resolved, and the next outage pages', async () => {
    const world = await acknowledged({ hook: { send_resolved: false } }, 'b')
    world.resolve('b')
    expect(await world.pages(2)).toEqual([])
    world.resolve('a')
    expect(await world.pages(2)).toEqual([])
    world.fire('a')
    expect(await world.pages(2)).toEqual(['firing: a'])
  })

  it('keeps the group open and is resolved, although the alert is also inhibited and silenced', async () => {
    const world = await acknowledged(
      { more: { inhibit_rules: [{ source_matchers: ['host=c'], target_matchers: ['host=a'] }] } },
      'b',
    )
    await world.silence('a')
    await world.silence('c')
    world.fire('c')
    world.resolve('b')
    expect(await world.pages(2)).toEqual(['firing: a -b'])
    world.resolve('a')
    expect(await world.pages(2)).toEqual(['resolved: -a'])
  })

  it.each(['inhibited', 'silenced'])('is resolved on a slower route too, although the alert is %s', async (kind) => {
    const routes = [{ continue: true }, { receiver: 'boss', group_interval: '5m' }]
    const world = await open({
      routes,
      more: { inhibit_rules: [{ source_matchers: ['host=c'], target_matchers: ['host=a'] }] },
    })
    world.fire('a')
    await world.pages(1)
    await world.acknowledge('a')
    await world.silence(kind === 'silenced' ? 'a' : 'c')
    if (kind === 'inhibited') world.fire('c')
    world.resolve('a')
    expect(await world.pages(6)).toEqual(['resolved: -a', 'boss resolved: -a'])
  })

  it('sends nothing while a time interval mutes the route', async () => {
    const more = {
      time_intervals: [{ name: 'later', time_intervals: [{ times: [{ start_time: '08:05', end_time: '09:00' }] }] }],
    }
    const world = await acknowledged({ routes: [{ mute_time_intervals: ['later'] }], more })
    await world.pages(4)
    world.resolve('a')
    expect([await world.pages(2), world.active()]).toEqual([[], [0]])
  })

  it('sends the resolution after a time interval that has muted the route for longer than the log keeps an entry', async () => {
    const more = {
      time_intervals: [{ name: 'later', time_intervals: [{ times: [{ start_time: '08:05', end_time: '09:30' }] }] }],
    }
    const world = await acknowledged({ routes: [{ mute_time_intervals: ['later'] }], more })
    expect(await world.pages(95)).toEqual([])
    world.resolve('a')
    expect(await world.pages(2)).toEqual(['resolved: -a'])
  })

  it('sends the resolution again if the receiver has failed, although the alert is silenced', async () => {
    const world = await acknowledged()
    await world.silence('a')
    world.pager.accepts = () => false
    world.resolve('a')
    await world.pages(2)
    world.pager.accepts = () => true
    expect(await world.pages(3)).toEqual(['resolved: -a'])
  })

  it('sends the resolution to a receiver whose response to the page was lost', async () => {
    const world = await open({ hook: { timeout: '5s' } })
    world.fire('b')
    await world.pages(1)
    world.pager.takesMs = () => 10_000
    world.fire('a')
    expect(await world.pages(1)).toContain('firing: a b')
    await world.acknowledge('a')
    world.pager.takesMs = () => 0
    expect(await world.pages(3)).toEqual([])
    world.resolve('a')
    expect(await world.pages(2)).toEqual(['firing: -a b'])
  })

  it('leaves the resolution to the first node of a hive, and to the next one if that has crashed', async () => {
    const world = await acknowledged({ count: 3 })
    await world.acknowledge('a', 60, world.nodes[2].alertmanager)
    await world.pages(1)
    world.crash(world.nodes[0])
    world.resolve('a')
    expect([await world.pages(3), world.active()]).toEqual([['resolved: -a'], [0, 0]])
  })

  it('is recorded as silenced, and its resolution as sent', async () => {
    const world = await acknowledged({}, 'b')
    const latest = async () => {
      const sinceMs = world.clock.nowMs()
      await world.pages(1)
      return world.nodes[0].alertmanager.decisions
        .ofGroup('{}:{}')
        .flatMap(({ kind, why, lastAtMs }) => (lastAtMs < sinceMs ? [] : kind === 'sent' ? why : kind))
    }
    world.resolve('b')
    expect([await latest(), await latest()]).toEqual([['silenced', 'some alerts resolved'], ['silenced']])
    world.resolve('a')
    expect(await latest()).toEqual(['all alerts resolved'])
  })
})

describe('the acknowledged incident', () => {
  it.each([true, false])('goes on after a crash; embedded: %s', async (isEmbedded) => {
    const world = await acknowledged({ isEmbedded })
    world.crash(world.nodes[0])
    await world.clock.advance(2 * minuteMs)
    await world.start(world.nodes[0])
    expect(await world.pages(15)).toEqual([])
    world.resolve('a')
    expect(await world.pages(2)).toEqual(['resolved: -a'])
  })

  it.each([true, false])('is not the one that began while the server was down; embedded: %s', async (isEmbedded) => {
    const world = await acknowledged({ isEmbedded })
    world.crash(world.nodes[0])
    await world.clock.advance(9 * minuteMs)
    world.starts.set('a', world.clock.nowMs() - minuteMs)
    await world.start(world.nodes[0])
    expect([await world.pages(3), world.active()]).toEqual([['firing: a'], [0]])
  })

  it('is the same for both servers of an HA pair, in whichever order they post', async () => {
    const world = await open()
    const { clock, post } = world
    const startMs = clock.nowMs()
    const pages = (minutes, ...offsets) =>
      world.pagesWhile(minutes, () =>
        offsets.forEach((offsetMs, i) => post('a', startMs - offsetMs, clock.nowMs() + 4 * minuteMs + i)),
      )
    post('a', startMs - 20_000, startMs + minuteMs)
    await pages(2, 0, 20_000)
    await world.acknowledge('a')
    expect([await pages(12, 20_000, 0), await pages(12, 0, 40_000)]).toEqual([[], []])
  })

  it('ends when a restarted sender reports a later start, but pages only with the next repeat', async () => {
    const world = await acknowledged()
    await world.pages(1)
    world.fire('a')
    expect([await world.pages(6), await world.pages(3)]).toEqual([[], ['firing: a']])
  })

  it.each([null, 4 * minuteMs])(
    'of a sender without starts lasts until that cannot be heard; lifetime: %s',
    async (lifetimeMs) => {
      const world = await open()
      const pages = (minutes) =>
        world.pagesWhile(minutes, () => world.post('a', null, lifetimeMs && world.clock.nowMs() + lifetimeMs))
      await pages(2)
      await world.acknowledge('a')
      expect(await pages(12)).toEqual([])
      world.crash(world.nodes[0])
      await world.clock.advance(10 * minuteMs)
      await world.start(world.nodes[0])
      expect(await pages(3)).toEqual(['firing: a'])
    },
  )

  it('does not pass its start on to the next one after the clock was set back', async () => {
    const world = await open()
    world.fire('a')
    await world.pages(1)
    world.resolve('a')
    world.post('a', 5_000, world.clock.nowMs() + minuteMs)
    const id = await world.acknowledge('a')
    expect(acknowledgementOf(world.nodes[0].alertmanager.silences.get(id)).firingSinceMs).toBe(5_000)
  })

  const identity = new AlertIdentity(labelsOf('a'))
  const alertOf = (startMs, endMs) => ({ identity, startsAt: momentOf(startMs), endsAt: momentOf(endMs) })
  const silenceOf = (sinceMs, note = '') => {
    return {
      ...acknowledgementDraft(alertOf(sinceMs, 0), { name: 'ann', note, endsAtMs: 9_999 }),
      id: 's',
      startsAtMs: 200,
      updatedAtMs: 200,
    }
  }

  it.each([
    { name: 'mutes its alert', sinceMs: 100, startMs: 100, endMs: 2_000, isMuted: true, isExpired: false },
    { name: 'mutes an earlier start', sinceMs: 100, startMs: 90, endMs: 2_000, isMuted: true, isExpired: false },
    { name: 'does not mute a later start', sinceMs: 100, startMs: 150, endMs: 2_000, isMuted: false, isExpired: false },
    {
      name: 'expires if the alert fires again',
      sinceMs: 100,
      startMs: 300,
      endMs: 2_000,
      isMuted: false,
      isExpired: true,
    },
    { name: 'expires if the alert ends', sinceMs: 100, startMs: 100, endMs: 900, isMuted: true, isExpired: true },
    { name: "outlasts an earlier alert's end", sinceMs: 100, startMs: 10, endMs: 50, isMuted: true, isExpired: false },
    {
      name: 'mutes a start in the future',
      sinceMs: 1_500,
      startMs: 1_500,
      endMs: 2_000,
      isMuted: true,
      isExpired: false,
    },
    {
      name: 'expires if a future alert ends',
      sinceMs: 1_500,
      startMs: 900,
      endMs: 900,
      isMuted: true,
      isExpired: true,
    },
  ])('at 1000, an acknowledgement from 200 $name', ({ sinceMs, startMs, endMs, isMuted, isExpired }) => {
    const found = silencesOf(alertOf(startMs, endMs), { matching: () => [silenceOf(sinceMs)] }, 1_000)
    expect(found).toMatchObject({ ids: isMuted ? ['s'] : [], isAcknowledged: isMuted, ended: isExpired ? ['s'] : [] })
  })

  it('is recognized by comment and matchers together, as release 0.11 has stored it', () => {
    const silence = { ...silenceOf(100, 'mine'), annotations: {} }
    const [matchers] = silence.matcherSets
    expect(acknowledgementOf(silence)).toMatchObject({
      silenceId: 's',
      name: 'ann',
      note: 'mine',
      firingSinceMs: 100,
      endsAtMs: 9_999,
    })
    // A tenant's scope may add a matcher
    expect(
      acknowledgementOf({ ...silence, matcherSets: [[...matchers, { name: 'env', kind: '!=', value: 'x' }]] }),
    ).not.toBeNull()
    for (const edit of [
      { comment: 'ACK! This alert was acknowledged using karma' },
      { comment: silence.comment.replace('1970-01', '1970-13') },
      { matcherSets: [matchers.slice(1)] },
      { matcherSets: [matchers, matchers] },
    ])
      expect(acknowledgementOf({ ...silence, ...edit })).toBeNull()
  })

  it.each(['', 'two\nlines', silenceOf(5, 'x').comment])('is not changed by the note %j', (note) => {
    const comment = { note, fingerprint: '0123456789abcdef', firingSinceMs: 7 }
    expect(parseAcknowledgementComment(printAcknowledgementComment(comment))).toEqual(comment)
  })
})

it.each([
  [[], ['resolved: -b']],
  [['--silences.send-resolved'], ['resolved: -b', 'resolved: -a']],
])('with the flags %j, silenced alerts end as %j', async (flags, expected) => {
  const world = await open({ flags })
  await world.silence('c')
  world.fire('a', 'b', 'c')
  expect(await world.pages(2)).toEqual(['firing: a b'])
  await world.silence('a')
  expect(await world.pages(12)).toEqual(['firing: b'])
  const pages = []
  for (const name of ['b', 'c', 'a']) {
    world.resolve(name)
    pages.push(...(await world.pages(12)))
  }
  expect([pages, world.active()]).toEqual([expected, [2]])
})

describe.each([[[]], [['--silences.send-resolved']]])('with the flags %j, the end of a silence', (flags) => {
  it.each([
    ['pages if the group was resolved meanwhile', (world) => world.resolve('b'), ['resolved: -b', 'firing: a']],
    ['pages if a notification has left the alert out', (world) => world.fire('c'), ['firing: b c', 'firing: a b c']],
    ['changes nothing otherwise', () => {}, []],
  ])('%s', async (_, change, expected) => {
    const world = await open({ flags })
    world.fire('a', 'b')
    expect(await world.pages(2)).toEqual(['firing: a b'])
    await world.silence('a', { endsAtMs: world.clock.nowMs() + 3 * minuteMs })
    change(world)
    expect(await world.pages(6)).toEqual(expected)
  })
})

it('the flag does not follow an alert that is only inhibited', () => {
  const alert = { identity: new AlertIdentity(labelsOf('a')), endsAt: momentOf(1) }
  const group = { alerts: () => [alert], route: { activeTimeIntervals: [] } }
  const muting = {
    inhibitor: { inhibitionOf: () => ({}) },
    intervals: { containing: () => [] },
    silences: { matching: () => [] },
  }
  expect(snapshotOf(group, { ...muting, sendsSilencedResolved: true }, 2, 2)).toMatchObject({
    followed: [],
    inhibited: [{}],
  })
})

it.each([
  [5, [1n, 2n]],
  [20, [1n]],
])('after a notification at %d and a lost response at 10, a receiver may know %s', (sentMonotonicMs, expected) => {
  const entry = { firing: BigUint64Array.of(1n), sentMonotonicMs }
  expect([...notifiedHashes(entry, { firing: new Set([2n]), monotonicMs: 10 })]).toEqual(expected)
})

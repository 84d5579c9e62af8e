// The file and the versions of an embedded Alertmanager's alerts.
import { expect, it, vi } from 'vitest'
import { encodeAlerts } from '../../../../src/alerting/alertmanager/alerts/alert-encoding.ts'
import { AlertIdentity } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { DurableAlerts } from '../../../../src/alerting/alertmanager/alerts/durable-alerts.ts'
import { isNewer, maySweep, nextVersion } from '../../../../src/alerting/alertmanager/alerts/versions.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const alertOf = (updatedAtMs, endsAtMs, more = {}) => ({
  identity: new AlertIdentity(['alertname', 'Down']),
  annotations: [],
  startsAt: momentOf(1),
  endsAt: momentOf(endsAtMs),
  endsByTimeout: false,
  updatedAtMs,
  generatorUrl: '',
  version: updatedAtMs,
  ...more,
})

/** At the time 1000. Resolutions until 500 have been swept. */
function open(disk = simulatedDisk(seededRng(1))) {
  const clock = new VirtualClock(1_000)
  const stored = new Map()
  const holder = {
    store: {
      all: () => stored.values(),
      get: ({ key }) => stored.get(key),
      identityOf: (labels) => new AlertIdentity(labels),
    },
    nowMs: () => clock.nowMs(),
    retained: () => stored.values(),
    replace: (some) => (some.forEach((alert) => stored.set(alert.identity.key, alert)), some),
    discard: () => stored.clear(),
  }
  const onSave = vi.fn()
  const alerts = new DurableAlerts(holder, {
    clock,
    logger: silentLogger,
    file: { disk, path: '/alerts' },
    sweepUntilMs: () => 500,
    onSave,
  })
  alerts.broadcast = vi.fn()
  const ends = () => Array.from(stored.values(), ({ endsAt }) => endsAt.ms)
  const post = (alert) => alerts.save(holder.replace([alert]))
  return { alerts, clock, onSave, ends, post, durableEnds: () => open(afterPowerCut(disk)).ends() }
}

it('acknowledges a posted alert only after its sync', async () => {
  const disk = simulatedDisk(seededRng(1))
  const openFile = disk.open.bind(disk)
  const slowDisk = Promise.withResolvers()
  disk.open = (...args) => {
    const file = openFile(...args)
    return { ...file, writeSynced: (...write) => slowDisk.promise.then(() => file.writeSynced(...write)) }
  }
  const { post, durableEnds } = open(disk)
  setImmediate(() => slowDisk.resolve())
  await post(alertOf(1_000, 2_000))
  expect(durableEnds()).toEqual([2_000])
})

it('shares each new version, and the recent ones on request', async () => {
  const { alerts, post, onSave } = open()
  const alert = alertOf(1_000, 2_000)
  await alerts.save([])
  await post(alert)
  expect([alerts.broadcast.mock.calls, onSave.mock.calls]).toEqual([[[encodeAlerts([alert])]], [[[alert]]]])
  expect([alerts.encode(1_000), alerts.encode(1_001).length]).toEqual([encodeAlerts([alert]), 0])
})

it.each([
  ['keeps the newest version of a message', [[alertOf(950, 3_000), alertOf(900, 2_000)]], [3_000]],
  ['ignores an older version', [[alertOf(950, 3_000)], [alertOf(900, 2_000)]], [3_000]],
  ['renews an alert that would have expired', [[alertOf(100, 300)]], [1_200]],
  ['keeps a recent resolution', [[alertOf(600, 600)]], [600]],
  ['ignores a swept resolution', [[alertOf(400, 400)]], []],
  ['applies a swept resolution to a firing alert', [[alertOf(100, 9_000)], [alertOf(400, 400)]], [400]],
  ['resolves at once if the other clock is a little ahead', [[alertOf(1_010, 1_010)]], [1_000]],
])('a merge %s', async (_, messages, expected) => {
  const { alerts, ends, durableEnds } = open()
  for (const message of messages) alerts.merge(encodeAlerts(message))
  await new Promise(setImmediate)
  expect([ends(), durableEnds()]).toEqual([expected, expected])
})

it('renews an alert with little time left, but not after its expiry was recorded', async () => {
  const { alerts, clock, post, ends, onSave } = open()
  await post(alertOf(1_000, 2_000))
  for (const [stepMs, endMs] of [[400, 2_000], [1, 2_401], [1_000, 2_401], [1_000, 2_401]]) {
    await clock.advance(stepMs)
    alerts.endExpired()
    alerts.renew()
    expect(ends()).toEqual([endMs])
  } // prettier-ignore
  expect(onSave.mock.calls.slice(1)).toMatchObject([[[{ hasExpired: true, updatedAtMs: 2_401 }]]])
})

it('discards alerts on the disk too', async () => {
  const { alerts, post, ends, durableEnds } = open()
  await post(alertOf(1_000, 2_000))
  alerts.discard()
  await new Promise(setImmediate)
  expect([ends(), durableEnds()]).toEqual([[], []])
})

it('leaves only the last version in the closed file', async () => {
  const disk = simulatedDisk(seededRng(1))
  const openFiles = watchOpenFiles(disk)
  const { alerts, post } = open(disk)
  await post(alertOf(900, 2_000))
  await post(alertOf(1_000, 3_000))
  await alerts.close()
  expect([disk.read('/alerts').length, openFiles()]).toEqual([encodeAlerts([alertOf(1_000, 3_000)]).length, []])
})

const seenAt = (seenAtMs) => ({ origin: { seenAtMs } })

it.each([
  ['a first post', undefined, alertOf(10, 50), 10],
  ['a first evaluation', undefined, alertOf(10, 50, seenAt(8)), 8],
  ["a rule's resolution", undefined, alertOf(10, 9, seenAt(8)), 9],
  ['a repeated post', alertOf(10, 50), alertOf(20, 50), 10],
  ['a repeated resolution', alertOf(10, 9), alertOf(20, 9), 10],
  ['another end', alertOf(10, 50), alertOf(20, 40), 20],
  ['other annotations', alertOf(10, 50), alertOf(20, 50, { annotations: ['a', 'b'] }), 20],
  ['a resolution at the expected end', alertOf(10, 50), alertOf(60, 50), 60],
  ['a resolution in the same millisecond', alertOf(10, 50), alertOf(10, 10), 11],
  ['a confirmation of a renewed alert', alertOf(10, 50, { confirmedUntilMs: 15 }), alertOf(20, 50), 20],
  ['a rule that takes over a posted alert', alertOf(10, 50), alertOf(20, 50, seenAt(20)), 20],
  ['an evaluation from before the resolution', alertOf(10, 10, seenAt(5)), alertOf(20, 50, seenAt(10)), undefined],
  ['an evaluation after the resolution', alertOf(10, 10, seenAt(5)), alertOf(20, 50, seenAt(11)), 11],
  ['an evaluation after the clock was set back', alertOf(90, 90, seenAt(80)), alertOf(20, 50, seenAt(20)), 91],
])('the version of %s', (_, before, update, version) => expect(nextVersion(before, update)?.version).toBe(version))

it('an expiry replaces the same version, and is remembered until the time of that version', () => {
  const firing = alertOf(70, 90)
  const expired = alertOf(50, 50, { version: 70 })
  expect([isNewer(expired, firing), isNewer(firing, expired), isNewer(firing, firing)]).toEqual([true, false, false])
  expect([maySweep(expired, 69), maySweep(expired, 70), maySweep(firing, 70)]).toEqual([false, true, false])
})

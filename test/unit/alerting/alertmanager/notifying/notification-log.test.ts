// The times of entries in the notification log, and what it passes on to peers and to its file.
import { expect, it } from 'vitest'
import { NotificationStore } from '../../../../../src/alerting/alertmanager/notification-log.ts'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../../src/core/base/metrics.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { metricOf } from '../../../../support/alertmanager/flushes.ts'
import { hourMs, notification } from '../../../../support/alertmanager/shared-state.ts'

const startMs = 1e12
const dayMs = 24 * hourMs
const { receiver } = notification('g')

function peerOf({
  clock = simulatedClock(startMs, promisesOnly()),
  disk = simulatedDisk(seededRng(1)),
  loadsExpired,
} = {}) {
  const peer = { clock, disk, broadcasts: [], warnings: 0 }
  const logger = { ...silentLogger, warn: () => peer.warnings++ }
  const metrics = new MetricsRegistry()
  const options = {
    clock,
    logger,
    metrics,
    file: { disk, path: '/data/nflog' },
    retentionMs: dayMs,
    maintenanceMs: 1_000,
  }
  const log = new NotificationStore(options, loadsExpired)
  log.broadcast = (data) => peer.broadcasts.push(data)
  const metric = (name, filter) => metricOf(metrics, `alertmanager_nflog_${name}`, filter)
  return Object.assign(peer, { log, metric, entry: () => log.lookUp('g', receiver) })
}

/** The message of a peer whose clock is ahead by this much. */
async function messageOf(aheadMs, keepMs = hourMs, firing = [1n]) {
  const { log, broadcasts } = peerOf({ clock: simulatedClock(startMs + aheadMs) })
  await log.record(notification('g', firing), keepMs)
  return broadcasts[0]
}

it('an amendment keeps the time of the notification, also on a peer whose clock was set', async () => {
  const here = peerOf()
  const there = peerOf({ clock: here.clock })
  await here.clock.advance(100)
  await here.log.record(notification('g', [1n, 2n]), hourMs)
  there.log.merge(here.broadcasts[0], false)
  await here.clock.advance(500)
  here.clock.jumpWall(60_000)
  await here.log.amend(notification('g', [2n]), hourMs)
  there.log.merge(here.broadcasts[1], false)
  for (const { entry } of [here, there])
    expect(entry()).toMatchObject({ firing: BigUint64Array.of(2n), sentMonotonicMs: 100 })
})

it('an amendment without an entry is a new one', async () => {
  const { log, entry } = peerOf()
  const wasEmpty = log.isEmpty
  await log.amend(notification('g'), hourMs)
  expect([wasEmpty, log.isEmpty, entry().sentAtMs]).toEqual([true, false, startMs])
})

it.each([
  [[-900, -300], -300],
  [[-300, -900], -300],
  [[-300, 5_000], 0],
  [[-300, dayMs], 0],
  [[-300, dayMs + 1], -300],
])('of entries that are %j ms ahead, the newest plausible one gives the time %i', async (aheadMs, sentMonotonicMs) => {
  const { log, entry } = peerOf()
  for (const ms of aheadMs) log.merge(await messageOf(ms), false)
  expect(entry().sentMonotonicMs).toBe(sentMonotonicMs)
})

it.each([true, false])('a new entry of a peer is stored, and passed on if requested: %s', async (passOn) => {
  const { log, clock, disk, broadcasts, metric, ...peer } = peerOf()
  const message = await messageOf(0)
  for (let i = 0; i < 2; i++) log.merge(message, passOn)
  await clock.settle()
  disk.crash()
  expect([...disk.read('/data/nflog')]).toEqual([...message])
  expect([broadcasts.length, metric('gossip_messages_propagated_total'), peer.entry().sentAtMs]).toEqual([
    +passOn,
    +passOn,
    startMs,
  ])
})

it.each([
  ['whole', [], 0],
  ['followed by a part of another one', [9, 1], 1],
])('a message that is %s is merged', async (_, rest, warnings) => {
  const peer = peerOf()
  peer.log.merge(Uint8Array.of(...(await messageOf(0)), ...rest), false)
  expect([peer.log.isEmpty, peer.warnings]).toEqual([false, warnings])
})

it('an expired entry is neither accepted nor offered, and is dropped one maintenance later', async () => {
  const { log, clock } = peerOf()
  log.merge(await messageOf(-500, 500), false)
  expect(log.isEmpty).toBe(true)
  log.merge(await messageOf(-500, 1_500), false)
  const states = []
  for (const ms of [999, 1, 999, 1]) states.push((await clock.advance(ms), [log.encode().length > 0, log.isEmpty]))
  expect(states).toEqual([[true, false], [false, false], [false, false], [false, true]]) // prettier-ignore
})

it.each([undefined, true])('a start reads expired entries only if it restores alerts too: %s', async (loadsExpired) => {
  const { log, disk } = peerOf()
  await log.record(notification('g'), hourMs)
  expect(peerOf({ disk, clock: simulatedClock(startMs + dayMs), loadsExpired }).log.isEmpty).toBe(!loadsExpired)
})

it('takes nothing from peers after it was closed', async () => {
  const { log } = peerOf()
  await log.close()
  log.merge(await messageOf(0), true)
  expect(log.isEmpty).toBe(true)
})

it('counts failed writes, and queries with their durations', async () => {
  let readings = 0
  const { log, disk, metric, entry } = peerOf({
    clock: { ...simulatedClock(startMs), monotonicMs: () => 250 * ++readings },
  })
  await log.record(notification('g'), hourMs)
  expect(metric('maintenance_errors_total')).toBe(0)
  disk.failing = () => 'input/output error'
  await log.record(notification('g'), hourMs)
  entry()
  const seconds = metric('query_duration_seconds', { suffix: '_sum' })
  expect([metric('maintenance_errors_total'), metric('queries_total'), seconds]).toEqual([1, 1, 0.25])
})

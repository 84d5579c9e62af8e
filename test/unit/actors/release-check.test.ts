// Which members keep a node from starting, and which keep a hive from using what the previous release lacks.
import { expect, it } from 'vitest'
import { checkReleases } from '../../../actors/membership/release-check.ts'
import { scopedBus } from '../../../actors/membership/scoped-bus.ts'
import { publish } from '../../../cluster/messaging.ts'
import { scopeOf } from '../../../protocols/bus/cluster-table.ts'
import { allSupport, currentProtocol } from '../../../protocols/bus/protocol.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'

const previous = currentProtocol - 1
const tooOld = currentProtocol - 2
const refusal =
  'cannot join the hive: b runs a release before 0.11. Upgrade it to 0.11 first, or stop all nodes and upgrade them together'

/** The entry of node 1 is from before its upgrade. */
const tableWith = (other) => ({
  format: 3,
  hive: 'h',
  nodes: [
    { number: 1, name: 'a', state: 'member', reads: tooOld },
    { number: 2, name: 'b', state: 'member', ...other },
  ],
})

it.each([
  { name: 'the previous release', entry: { reads: previous }, heartbeat: {} },
  { name: 'an older release', entry: { reads: tooOld }, heartbeat: {}, error: refusal },
  { name: 'a release without a number', entry: {}, heartbeat: {}, error: refusal },
  { name: 'an older release that is down', entry: { reads: tooOld } },
  { name: 'an older release that was drained', entry: { reads: tooOld, state: 'left' }, heartbeat: {} },
  { name: 'this release with an old entry', entry: { reads: tooOld }, heartbeat: { protocol: currentProtocol } },
  { name: 'a member that is upgraded meanwhile', entry: { reads: tooOld }, heartbeat: {}, later: { reads: previous } },
])('a node that starts beside $name', async ({ entry, later = entry, heartbeat, error }) => {
  const clock = simulatedClock(1e12)
  const nats = simulatedNats(clock, seededRng(1))
  const localTable = { table: tableWith(entry), refresh: async () => (localTable.table = tableWith(later)) }
  const outcome = checkReleases(localTable, 1, { bus: nats.connect('a').bus, clock }).catch(({ message }) => message)

  const otherBus = scopedBus(nats.connect('b').bus, scopeOf(localTable.table))
  await clock.advance(1_000)
  if (heartbeat !== undefined) publish(otherBus, subjects.heartbeat, { number: 2, ...heartbeat })
  await clock.advance(5_000)
  expect(await outcome).toBe(error)
})

it.each([
  [{ reads: previous }, false],
  [{ reads: previous, state: 'draining' }, false],
  [{ reads: previous, state: 'left' }, true],
  [{ reads: currentProtocol }, true],
])('with the entry %j, whether its node runs or not, the hive has a new capability: %s', (entry, expected) => {
  expect(allSupport({ nodes: [{ state: 'member', ...entry }] }, 'passwords')).toBe(expected)
})

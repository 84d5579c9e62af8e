// Which NATS server is blamed after streams have changed their leaders. The simulator has the other cases.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { SlowServers } from '../../../src/replication/writing/slow-servers.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

/** Three streams on three servers. Like a real one, the slow server does not respond to lookups. */
function watchedStreams() {
  const clock = new VirtualClock()
  const nats = { leaders: ['a', 'b', 'c'], slow: '', lookups: 0, left: [] }
  const isSlow = (shard) => nats.leaders[shard] === nats.slow
  const log = {
    async leaderOf(shard) {
      nats.lookups++
      return isSlow(shard) ? null : nats.leaders[shard]
    },
    async stepDown() {},
    leaveServer: (name) => nats.left.push(name),
  }
  const bus = { publish() {}, subscribe: () => () => {} }
  const servers = new SlowServers({ log, bus, clock, logger: silentLogger })

  async function append(seconds) {
    for (let second = 0; second < seconds; second++) {
      for (const shard of nats.leaders.keys()) servers.note(shard, isSlow(shard) ? 4_000 : 5)
      await clock.advance(1_000)
    }
  }
  return { nats, servers, append }
}

it.each([10, 50, 70])('finds a server that slows down %i s after it took over a stream', async (seconds) => {
  const { nats, servers, append } = watchedStreams()
  await append(8)
  nats.slow = 'b'
  await append(72)
  expect(servers.server).toBe('b')

  nats.leaders[1] = 'c'
  await append(seconds)
  nats.slow = 'c'
  await append(72)
  expect(servers.server).toBe('c')
  expect(nats.left).toEqual(['b', 'c'])
})

it('looks up leaders only once a minute when all streams are quick again', async () => {
  const { nats, append } = watchedStreams()
  await append(8)
  nats.slow = 'b'
  await append(12)
  nats.slow = ''
  await append(12)

  nats.lookups = 0
  await append(90)
  expect(nats.lookups).toBe(nats.leaders.length)
})

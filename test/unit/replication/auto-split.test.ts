import { expect, it } from 'vitest'
import {
  AutoSplit,
  outnumberedForMs,
  oversizedForMs,
  shardSeriesMax,
} from '../../../src/replication/splitting/auto-split.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

const minute = 60_000

function hive({ nodes = 3, shards = 4, copies = 2, series = 0, last = {}, isAlive = () => true }) {
  const clock = simulatedClock()
  const table = {
    copies,
    nodes: Array.from({ length: nodes }, (_, i) => ({
      number: i + 1,
      state: 'member',
      ...(i === nodes - 1 && last),
    })),
    rows: Array.from({ length: shards }, () => ({ ready: [1], learning: [] })),
  }
  const reshard = async (to) => void (table.split = { from: shards, to })
  const membership = {
    number: 1,
    table,
    isPartitioned: false,
    isAlive: (node) => isAlive(node, clock.monotonicMs()),
    reshard,
  }
  const auto = new AutoSplit({ membership, activeSeries: async () => series, clock, logger: silentLogger })
  return async (ms) => {
    await clock.advance(ms)
    auto.stop()
    return table.split?.to ?? shards
  }
}

it.each([
  ['as many nodes as shards', { nodes: 4 }, 2 * oversizedForMs, 4],
  ['more nodes, not for long enough', { nodes: 5 }, outnumberedForMs, 4],
  ['more nodes', { nodes: 5 }, outnumberedForMs + 2 * minute, 8],
  ['nodes that have all series', { shards: 1, copies: 3 }, 2 * outnumberedForMs, 1],
  ['one node more than replicas', { nodes: 4, shards: 1, copies: 3 }, outnumberedForMs + 2 * minute, 4],
  ['many more nodes', { nodes: 50, shards: 16 }, outnumberedForMs + 2 * minute, 64],
  ['a node that has left', { nodes: 5, last: { state: 'left' } }, 2 * outnumberedForMs, 4],
  ['a node that is draining', { nodes: 6, last: { state: 'draining' } }, 2 * outnumberedForMs, 4],
  [
    'a node that is down now and then',
    { nodes: 5, isAlive: (node, ms) => node < 5 || ms % (20 * minute) > 0 },
    oversizedForMs,
    4,
  ],
  ['a full shard', { series: shardSeriesMax }, 2 * oversizedForMs, 4],
  ['a larger shard, not for long enough', { series: shardSeriesMax + 1 }, oversizedForMs, 4],
  ['a larger shard', { series: shardSeriesMax + 1 }, oversizedForMs + 2 * minute, 8],
  ['the most shards', { shards: 256, series: shardSeriesMax + 1 }, oversizedForMs + 2 * minute, 256],
])('%s', async (_, options, ms, shards) => expect(await hive(options)(ms)).toBe(shards))

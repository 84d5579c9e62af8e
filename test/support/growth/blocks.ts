// Reads from the data directories of a hive which blocks its replicas have written.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HiveNode, Nodes } from './nodes.ts'

type Block = Readonly<{ shard: number | undefined; endMs: number; series: number }>

/** Leaves out blocks of late samples and of ended series, which have hints: they are not cuts of a whole window. */
function blocksOf({ home: { dataDirectory } }: HiveNode): Block[] {
  const metas = globSync('*/meta.json', { cwd: dataDirectory })
    .filter((path) => /^\w{26}\//.test(path))
    .map((path) => JSON.parse(readFileSync(join(dataDirectory, path), 'utf8')))
  return metas
    .filter(({ compaction }) => !compaction.hints?.some((hint) => /out-of-order|stale-series/.test(hint)))
    .map(({ promhive, maxTime, stats }) => ({ shard: promhive?.shard, endMs: maxTime, series: stats.numSeries }))
}

/** The end of the newest block on any running node; 0 without blocks. Throws if a block is removed meanwhile. */
export const newestBlockEndMs = (nodes: Nodes): number =>
  Math.max(0, ...nodes.up.flatMap(blocksOf).map(({ endMs }) => endMs))

/**
 * The number of series in the blocks that end after `timeMs`, by the smallest replica of each shard. Throws unless each
 * in-sync replica on a running node has such a block.
 */
export async function seriesInBlocksAfter(nodes: Nodes, timeMs: number): Promise<number> {
  const { shards } = await nodes.status()
  const blocksByNode = new Map(nodes.up.map((node) => [node.name, blocksOf(node)]))

  let series = 0
  for (const [shard, { ready }] of shards.entries()) {
    const running = ready.filter((name) => blocksByNode.has(name))
    if (running.length === 0) throw new Error(`shard ${shard} has no replica`)
    const counts = running.map((name) => {
      const block = blocksByNode.get(name)!.find((one) => one.shard === shard && one.endMs > timeMs)
      if (block === undefined) throw new Error(`${name} has no new block of shard ${shard}`)
      return block.series
    })
    series += Math.min(...counts)
  }
  return series
}

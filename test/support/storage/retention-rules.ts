// Retention rules for tests, and what the blocks of a directory have.
import { parseRetentionRules } from '../../../src/config/retention/rules-file.ts'
import { blockNames } from '../../../src/storage/tsdb/block/directory.ts'
import { PageCache } from '../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../src/storage/tsdb/block/reader.ts'
import { readAll } from '../tsdb/blocks.ts'
import { everything } from './model.ts'

/** @param times by selector; '' stands for all series. */
export function rulesOf(times: Record<string, string>, delay = '0s') {
  const rules = Object.entries(times).map(([match, time]) => ({ ...(match !== '' && { match }), time }))
  const parsed = parseRetentionRules(JSON.stringify({ rules, delay }), { path: 'retention.yml', generalMs: 0 })
  if (parsed.rules === null) throw new Error(parsed.problems[0].message)
  return { ...parsed.rules, file: 'retention.yml' }
}

/** The times of each series in the blocks. Unlike a query, this shows samples that are only hidden. */
export function timesInBlocks(disk, directory = '/data', isMeant = (_meta) => true) {
  const times = new Map<string, number[]>()
  for (const name of blockNames(disk, directory).sort()) {
    const block = BlockReader.open(disk, new PageCache(1 << 16), `${directory}/${name}`)
    for (const [series, samples] of isMeant(block.meta) ? Object.entries(readAll(block.select(everything))) : [])
      times.set(series, [...(times.get(series) ?? []), ...samples.map(([time]) => time)])
    block.close()
  }
  return times
}

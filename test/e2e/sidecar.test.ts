// What a Thanos sidecar finds in the data directory, with the flags that prometheus-operator sets for it.
import { globSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { hour } from '../support/buckets/history.ts'
import { nodeOf, oldMs, waitMs } from '../support/buckets/processes.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { program } from '../support/server.ts'

const flags = ['--storage.tsdb.min-block-duration=2h', '--storage.tsdb.max-block-duration=2h']
const blocksOf = ({ home }) =>
  globSync(`${home.dataDirectory}/${'?'.repeat(26)}/meta.json`).map((path) => JSON.parse(readFileSync(path)))

async function cutWindow(node) {
  for (const timeMs of [oldMs, oldMs + 3.5 * hour]) {
    const series = Array.from({ length: 40 }, (_, i) => ({ labels: [['__name__', `m${i}`]], samples: [[1, timeMs]] }))
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' }
    await fetch(`${node.server.url}/api/v1/write`, { method: 'POST', headers, body: compressed(encodeV1(series)) })
  }
  await until('the window is cut', async () => blocksOf(node).length > 0, waitMs)
}

it(
  'each server of a pair has one block for a window, with a name of its own, also after a crash',
  { timeout: waitMs },
  async () => {
    const pair = [await nodeOf(program, flags), await nodeOf(program, flags)]
    for (const node of pair) await node.start().then(() => cutWindow(node))
    await pair[0].server.stop('SIGKILL')
    await pair[0].start()
    await pair[0].server.stop()
    const blocks = pair.flatMap(blocksOf)
    const whole = { minTime: oldMs, maxTime: oldMs + 2 * hour, stats: { numSeries: 40 } }
    // Thanos' compactor removes a block whose sources another one has
    expect(blocks).toMatchObject([0, 1].map((i) => ({ ...whole, compaction: { level: 1, sources: [blocks[i].ulid] } })))
    expect(blocks[0].ulid).not.toBe(blocks[1].ulid)
  },
)

it('a directory with several shards starts with a warning', { timeout: waitMs }, async () => {
  const node = await nodeOf(program)
  await node.start()
  expect(node.server.log).not.toContain('sidecar')
  await node.start(...flags)
  expect(node.server.log).toContain('A Thanos sidecar must not upload from this data directory')
})

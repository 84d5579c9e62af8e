// A hive with a bucket in virtual time. Its nodes keep samples for a few minutes only: whatever happens to nodes and
// bucket, every sample is answered, once.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { CatalogReader } from '../../src/storage/bucket/catalog.ts'
import { labelValue } from '../../src/core/model/labels.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { taskItem } from '../../cluster/placement/work-item.ts'
import { clients, Workload } from '../../src/simulation/workload.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { smallWorld } from '../../src/simulation/small-storage.ts'

const seeds = Number(process.env['RUNS'] ?? 1)
const first = Number(process.env['SEED'] ?? 1)
const rangeMs = 40_000
const delayMs = 20_000
const endMs = 450_000

it('answers every sample once', { timeout: 120_000 * seeds }, async () => {
  for (let seed = first; seed < first + seeds; seed++) {
    const rng = seededRng(seed)
    const store = new HiveBucket()
    // Longer blocks would keep the first samples beyond the end of the test
    const storage = { blocks: { ...smallWorld.blocks, maxBlockMs: 3 * rangeMs, retentionMs: 2 * rangeMs } }
    const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs: rangeMs, storage, openHistory: store.open })
    const { clock } = world
    calm(world)
    const workload = new Workload(world, rng.fork(), [])
    for (const name of ['a', 'b', 'c']) {
      world.startNode(name)
      await clock.advance(2_000)
    }
    const uploader = () => world.nodes.find(({ membership: { work } }) => work.isOwn(taskItem('history')))
    const at = (fromMs, task) => clock.after(fromMs + rng.below(20_000), task)
    // whoever uploads dies in the middle, and comes back later
    let diesAtWrite = Infinity
    store.onWrite = (node, path) => {
      // Any node may record a check, which is no upload
      if (path.includes('promhive-check.json') || --diesAtWrite > 0) return
      diesAtWrite = Infinity
      const { name } = world.nodes.find(({ membership }) => String(membership.number) === node)
      world.addToLog(`${name} dies while it writes to the bucket`)
      clock.after(0, () => world.crash(name))
      clock.after(40_000, () => world.startNode(name))
    }
    at(90_000, () => (diesAtWrite = 1 + rng.below(4)))
    at(150_000, () => (store.isAway = true))
    at(210_000, () => (store.isAway = false))
    at(250_000, () => world.startNode('d'))
    at(290_000, () => {
      const { membership } = uploader()
      void membership.drain(membership.number).catch(() => {})
    })
    const answered = { whole: 0, partial: 0 }
    for (let untilMs = clock.monotonicMs() + 20_000; untilMs < endMs; untilMs += 9_000) {
      await clock.advance(untilMs - clock.monotonicMs())
      const { nodes } = world
      const node = nodes[rng.below(nodes.length)]
      const nowMs = clock.nowMs()
      const beganMs = clock.monotonicMs()
      const query = node.roles.queries.ruleQuery(
        `count_over_time(written[1h] offset ${delayMs}ms)`,
        nowMs,
        new Cancel(),
      )
      const counts = await world.run(query.catch(() => null))
      if (counts === null) continue
      const isPartial = counts.lacks !== undefined
      answered[isPartial ? 'partial' : 'whole']++
      for (const client of clients) {
        const samples = workload.written.get(client).filter(({ timeMs }) => timeMs <= nowMs - delayMs)
        const readable = samples.filter(({ readableMs }) => readableMs <= beganMs)
        const count = counts.values[counts.labels.findIndex((labels) => labelValue(labels, 'client') === client)] ?? 0
        const told = `seed ${seed}, ${beganMs / 1000} s: ${node.name} counts ${count} of ${readable.length} to ${samples.length}\n${world.log.slice(-40).join('\n')}`
        expect(count, told).toBeLessThanOrEqual(samples.length)
        if (!isPartial) expect(count, told).toBeGreaterThanOrEqual(readable.length)
      }
    }
    expect(answered.whole).toBeGreaterThan(30)
    // old samples are in the bucket alone, each window once
    const { blocks, problems } = await new CatalogReader(store.bucket, clock).read()
    expect(problems).toEqual([])
    const raw = blocks.filter(({ resolutionMs }) => resolutionMs === 0)
    expect(raw.length).toBeGreaterThan(0)
    raw.forEach((block, i) => expect(block.minTime).toBe(i === 0 ? block.minTime : raw[i - 1].maxTime))
    expect(raw.at(-1).maxTime).toBeGreaterThan(clock.nowMs() - 5 * rangeMs)
    // Not on every node: one that has merged its oldest block with newer ones keeps it for longer
    const statuses = await world.run(world.nodes[0].storage.holders.requestAll(operations.status, null))
    expect(Math.max(...statuses.map(({ minTime, blocksFromMs }) => Math.min(minTime, blocksFromMs)))).toBeGreaterThan(
      raw[0].minTime,
    )
    world.end()
  }
})

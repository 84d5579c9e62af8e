// The files of one node are damaged while the hive takes writes, deletions and backfills, and nodes crash, join, leave
// and split shards. RUNS=… runs as many seeds as it says, from SEED=… on; LONG=1 a thousand. EVENTS=1 prints the log of
// a seed that fails.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { damageReplica } from '../support/hive/file-damage.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { isLong } from '../support/long-tests.ts'
import { readMeta, writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import { nodeOf } from '../../protocols/bus/cluster-table.ts'

const seeds = Number(process.env['RUNS'] ?? (isLong ? 1_000 : 4))
const first = Number(process.env['SEED'] ?? 1)

async function live(hive: StoredHive, rng) {
  const { world } = hive
  const pick = (list) => list[rng.below(list.length)]
  await hive.start('a', 'b', 'c')
  await hive.write(3 + rng.below(5))
  await hive.readReplicas()
  await hive.wait(1)
  // With dense blocks, one node begins with other formats than the rest
  if (world.node('a').storage.conversion.afterMs > 0) await world.run(world.node('a').storage.maintain())
  const victim = pick(world.names)
  const members = () => world.nodes.filter((node) => nodeOf(table(), node.membership.number)?.state === 'member')
  const table = () => world.nodes[0].membership.table
  const events = {
    write: () => hive.write(1 + rng.below(2), pick(members())),
    delete() {
      const startMs = hive.startMs + (rng.below(8) - 2) * 0.7 * windowMs
      return hive.delete(
        `${rng.below(8)}`,
        startMs,
        Math.min(hive.nextMs - 1, startMs + rng.below(6 * windowMs)),
        pick(members()),
      )
    },
    async backfill() {
      const { name, storage } = pick(members())
      const disk = world.disk(name)
      const path = hive.backfill(name)
      if (rng.chance(0.3)) {
        // As if it came from the snapshot of a single server
        writeMeta(disk, path, { ...readMeta(disk, path), shard: { shard: rng.below(4), generation: 1 } })
        await hive.wait(20)
      }
      await world.run(storage.maintain())
      await hive.wait(1.1)
    },
    async crash() {
      const name = rng.chance(0.6) ? victim : pick(world.names)
      world.crash(name)
      await hive.wait(rng.below(3))
      await check()
      world.startNode(name)
      await hive.wait(1)
    },
    async fillDisk() {
      world.disk(victim).setFree(0)
      await check()
      await hive.wait(1)
      world.disk(victim).setFree(2 ** 40)
    },
    maintain: () => hive.maintain(),
    clean: () =>
      world.run(pick(world.nodes).storage.workers.requestAll(operations.cleanTombstones, null)).catch(() => {}),
    join: () => world.startNode('d'),
    drain: () => world.run(world.nodes[0].membership.drain(pick(members()).membership.number)).catch(() => {}),
    split: () => world.run(world.nodes[0].membership.reshard(4)).catch(() => {}),
  }
  /** Retention by size has removed everything before this time. */
  let retainedMs = 0
  const retained = () =>
    (retainedMs = Math.max(
      retainedMs,
      ...world.nodes.map(({ member, storage }) => member.horizon.fromMs(`${storage.settings.blocks.retentionBytes}`)),
    ))
  async function check() {
    const fromMs = retained()
    const result = await hive.read(pick(world.nodes).name, fromMs).catch((thrown) => {
      expect(thrown.code, thrown.message).toBe('UNAVAILABLE')
      return null
    })
    if (result?.warnings.length === 0 && retained() === fromMs)
      expect(result).toEqual({ missing: 0, wrong: 0, warnings: [] })
  }
  for (let step = 0; step < 8; step++) {
    for (let n = rng.below(3); n > 0; n--) damageReplica(world, victim, rng.below(table().rows.length), rng)
    const event = pick([...Object.keys(events), 'write', 'write', 'delete', 'delete', 'crash'])
    world.addToLog(`---- ${event}`)
    await events[event]()
    await hive.wait(pick([0, 0.02, 0.1, 1]))
    if (rng.chance(0.5)) await check()
  }
  // Moves and splits wait while a node is at its limit
  while (world.nodes.length < world.names.length) await hive.wait(1)
  retained()
  for (const { storage } of world.nodes)
    await world.run(
      storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, retentionBytes: 0 } }),
    )
  await hive.settle()
  await hive.scrub()
  for (const { member } of world.nodes) await world.run(member.repair.runNow()).catch(() => {})
  await hive.settle()
  await check()
  const [one, other] = await hive.readReplicas(retained())
  expect([one, other]).toEqual([one, other].map(() => ({ missing: 0, wrong: 0, count: one.count })))
  expect(world.log.filter((line) => /BUG|Actor failed|worker ended/.test(line))).toEqual([])
}

it(
  'gives no short answer without a warning, and has equal replicas in the end',
  { timeout: 60_000 + seeds * 10_000 },
  async () => {
    const failed = []
    let repairs = 0
    for (let seed = first; seed < first + seeds; seed++) {
      const rng = seededRng(seed)
      const retentionBytes = rng.chance(0.2) ? 20_000 : 0
      const hive = new StoredHive(seed, {
        snapshotEveryMs: 5_000,
        storage: { blocks: { retentionBytes }, workers: 1 + rng.below(2), denseAfterMs: seed % 2 },
      })
      await live(hive, rng).catch((thrown) => {
        failed.push(`SEED=${seed}: ${thrown.message} ${JSON.stringify(thrown.actual ?? '')}`)
        if (process.env['EVENTS'] === '1') console.log(hive.world.log.join('\n'), thrown.stack)
      })
      repairs += hive.world.log.filter((line) => line.includes('A replica is repaired')).length
      hive.world.end()
    }
    expect(failed).toEqual([])
    expect(repairs).toBeGreaterThan(seeds / 2)
  },
)

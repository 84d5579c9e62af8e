// What a hive's log costs beside that of one machine: CPU of the nodes and of the servers,
// for records as scrapes make them at the pace they come.
// Small in every run; BENCH=1 for a minute and three servers.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { openEmbeddedLog } from '../../cluster/embedded/log.ts'
import type { Log } from '../../cluster/ports.ts'
import { WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { natsNode, newHive } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory } from '../support/processes.ts'

const large = process.env['BENCH'] === '1'
const shards = 8
const seconds = large ? 20 : 0.5
/** A second and shard. */
const records = 2
const samples = large ? 5000 : 500

/** Counters and gauges, a scrape each. */
function batches(): Uint8Array[] {
  const rng = seededRng(1)
  const values = Array.from({ length: samples }, () => rng.below(1e6))
  return Array.from({ length: 16 }, (_, round) => {
    const builder = new WriteBatchBuilder()
    values.forEach((value, ref) =>
      builder.add(ref, 1.7e12 + round * 15_000, (values[ref] = value + (ref % 3 === 0 ? rng.below(100) : 0))),
    )
    return builder.encode(1.7e12, 0)
  })
}

/** @returns CPU milliseconds of this process. */
async function run(
  writer: Log,
  followers: readonly Log[],
): Promise<{ cpuMs: number; bytes: number; appended: number }> {
  const made = batches()
  let heard = 0
  const first = writer.end(0) + 1
  for (const log of followers)
    for (let shard = 0; shard < shards; shard++)
      log.follow(
        shard,
        first,
        () => heard++,
        (why) => expect.fail(JSON.stringify(why)),
      )
  for (let shard = 0; shard < shards; shard++) await writer.append(shard, made[0]!, { publisher: 1, sequence: 0 })
  const cpu = process.cpuUsage()
  const startMs = performance.now()
  const rounds = Math.ceil(seconds * records)
  for (let round = 1; round <= rounds; round++) {
    for (let shard = 0; shard < shards; shard++)
      void writer
        .append(shard, made[round % made.length]!, { publisher: 1, sequence: round })
        .then(({ kind }) => expect(kind).toBe('ok'))
    await sleep(Math.max(0, startMs + (round * 1000) / records - performance.now()))
  }
  while (heard < (rounds + 1) * shards * followers.length) await sleep(5)
  const { user, system } = process.cpuUsage(cpu)
  return { cpuMs: (user + system) / 1000, bytes: made[1]!.length, appended: rounds * shards }
}

function say(name: string, { cpuMs, bytes, appended }: Awaited<ReturnType<typeof run>>, serversMs: number): void {
  const all = cpuMs + serversMs
  console.log(
    `${name}: ${((all * 1000) / appended).toFixed(0)} µs a record of ${samples} samples and ${bytes} bytes (nodes ${((cpuMs * 1000) / appended).toFixed(0)}, ` +
      `servers ${((serversMs * 1000) / appended).toFixed(0)}), ${((all * 1000) / appended / samples).toFixed(3)} µs a sample`,
  )
}

it('the log of one machine', async () => {
  const directory = temporaryDirectory()
  const log = await openEmbeddedLog({ disk: nodeDisk(), directory: `${directory.path}/log` })
  say('embedded, one follower', await run(log, [log]), 0)
  await log.close()
  directory.remove()
})

it.skipIf(natsMissing !== '').each(large ? [1, 3] : [1])(
  `the log of a hive on %i nats-servers ${natsMissing}`,
  async (servers) => {
    const nats = await startNats({ servers })
    const hive = newHive()
    const nodes = [await natsNode(nats, hive), await natsNode(nats, hive)]
    // What the servers do for streams that nobody writes to counts by itself.
    const idleMs = large ? 10_000 : 0
    for (let shard = 0; shard < shards; shard++)
      await nodes[0]!.log.append(shard, new Uint8Array(1), { publisher: 1, sequence: -1 })
    const before = nats.cpuMs()
    await sleep(idleMs)
    const idle = nats.cpuMs() - before
    const startMs = performance.now()
    const measured = await run(
      nodes[0]!.log,
      nodes.map((node) => node.log),
    )
    const idleMeanwhile = idleMs === 0 ? 0 : (idle / idleMs) * (performance.now() - startMs)
    say(`${servers} nats-server, two followers`, measured, nats.cpuMs() - before - idle - idleMeanwhile)
    if (large) console.log(`  ${servers} nats-server idle: ${((idle / idleMs) * 100).toFixed(2)} % of a core`)
    await Promise.all(nodes.map((node) => node.close()))
    await nats.close()
  },
)

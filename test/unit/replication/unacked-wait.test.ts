// A rule must not see half a scrape, so a replica waits for records that have finished without an ack.
import { expect, it } from 'vitest'
import { UnackedWait } from '../../../src/replication/reading/unacked-wait.ts'
import { numberedWriter } from '../../support/hive/writer.ts'

/** A real writer has numbered two records of shard 0, and the replica has only the first one. */
async function laggingReplica() {
  const { clock, nats, write } = await numberedWriter()
  await write()
  await write()

  const [first, second] = nats.records[0]
  let applied = first
  const lacks = async (records) => records.filter((one) => one.sequence > applied.sequence).map(({ shard }) => shard)
  const replica = new UnackedWait(clock, lacks)

  /** Lets three seconds pass, and returns how long a rule has waited. */
  async function waitedMs({ publisher = 1, sequence = 2, shards = [0] } = {}) {
    const startMs = clock.monotonicMs()
    const waiting = replica.wait([{ publisher, unacked: [[0, sequence]] }], shards)
    const endMs = waiting.then(() => clock.monotonicMs())
    await clock.advance(3_000)
    return (await endMs) - startMs
  }

  return { clock, waitedMs, catchUp: () => (applied = second) }
}

it('waits until the replica has the record, under the sequence that the log has given it', async () => {
  const { clock, waitedMs, catchUp } = await laggingReplica()
  clock.after(120, catchUp)

  expect(await waitedMs()).toBe(150)
})

it('waits neither for a record that it has, nor for a shard that is not read', async () => {
  const { waitedMs } = await laggingReplica()

  expect(await waitedMs({ sequence: 1 })).toBe(0)
  expect(await waitedMs({ shards: [1] })).toBe(0)
})

it.each([
  { name: 'skips that publisher for 30 s', publisher: 1, afterMs: 29_999, waitMs: 0 },
  { name: 'waits for that publisher again after 30 s', publisher: 1, afterMs: 30_000, waitMs: 2_000 },
  { name: 'still waits for another publisher', publisher: 2, afterMs: 1_000, waitMs: 2_000 },
])('gives up after two seconds, and $name', async ({ publisher, afterMs, waitMs }) => {
  const { clock, waitedMs } = await laggingReplica()
  expect(await waitedMs()).toBe(2_000)

  await clock.advance(2_000 + afterMs - clock.monotonicMs())
  expect(await waitedMs({ publisher })).toBe(waitMs)
})

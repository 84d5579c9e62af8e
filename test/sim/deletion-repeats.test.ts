// Samples that are written into a deleted time after the deletion, while the shard's log is lost and the deletion is
// repeated.
import { describe, expect, it, onTestFinished } from 'vitest'
import { shardOfHash } from '../../protocols/bus/shard-numbers.ts'
import { hashOfLabels } from '../../src/core/model/label-bytes.ts'
import { HiveBucket } from '../support/hive/bucket.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'

const labels = ['__name__', 'm', 'id', '3']

/**
 * Runs steps on the two replicas of a series. `behind` is down during its deletion, and `ahead` applies it.
 * @returns the numbers of missing and wrong samples in both replicas.
 */
async function outcome(steps: string, { shards, isLate, hasBucket }) {
  const storage = { outOfOrderTimeWindowMs: isLate ? 20 * windowMs : 0 }
  const openHistory = hasBucket ? new HiveBucket([], 10_000).open : undefined
  const hive = await new StoredHive(1, { shards, storage, openHistory }).start('a', 'b', 'c')
  const { world } = hive
  onTestFinished(() => world.end())
  await hive.write(2)
  await hive.wait(20)
  const { rows, nodes } = world.node('a').membership.table
  const [behind, ahead] = rows[shardOfHash(hashOfLabels(labels), shards)].ready.map(
    (n) => nodes.find(({ number }) => number === n).name,
  )
  const third = world.node(world.names.find((name) => name !== behind && name !== ahead))
  const actions = {
    'stop ahead': () => world.crash(ahead),
    'start ahead': () => world.startNode(ahead),
    'start behind': () => world.startNode(behind),
    async 'lose the log'() {
      world.nats.setDown(true)
      world.nats.loseAll()
      await hive.wait(5)
      world.nats.setDown(false)
    },
    wait: () => hive.wait(70),
    write: () => write(hive, third, hive.nextMs - (isLate ? windowMs : 0)),
  }
  world.crash(behind)
  await hive.wait(10)
  // On `ahead`, because a writer that stays up resends its latest records to a new log
  await hive.delete('3', 0, Infinity, world.node(ahead))
  await hive.wait(20)
  for (const step of steps.split(', ')) await actions[step]()
  await hive.wait(90)
  const replicas = await hive.readReplicas()
  if (replicas.some(({ wrong }) => wrong > 0)) expect(world.log.join()).toContain('unless you send delete_series again')
  return replicas.flatMap(({ missing, wrong }) => [missing, wrong])
}

/** Unlike `StoredHive.write`, this counts on samples that are only spooled so far. */
async function write(hive, { storage: { appender } }, afterMs: number) {
  const times = Float64Array.of(afterMs + 1_000, afterMs + 2_000, afterMs + 3_000)
  const handles = new Uint32Array(times.length).fill(appender.open(labels))
  const values = times.map((timeMs) => 3 + ((timeMs / 1000) % 997))
  const { appended } = await hive.world.run(
    appender.append({ length: times.length, handles, times, values, timeMs: 0 }),
  )
  if (appended !== times.length) throw new Error(`only ${appended} samples are accepted`)
  for (const timeMs of times) hive.samples.set(`3,${timeMs}`, 'stored')
}

const inOrder = { shards: 1, isLate: false, hasBucket: false }
const late = { shards: 4, isLate: true, hasBucket: true }

describe.each([inOrder, late])('with %j', (options) => {
  it.each([
    'stop ahead, start behind, wait, write, wait, start ahead',
    'write, lose the log, start behind',
    'lose the log, write, start behind',
    'start behind, wait, stop ahead, lose the log, write, wait, start ahead',
    'stop ahead, lose the log, start behind, wait, start ahead, wait, write',
  ])('samples stay that are written after a deletion: %s', async (steps) => {
    expect(await outcome(steps, options)).toEqual([0, 0, 0, 0])
  })
})

// The new log continues from a replica that lacks the deletion, and gets the samples before the repeat. The repeat ends
// before them, so after late samples it also spares the deleted ones of the following window.
it.each([
  ['stop ahead, lose the log, start behind, write, wait, start ahead', inOrder, 0],
  ['stop ahead, lose the log, start behind, write, wait, start ahead', late, 24],
  ['write, stop ahead, lose the log, start behind, wait, start ahead', inOrder, 0],
  ['write, stop ahead, lose the log, start behind, wait, start ahead', late, 24],
])(
  'a repeat deletes no later sample, and warns of the deleted ones that it spares: %s, with %j',
  async (steps, options, spared) => {
    expect(await outcome(steps, options)).toEqual([0, spared, 0, spared])
  },
)

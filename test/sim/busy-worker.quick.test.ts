// A single server acknowledges a write after five seconds even if its storage worker has yet to apply it. Every read
// that begins afterwards must still have that write.
import { randomBytes } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { simulatedCompute } from '../../src/core/ports/simulated/compute.ts'
import { Read } from '../../src/storage/query/queryable.ts'
import { unappliedBytesMax } from '../../src/storage/shards/main/record-backlog.ts'
import { queryDefaults, RefreshingClient } from '../support/storage/refreshing-client.ts'
import { resize } from '../support/storage/world.ts'

const startMs = 1_800_000_000_000
const busyMs = 6_000
const everything = { matchers: [], startMs: 0, endMs: 2 * startMs, limit: 0 }
const ofWrite = [{ name: '__name__', type: '=', value: 'written' }]
const seriesCount = 8
const samplesOf = (name: string, timeMs: number) =>
  Array.from({ length: seriesCount }, (_, i) => ({ labels: { __name__: name, i: `${i}` }, timeMs, value: 1 }))

/** While `control.isBusy` is set, each message takes six seconds to reach its worker. */
async function begin(workers: number) {
  const inner = simulatedCompute(8)
  const control = { isBusy: false, ids: [] }
  const compute = {
    ...inner,
    async start(...args) {
      const worker = await inner.start(...args)
      control.ids.push(worker.id)
      let waiting = 0
      const send = (...message) => {
        if (!control.isBusy && waiting === 0) return worker.send(...message)
        waiting++
        client.world.clock.after(busyMs, () => {
          waiting--
          worker.send(...message)
        })
      }
      return { ...worker, send }
    },
  }
  const world = { compute, workers, scaling: {}, walSegmentBytes: 64 << 20 }
  const client = await RefreshingClient.open(startMs, { world, service: { timeoutMs: 600_000 } })
  if (client.storage.workers.count !== workers) expect(await resize(client.world, client.storage, workers)).toBe(null)
  await client.write(samplesOf('earlier', startMs - 60_000))
  return { client, control, kill: inner.kill }
}

/** More than the workers are sent at once when they catch up with the log. */
async function writeBacklog(client: RefreshingClient): Promise<void> {
  const valueBytes = 64 << 10
  const seriesPerWrite = 16
  const writes = (3 * unappliedBytesMax) / (valueBytes * seriesPerWrite)
  for (let write = 0; write < writes; write++)
    await client.write(
      Array.from({ length: seriesPerWrite }, () => ({
        // Random, because records are compressed
        labels: { __name__: 'large', text: randomBytes(valueBytes / 2).toString('hex') },
        timeMs: startMs,
      })),
    )
}

async function metricNames({ service: { queryable } }: RefreshingClient): Promise<string> {
  const read = new Read(new Cancel(), null)
  const listed = await queryable.direct()?.list({ ...everything, kind: 'labelValues', name: '__name__' }, read)
  if (listed) return Buffer.concat(listed.data).toString()
  return (await queryable.labelTexts('__name__', everything, read)).join()
}

const graph = { query: 'count(written)', startMs: startMs - 600_000, endMs: startMs, stepMs: 15_000 }

/** Begins all kinds of reads at the same moment. */
async function expectWriteInAllReads(client: RefreshingClient): Promise<void> {
  const { service, world } = client
  const [instant, refreshed, rule, federated, names] = await world.run(
    Promise.all([
      service.instant({ ...queryDefaults, query: 'count(written)', timeMs: startMs }, new Cancel()),
      client.request(graph),
      service.ruleQuery('count(written)', startMs, new Cancel(), { ruleGroup: { file: 'f', name: 'g' } }),
      service.queryable.latest({ ...everything, matchers: [ofWrite] }, new Read(new Cancel(), null)),
      metricNames(client),
    ]),
  )
  expect.soft(Buffer.concat(instant.data).toString()).toContain(`"${seriesCount}"`)
  expect.soft(refreshed.text).toContain(`"${seriesCount}"`)
  expect.soft([...rule.values]).toEqual([seriesCount])
  expect.soft(federated.flatMap(({ values }) => [...values])).toHaveLength(seriesCount)
  expect.soft(names).toContain('written')
}

/** Fills the caches of label lists and of steps. */
async function readBeforeWrite(client: RefreshingClient): Promise<void> {
  expect(await client.world.run(metricNames(client))).toContain('earlier')
  for (let i = 0; i < 3; i++) await client.world.run(client.request(graph))
}

async function writeWithoutAck(client: RefreshingClient): Promise<void> {
  expect(await client.world.run(client.send(samplesOf('written', startMs)))).toMatchObject({ pending: true })
}

describe.each([1, 2])('with %i workers, reads have an acknowledged write', (workers) => {
  it('while the workers are busy', async () => {
    const { client, control } = await begin(workers)
    await readBeforeWrite(client)

    control.isBusy = true
    await writeWithoutAck(client)
    await expectWriteInAllReads(client)
  })

  it('while busy workers catch up after a change of their number', async () => {
    const { client, control } = await begin(2)
    await readBeforeWrite(client)

    control.isBusy = true
    const replaced = client.storage.workers.replace(workers)
    await writeBacklog(client)
    await writeWithoutAck(client)
    expect(await client.world.run(replaced)).toBe(null)
    await expectWriteInAllReads(client)
  })
})

it('fails a read that waits for a write when the worker ends', async () => {
  const { client, control, kill } = await begin(1)
  control.isBusy = true
  await writeWithoutAck(client)

  const response = client.request(graph)
  await client.world.clock.settle()
  kill(control.ids.at(-1), 'killed')
  expect((await client.world.run(response)).error).toContain('storage worker 0')
})

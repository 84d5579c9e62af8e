// A hive whose nodes are containers, as they are in a cluster. After each event, every node returns all samples that
// were acknowledged. `npm run test:containers` runs this file.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildMsMax, skipped } from '../support/containers/engine.ts'
import { ContainerHive } from '../support/containers/hive.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const series = 20

describe.skipIf(skipped !== '')(`a hive in containers ${skipped}`, { timeout: 300_000 }, () => {
  let hive
  const startMs = Date.now() - 600_000
  /** For each write, whether it was acknowledged: otherwise its samples may be there or not. */
  const steps = []

  const api = async (node, path) => {
    const answer = await hive.ask(node, `/api/v1/${path}`)
    return answer?.status === 200 ? JSON.parse(answer.text).data : null
  }

  /** Sends a sample of each series to a node. Returns whether it was acknowledged. */
  const write = async (node) => {
    const step = steps.length
    const samples = [[step, startMs + step * 1000]]
    const written = Array.from({ length: series }, (_, n) => ({
      labels: [
        ['__name__', 'm'],
        ['n', String(n)],
      ],
      samples,
    }))
    const answer = await hive.ask(node, '/api/v1/write', new Uint8Array(compressed(encodeV1(written))))
    steps.push(answer?.status === 204)
    return steps[step]
  }

  /** Writes until the hive has settled in a state that satisfies the condition. */
  const settle = (condition = (_) => true) => {
    const check = async () => {
      await write(0)
      const status = await api(0, 'cluster')
      return status.settled && status.nodes.filter(({ alive }) => alive).length === hive.size && condition(status)
    }
    return until('the hive has settled', check, 180_000, 1_000)
  }

  async function expectAllSamples() {
    for (let node = 0; node < hive.size; node++) expect(await write(node)).toBe(true)
    const acknowledged = steps.flatMap((isAcknowledged, step) => (isAcknowledged ? [step] : []))
    for (let node = 0; node < hive.size; node++) {
      /** Steps that a series lacks. */
      const missing = async () => {
        const { result } = await api(node, `query?query=${encodeURIComponent('m[1h]')}`)
        expect(result.length).toBe(series)
        return result.flatMap(({ metric, values }) => {
          const there = new Set(values.map(([, value]) => Number(value)))
          return acknowledged.filter((step) => !there.has(step)).map((step) => `${metric.n}: ${step}`)
        })
      }
      // Spooled records may still be on their way
      await until('all is there', async () => (await missing()).length === 0, 30_000, 500).catch(() => {})
      expect(await missing(), `node ${node}; acknowledged: ${acknowledged.join()}`).toEqual([])
    }
  }

  beforeAll(async () => {
    hive = await ContainerHive.start('global: {scrape_interval: 1s}', 3)
    await settle()
    for (let step = 0; step < 9; step++) expect(await write(step % 3)).toBe(true)
  }, buildMsMax)
  afterAll(async () => hive?.close())

  it('a node is partitioned', async () => {
    await hive.cut(2)
    for (let step = 0; step < 6; step++) await write(step % 3)
    await sleep(5_000)
    for (let step = 0; step < 6; step++) expect(await write(step % 2)).toBe(true)
    expect((await api(0, 'cluster')).nodes.map(({ alive }) => alive)).toEqual([true, true, false])
    await hive.mend(2)
    await settle()
    await expectAllSamples()
  })

  it('a node is killed', async () => {
    await hive.kill(1)
    for (let step = 0; step < 6; step++) await write(0)
    await hive.revive(1)
    await until('the killed node responds', () => api(1, 'cluster'), 60_000, 500)
    await settle()
    await expectAllSamples()
  })

  it('a node joins', async () => {
    await hive.join()
    await settle(({ nodes }) => nodes.every(({ shards }) => shards > 0))
    await expectAllSamples()
  })

  it('the shards are split', async () => {
    await hive.command(0, 'reshard', '8')
    await settle(({ shards }) => shards.length === 8)
    await expectAllSamples()
  })
})

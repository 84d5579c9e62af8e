// A hive whose nodes are containers, as they are in a cluster: `npm run test:containers`, with a container engine that runs.
// One node is taken off the network for a while, another is killed: what was acknowledged is on all of them afterwards.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ContainerHive } from '../support/hive/containers.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'

const size = 3
const series = 20

describe.skipIf(process.env['CONTAINERS'] !== '1')(
  'a hive in containers (skipped unless CONTAINERS=1: it needs a container engine)',
  () => {
    let hive
    beforeAll(async () => {
      hive = await ContainerHive.start('global: {scrape_interval: 1s}', size)
    }, 900_000)
    afterAll(async () => hive?.close())

    const api = async (node, path) => {
      const answer = await hive.ask(node, `/api/v1/${path}`)
      return answer?.status === 200 ? JSON.parse(answer.text).data : null
    }

    it('loses nothing that was acknowledged when a node is partitioned and another one dies', async () => {
      const startMs = Date.now() - 600_000
      const steps = []
      /** A sample of each series, to that node. Whether it was acknowledged: otherwise it may be there or not. */
      const write = async (node) => {
        const step = steps.length
        const samples = [[step, startMs + step * 1000]]
        const written = Array.from({ length: series }, (_, n) => ({ labels: [['__name__', 'm'], ['n', String(n)]], samples })) // prettier-ignore
        const answer = await hive.ask(node, '/api/v1/write', new Uint8Array(compressed(encodeV1(written))))
        steps.push(answer?.status === 204)
        return steps[step]
      }
      const settled = () => until('the hive has settled', async () => ((await api(0, 'cluster'))?.settled ? true : null), 120_000, 500)

      await settled()
      for (let step = 0; step < 9; step++) expect(await write(step % size)).toBe(true)

      await hive.cut(2)
      for (let step = 0; step < 6; step++) await write(step % size)
      await sleep(5_000)
      for (let step = 0; step < 6; step++) expect(await write(step % 2)).toBe(true)
      await hive.mend(2)
      await settled()

      await hive.kill(1)
      for (let step = 0; step < 6; step++) await write(0)
      await hive.revive(1)
      await until('the killed one answers', () => api(1, 'cluster'), 60_000, 500)
      await settled()
      expect(await write(1)).toBe(true)

      const acknowledged = steps.flatMap((isAcknowledged, step) => (isAcknowledged ? [step] : []))
      expect(acknowledged.length).toBeGreaterThan(22)
      for (let node = 0; node < size; node++) {
        /** Steps that a series lacks. */
        const missing = async () => {
          const { result } = await api(node, `query?query=${encodeURIComponent('m[1h]')}`)
          expect(result.length).toBe(series)
          return result.flatMap(({ metric, values }) => {
            const there = new Set(values.map(([, value]) => Number(value)))
            return acknowledged.filter((step) => !there.has(step)).map((step) => `${metric.n}: ${step}`)
          })
        }
        // what a node kept for the others is on its way for a moment
        await until('all is there', async () => (await missing()).length === 0, 30_000, 500).catch(() => {})
        expect(await missing(), `node ${node}; acknowledged: ${acknowledged.join()}`).toEqual([])
      }
    }, 600_000)
  },
)

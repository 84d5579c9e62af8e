// `tsdb export` at the edges of its two-hour windows. test/peers/tsdb-export.test.ts has a real Prometheus.
import { expect, it, onTestFinished } from 'vitest'
import { toolPorts } from '../../../../src/cli/tool/tool-io.ts'
import { exportForPrometheus } from '../../../../src/cli/tool/tsdb/export.ts'
import { blockNames } from '../../../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../../../src/storage/tsdb/block/meta.ts'
import { openPromhive } from '../../../support/host/monitored-machine.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

it('writes each sample once, into a block that ends just after its last sample', async () => {
  const { disk } = toolPorts
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const edgeMs = Date.UTC(2025, 0, 1, 2)
  const store = await openPromhive(`${path}/from`)
  for (const offsetMs of [-2, -1, 0, 1]) await store.append(edgeMs + offsetMs)
  await store.close()

  await exportForPrometheus(`${path}/from`, `${path}/to`, { print() {}, printError() {} })

  const metas = blockNames(disk, `${path}/to`).map((ulid) => readMeta(disk, `${path}/to/${ulid}`))
  expect(metas.sort((a, b) => a.minTime - b.minTime)).toMatchObject([
    { minTime: edgeMs - 2, maxTime: edgeMs, stats: { numSamples: 2 } },
    { minTime: edgeMs, maxTime: edgeMs + 2, stats: { numSamples: 2 } },
  ])
})

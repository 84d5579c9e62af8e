// The life of a bucket in a real S3 service with versioning, with each right taken away in turn.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { hour } from '../support/buckets/history.ts'
import { administer, configWithRights, minioMissing, startMinio } from '../support/buckets/minio.ts'
import { backfill, nodeOf, oldMs, waitMs } from '../support/buckets/processes.ts'
import { variants } from '../support/long-tests.ts'
import { until } from '../support/processes.ts'
import { program } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const rights = ['ListBucket', 'GetObject', 'PutObject', 'DeleteObject']
/**
 * By missing right: the metrics that the server reaches, and whether a server with an empty disk then gets its samples.
 */
const outcomes = {
  DeleteObject: [['uploads_total 4', 'compactions_total 1', 'task_failing{task="cleanup"} 1', 'bucket_up 1'], true],
  nothing: [['uploads_total 4', 'removals_total{reason="marked"} 2', 'task_failing{task="cleanup"} 0'], true],
  PutObject: [
    ['task_failing{task="upload"} 1', 'task_failing{task="claim"} 1', 'uploads_total 0', 'bucket_up 1'],
    false,
  ],
  GetObject: [['task_failing{task="upload"} 1', 'bucket_up 0'], false],
}

describe.skipIf(minioMissing)('minio', { timeout: 400_000 }, () => {
  let minio
  beforeAll(async () => {
    minio = await startMinio()
    await administer(
      minio,
      'PUT',
      '/blocks?versioning=',
      '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
    )
  })
  afterAll(() => minio?.close())

  async function nodeWithout(right) {
    const config = await configWithRights(
      minio,
      rights.filter((one) => one !== right),
    )
    return nodeOf(program, [
      `--objstore.config=${JSON.stringify({ type: 'S3', prefix: right, config })}`,
      '--delete-delay=0s',
    ])
  }

  it('without ListBucket, the first start fails', async () => {
    await expect((await nodeWithout('ListBucket')).start()).rejects.toThrow('the credentials are refused')
  })

  it.each(variants(Object.keys(outcomes)))('without %s', async (right) => {
    const [expected, isUploaded] = outcomes[right]
    const node = await nodeWithout(right)
    backfill(node)
    // The first two are in one range of eight hours, and are merged
    const firstMs = (Math.floor(oldMs / (8 * hour)) - 2) * 8 * hour
    for (const minTime of [firstMs, firstMs + 6 * hour, firstMs + 8 * hour])
      writeBlock(nodeDisk(), node.home.dataDirectory, [{ labels: { __name__: 'older' }, samples: [[minTime, 1]] }], {
        minTime,
        maxTime: minTime + 2 * hour,
      })
    await node.start()
    expect(await node.write(Date.now())).toBe(true)
    const metrics = async () => (await fetch(`${node.server.url}/metrics`)).text()
    for (const line of expected)
      await until(line, async () => (await metrics()).includes(`promhive_history_${line}`), waitMs)
    expect(await node.ids()).toBe('abcdef')
    if (!isUploaded) return
    await node.delete('a')
    await node.server.stop()
    const next = await nodeWithout(right)
    await next.start()
    expect([await next.ids(), (await next.server.query('older', firstMs)).length]).toEqual(['bcdef', 1])
  })
})

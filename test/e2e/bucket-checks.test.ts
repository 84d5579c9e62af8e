// A real server replaces a block with a changed byte in a real S3 service.
import { spawnSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { uploadOf } from '../../src/storage/bucket/clients/bucket.ts'
import { objstoreConfigOf, openBucket } from '../../src/storage/bucket/clients/open.ts'
import { bucketPorts } from '../../src/cli/tool/tool-io.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { hour } from '../support/buckets/history.ts'
import { minioMissing, startMinio } from '../support/buckets/minio.ts'
import { until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

function run(...args: string[]) {
  const { status, stdout, stderr } = spawnSync(node, [program, ...args], { encoding: 'utf8' })
  return `${status} ${stdout}${stderr}`.trim()
}

it.skipIf(minioMissing)(
  '`cluster verify` finds a changed byte, and the block is replaced',
  { timeout: 180_000 },
  async () => {
    const minio = await startMinio()
    const home = new ServerHome({ config: 'global: { external_labels: { cluster: eu } }' })
    const { endpoint, key, secret } = minio
    const config = `{ type: S3, config: { bucket: blocks, endpoint: '${endpoint}', access_key: ${key}, secret_key: ${secret}, insecure: true } }`
    const bucket = openBucket(objstoreConfigOf(config, 'test'), bucketPorts())
    onTestFinished(async () => {
      await bucket.close()
      await minio.close()
      home.remove()
    })
    const flag = `--objstore.config=${config}`
    const tool = (...args: string[]) => run('tool', 'bucket', ...args, flag)
    const minTime = (Math.floor(Date.now() / (2 * hour)) - 5) * 2 * hour
    nodeDisk().makeDirectory(home.dataDirectory)
    writeBlock(nodeDisk(), home.dataDirectory, [{ labels: { __name__: 'old' }, samples: [[minTime, 1]] }], {
      minTime,
      maxTime: minTime + 2 * hour,
    })
    expect(tool('upload', home.dataDirectory, '--label=cluster=eu', '--label=cluster=us')).toContain(
      'cluster has another value already',
    )
    expect(tool('upload', home.dataDirectory, '--label=cluster=eu', '--dry-run')).toContain(
      '0 1 of 1 blocks would be uploaded',
    )
    expect(tool('ls')).toBe('0')
    tool('upload', home.dataDirectory, '--label=cluster=eu')
    const ulid = tool('ls').slice(2)
    expect(tool('mark', `--id=${ulid}`, '--marker=deletion-mark.json', '--details=why', '--dry-run')).toContain(
      'would be written',
    )

    const server = await home.start(flag, '--web.enable-admin-api')
    onTestFinished(async () => void (await server.stop()))
    const metrics = async () => (await fetch(`${server.url}/metrics`)).text()
    const verify = () => run('cluster', 'verify', `--url=${server.url}`)
    await until('the comparison', async () => (await metrics()).includes('promhive_history_uploads_waiting 0'), 60_000)
    expect(verify()).toBe('0 this node: intact')
    const chunks = await bucket.get(`${ulid}/chunks/000001`)
    await bucket.put(`${ulid}/chunks/000001`, uploadOf(chunks.with(14, chunks[14] ^ 1)))
    expect(verify()).toContain(`1 this node: block ${ulid} in the bucket is damaged`)
    await until(
      'the replacement',
      async () => (await metrics()).includes('promhive_history_removals_total{reason="replaced"} 1'),
      90_000,
    )
    expect(verify()).toBe('0 this node: intact')
    expect(tool('verify', '--chunks')).toBe('0 1 blocks are good')
    expect(tool('cleanup', '--delete-delay=0s')).toContain(`${ulid}: marked for deletion, removed`)
  },
)

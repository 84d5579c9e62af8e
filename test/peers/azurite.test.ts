// Buckets on Microsoft's own emulator.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeHttp } from '../../src/core/ports/node/http/http.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { bucketConformance } from '../conformance/bucket.ts'
import { azuriteAccount, azuriteMissing, startAzurite } from '../support/buckets/azurite.ts'
import { azureYaml, bucketOf, testPorts } from '../support/buckets/objstore.ts'

describe.skipIf(azuriteMissing !== '')(`azurite${azuriteMissing === '' ? '' : ` (${azuriteMissing})`}`, () => {
  let azurite: Awaited<ReturnType<typeof startAzurite>>
  let buckets = 0
  beforeAll(async () => void (azurite = await startAzurite()))
  afterAll(() => azurite?.close())

  const open = (more = ', container: blocks') => {
    const ports = testPorts(nodeClock(), simulatedDisk(seededRng(1)), nodeHttp({ environment: {}, userAgent: 'test' }))
    return bucketOf(azureYaml(`http://${azurite.endpoint}/${azuriteAccount}`, `of/test/${buckets++}`, more), ports)
  }
  bucketConformance('azurite', async () => open())

  it('creates a container only where it may', async () => {
    const bucket = open(', container: other, storage_create_container: false')
    await expect(bucket.get('x')).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
      message: expect.stringContaining('ContainerNotFound'),
    })
    await bucket.close()
  })
})

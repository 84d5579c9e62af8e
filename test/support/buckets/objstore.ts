// Buckets for tests: in S3's protocol on a simulated network, or on a real server that the test has started.
import type { BucketPorts } from '../../../src/storage/bucket/clients/requests.ts'
import type { Bucket } from '../../../src/storage/bucket/clients/bucket.ts'
import { nodeClouds } from '../../../src/core/ports/node/clouds/clouds.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import type { Disk } from '../../../src/core/ports/disk.ts'
import type { Http } from '../../../src/core/ports/http.ts'
import { nodeKeys } from '../../../src/core/ports/node/keys.ts'
import { objstoreConfigOf, openBucket } from '../../../src/storage/bucket/clients/open.ts'
import { azuriteAccount, azuriteKey } from './azurite.ts'

export const s3Yaml = (endpoint: string, key = 'key', secret = 'secret', prefix = ''): string =>
  `type: S3\nprefix: '${prefix}'\nconfig: { bucket: blocks, endpoint: '${endpoint}', insecure: true, access_key: ${key}, secret_key: ${secret}, part_size: 5242880 }\n`

export function testPorts(clock: Clock, disk: Disk, http: Http): BucketPorts {
  return { clock, disk, http, keys: nodeKeys(), clouds: nodeClouds(), environment: {}, userAgent: 'test' }
}

export function bucketOf(yaml: string, ports: BucketPorts): Bucket {
  return openBucket(objstoreConfigOf(yaml, 'bucket.yml'), ports)
}

/**
 * With the account that Microsoft's emulator has.
 * @param service URL without a slash at its end.
 * @param more settings, the first with a comma before it.
 */
export function azureYaml(service: string, prefix = '', more = ', container: blocks', key = azuriteKey): string {
  const connection = `AccountName=${azuriteAccount};AccountKey=${key};BlobEndpoint=${service}`
  return `type: AZURE\nprefix: '${prefix}'\nconfig: { storage_connection_string: '${connection}'${more} }\n`
}

// What the tools in this folder work on. They run without a server, and return what they have done as data.
import type { Catalog } from '../catalog.ts'
import type { Bucket } from '../clients/bucket.ts'
import type { BucketPorts } from '../clients/requests.ts'

/**
 * `catalog` lists the bucket's blocks and records as of the opening. `temporary` is a directory that a tool may create,
 * and must remove.
 */
export type OpenedBucket = Readonly<{
  bucket: Bucket
  catalog: Catalog
  ports: BucketPorts & Readonly<{ temporary: string }>
}>

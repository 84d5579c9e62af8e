// Parses the configuration of a bucket, which has Thanos' format, and creates the client for its kind of storage.
import { PromhiveError } from '../../../core/base/errors.ts'
import { parseObjstoreConfig, type ObjstoreConfig } from '../../../config/objstore/config.ts'
import { printProblem } from '../../../core/schema/problem.ts'
import { AzureBucket } from './azure.ts'
import type { Bucket } from './bucket.ts'
import { DirectoryBucket } from './directory.ts'
import type { BucketPorts } from './requests.ts'
import { gcsBucket } from './gcs.ts'
import { OciBucket } from './oci.ts'
import { s3Bucket } from './s3.ts'
import { SwiftBucket } from './swift.ts'

/** @throws PromhiveError CONFIG_INVALID with all problems and their positions. */
export function objstoreConfigOf(source: string, path: string, logger?: BucketPorts['logger']): ObjstoreConfig {
  const { config, problems, warnings } = parseObjstoreConfig(source, path)
  if (config === null)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use the bucket of ${path}:\n${problems.map(printProblem).join('\n')}`,
    )
  for (const warning of warnings) logger?.warn({}, warning)
  for (const problem of problems)
    logger?.warn({ problem: printProblem(problem) }, 'an unknown setting of the bucket is ignored, as in Thanos')
  return config
}

export function openBucket(config: ObjstoreConfig, ports: BucketPorts): Bucket {
  switch (config.kind) {
    case 'S3':
      return s3Bucket(config, ports)
    case 'GCS':
      return gcsBucket(config, ports)
    case 'AZURE':
      return new AzureBucket(config, ports)
    case 'SWIFT':
      return new SwiftBucket(config, ports)
    case 'OCI':
      return new OciBucket(config, ports)
    case 'FILESYSTEM':
      return new DirectoryBucket(ports.disk, config.directory, config.prefix)
  }
}

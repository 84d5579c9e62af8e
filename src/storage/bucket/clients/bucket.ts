// The interface to object storage. Adapters: directory.ts (FILESYSTEM), s3.ts (S3 and other services with its
// protocol), gcs.ts, azure.ts.
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'

/** `modifiedMs`: when the object was written, by the bucket's clock; NaN or missing if the bucket does not say. */
export type BucketObject = Readonly<{ key: string; sizeBytes: number; modifiedMs?: number }>
export type ByteRange = Readonly<{ offset: number; length: number }>

/** Content of an upload. Any part can be read again when a request is repeated. */
export type UploadSource = Readonly<{
  sizeBytes: number
  read: (offset: number, length: number) => Uint8Array
  /** The headers with which browsers get the object. They apply only to one that is small enough for one request. */
  served?: Readonly<{ contentType: string; cacheControl: string }>
}>

/** @param cacheHeader the header in which the service takes an object's Cache-Control. */
export function servedHeaders({ served }: UploadSource, cacheHeader = 'cache-control'): Record<string, string> {
  return served === undefined ? {} : { 'content-type': served.contentType, [cacheHeader]: served.cacheControl }
}

/**
 * Objects by key; a key is a path without a leading slash.
 * Readers see only whole objects: one that is half uploaded does not exist for them.
 * Throws PromhiveError with a message that names bucket and key: NOT_FOUND (no such object), STORAGE_FULL (no room
 * left), CONFIG_INVALID (the credentials, or no such bucket), UNAVAILABLE (no answer, or none in time), STORAGE_CORRUPT
 * (this object cannot be read). test/conformance/bucket.ts is the contract.
 */
export interface Bucket {
  /** For messages: `s3://name/prefix` or a directory. */
  readonly name: string
  /** The name with the service's endpoint, if other services may have a bucket of that name. Default: the name. */
  readonly address?: string
  /**
   * All objects whose keys begin with `prefix`, in byte order of the keys, page by page. Throws rather than ending
   * early.
   */
  list(prefix: string, signal?: Cancellation): AsyncIterable<readonly BucketObject[]>
  /** The whole object, or a part of it, which must lie within it. */
  get(key: string, range?: ByteRange, signal?: Cancellation): Promise<Uint8Array>
  /** Creates or replaces an object. */
  put(key: string, source: UploadSource, signal?: Cancellation): Promise<void>
  /** Does nothing where there is no such object. */
  remove(key: string): Promise<void>
  close(): Promise<void>
}

/** Whether a request has failed because of the configuration or a missing right, and not because of an outage. */
export function isRefusal(thrown: unknown): boolean {
  return thrown instanceof PromhiveError && thrown.code === 'CONFIG_INVALID'
}

/** Bytes in memory as something to upload. */
export function uploadOf(bytes: Uint8Array): UploadSource {
  return { sizeBytes: bytes.length, read: (offset, length) => bytes.subarray(offset, offset + length) }
}

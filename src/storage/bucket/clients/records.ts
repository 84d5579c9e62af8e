// Promhive's own small objects in a bucket, such as deletions of series and claims on external labels. Each is a line
// of JSON.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { Shape } from '../../../core/base/shape.ts'
import { uploadOf, type Bucket } from './bucket.ts'

export function putRecord(bucket: Bucket, key: string, record: object): Promise<void> {
  return bucket.put(key, uploadOf(utf8Bytes(JSON.stringify(record) + '\n')))
}

/** The decoder throws a PromhiveError STORAGE_CORRUPT that names the file. */
export function recordDecoder<T>(shape: Shape<T>): (bytes: Uint8Array, path: string) => T {
  return (bytes, path) => {
    try {
      return shape(JSON.parse(utf8Text(bytes)), '')
    } catch (thrown) {
      throw new PromhiveError('STORAGE_CORRUPT', `${path} is damaged: ${messageOf(thrown)}`, { path }, thrown)
    }
  }
}

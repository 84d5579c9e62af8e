// A bucket in Google Cloud Storage. Its XML API has the protocol of S3 with Google's tokens.
// Source: cloud.google.com/storage/docs/xml-api/reference-methods.
import { crc32c } from '../../../core/base/crc32c.ts'
import type { GcsOptions } from '../../../config/objstore/clouds.ts'
import { googleLogin } from '../../../core/cloud/google.ts'
import { cloudHttpClientOptions } from '../../../core/model/http-options.ts'
import { BucketClient } from './client.ts'
import { loginApi, type BucketPorts } from './requests.ts'
import { S3Bucket, type S3Dialect } from './s3.ts'

const host = 'storage.googleapis.com'
const scope = 'https://www.googleapis.com/auth/devstorage.read_write'

/** Throws CONFIG_INVALID for credentials of a kind that is not supported. */
export function gcsBucket(options: GcsOptions & Readonly<{ prefix: string }>, ports: BucketPorts): S3Bucket {
  const { bucket, serviceAccount, timeoutMs, partBytes } = options
  const http = { ...cloudHttpClientOptions, ...options.http }
  const authorize = googleLogin(ports, scope, { text: serviceAccount.reveal() })
  const logins = loginApi(ports, http)
  const client = new BucketClient({ ...options, http }, ports)
  const dialect: S3Dialect = {
    name: `gs://${bucket}`,
    host,
    url: () => `https://${host}/${bucket}/`,
    client,
    timeoutMs,
    partBytes,
    putHeaders: {},
    contentHeaders: {},
    listsByMarker: false,
    checksumHeaders: (body: Uint8Array) => ({ 'x-goog-hash': `crc32c=${crc32cText(body)}` }),
    async send(request) {
      const headers = { 'user-agent': ports.userAgent, ...request.headers, ...(await authorize(logins)) }
      return client.request({ ...request, headers })
    },
    // No error response has a cause that this client could remove
    recover: () => false,
  }
  return new S3Bucket(dialect, options.prefix)
}

/** The checksum as Google expects it: big-endian, in Base64. */
export function crc32cText(body: Uint8Array): string {
  const bytes = new Uint8Array(4)
  new DataView(bytes.buffer).setUint32(0, crc32c(body))
  return Buffer.from(bytes).toString('base64')
}

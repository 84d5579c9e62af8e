// Google Cloud Storage on the simulated network: its XML API is S3's, with tokens, and with checksums under a name of
// its own.
import { crc32c } from '../../../src/core/base/crc32c.ts'
import type { HostHandler } from '../../../src/core/ports/simulated/http.ts'
import { s3Host } from './s3-host.ts'

/** @param token that requests must have. */
export function gcsHost(bucket: string, token: string): HostHandler {
  const inner = s3Host(bucket).handler
  const refuse = (status: number, code: string) => ({
    status,
    body: new TextEncoder().encode(
      `<?xml version='1.0' encoding='UTF-8'?><Error><Code>${code}</Code><Message>no</Message></Error>`,
    ),
  })
  return (request) => {
    const { method, headers, body = new Uint8Array(0) } = request
    if (headers['authorization'] !== `Bearer ${token}`) return refuse(401, 'AuthenticationRequired')
    if (Object.keys(headers).some((name) => name.startsWith('x-amz-'))) return refuse(400, 'InvalidArgument')
    const sum = Buffer.alloc(4)
    sum.writeUInt32BE(crc32c(body))
    if (method === 'PUT' && headers['x-goog-hash'] !== `crc32c=${sum.toString('base64')}`)
      return refuse(400, 'BadDigest')
    if (new TextDecoder().decode(body.subarray(0, 10_000)).includes('<ChecksumCRC32C>'))
      return refuse(400, 'MalformedCompleteMultipartUploadRequest')
    return inner({ ...request, headers: { ...headers, authorization: 'Credential=key/' } })
  }
}

// Signs requests to AWS with version 4 of its signatures. Source: docs.aws.amazon.com "Create a signed AWS API
// request".
import { hexOf, hmacSha256, sha256 } from '../digests.ts'

/** `sessionToken` is '' unless the credentials are temporary. */
export type AwsCredentials = Readonly<{ accessKey: string; secretKey: string; sessionToken: string }>
export type AwsRequest = Readonly<{
  method: string
  url: string
  headers: Readonly<Record<string, string>>
  body: string | Uint8Array
}>

const escaped = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)

/** Replaces the hash of a body that is not signed. Only S3 accepts this. */
export const unsignedPayload = 'UNSIGNED-PAYLOAD'

/**
 * Returns the headers of the request together with those of the signature. For S3, they must include
 * `X-Amz-Content-Sha256`: the hash of the body, or `unsignedPayload`.
 */
export function signRequest(
  request: AwsRequest,
  scope: Readonly<{ region: string; service: string }>,
  credentials: AwsCredentials,
  nowMs: number,
): Record<string, string> {
  const url = new URL(request.url)
  // For example `20260102T030405Z`
  const time = `${new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')}`
  const date = time.slice(0, 8)
  const headers: Record<string, string> = {
    ...request.headers,
    'X-Amz-Date': time,
    ...(credentials.sessionToken !== '' && { 'X-Amz-Security-Token': credentials.sessionToken }),
  }
  const signed = Object.entries({ ...headers, host: url.host })
    .map(([name, value]) => [name.toLowerCase(), value.trim().replace(/ +/g, ' ')] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  const names = signed.map(([name]) => name).join(';')
  // Sorted before names and values are joined, so that `Id.1` precedes `Id.10`
  const query = Array.from(url.searchParams, ([name, value]) => ({ name: escaped(name), value: escaped(value) }))
    .sort((a, b) => ((a.name === b.name ? a.value < b.value : a.name < b.name) ? -1 : 1))
    .map(({ name, value }) => `${name}=${value}`)
  // The path is already escaped in the URL. S3 signs it escaped once, and all other services sign it escaped twice
  const inPath = scope.service === 's3' ? (part: string): string => escaped(decodeURIComponent(part)) : escaped
  const canonical = [
    request.method,
    url.pathname.split('/').map(inPath).join('/'),
    query.join('&'),
    ...signed.map(([name, value]) => `${name}:${value}`),
    '',
    names,
    request.headers['X-Amz-Content-Sha256'] ?? hexOf(sha256(request.body)),
  ].join('\n')
  const place = `${date}/${scope.region}/${scope.service}/aws4_request`
  const toSign = ['AWS4-HMAC-SHA256', time, place, hexOf(sha256(canonical))].join('\n')
  let key = hmacSha256(`AWS4${credentials.secretKey}`, date)
  for (const part of [scope.region, scope.service, 'aws4_request']) key = hmacSha256(key, part)
  const signature = hexOf(hmacSha256(key, toSign))
  return {
    ...headers,
    Authorization: `AWS4-HMAC-SHA256 Credential=${credentials.accessKey}/${place}, SignedHeaders=${names}, Signature=${signature}`,
  }
}

// Signs requests to AWS with version 4 of its signatures. Source: docs.aws.amazon.com "Create a signed AWS API
// request".
import { hmacSha256, sha256Hex } from '../digests.ts'

/** `sessionToken` is '' unless the credentials are temporary. */
export type AwsCredentials = Readonly<{ accessKey: string; secretKey: string; sessionToken: string }>
export type AwsRequest = Readonly<{
  method: string
  url: string
  headers: Readonly<Record<string, string>>
  body: string | Uint8Array
}>

/** AWS also requires the escapes of five characters that `encodeURIComponent` leaves alone. */
const uriEncode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)

function sortedQuery(url: URL): string {
  const parameters = Array.from(url.searchParams, ([name, value]) => ({
    name: uriEncode(name),
    value: uriEncode(value),
  }))
  // Sorted before names and values are joined, so that `Id.1` precedes `Id.10`
  parameters.sort((a, b) => {
    const comesFirst = a.name === b.name ? a.value < b.value : a.name < b.name
    return comesFirst ? -1 : 1
  })
  return parameters.map(({ name, value }) => `${name}=${value}`).join('&')
}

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
  const time = new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')
  const date = time.slice(0, 'YYYYMMDD'.length)
  const headers: Record<string, string> = {
    ...request.headers,
    'X-Amz-Date': time,
    ...(credentials.sessionToken !== '' && { 'X-Amz-Security-Token': credentials.sessionToken }),
  }

  const signedHeaders = Object.entries({ ...headers, host: url.host })
    .map(([name, value]) => [name.toLowerCase(), value.trim().replace(/ +/g, ' ')] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  const signedNames = signedHeaders.map(([name]) => name).join(';')
  const query = sortedQuery(url)
  // The path is already escaped in the URL. S3 signs it escaped once, and all other services sign it escaped twice
  const encodeSegment =
    scope.service === 's3' ? (part: string): string => uriEncode(decodeURIComponent(part)) : uriEncode
  const canonicalRequest = [
    request.method,
    url.pathname.split('/').map(encodeSegment).join('/'),
    query,
    ...signedHeaders.map(([name, value]) => `${name}:${value}`),
    '', // An empty line ends the headers
    signedNames,
    request.headers['X-Amz-Content-Sha256'] ?? sha256Hex(request.body),
  ].join('\n')

  const credentialScope = `${date}/${scope.region}/${scope.service}/aws4_request`
  const stringToSign = ['AWS4-HMAC-SHA256', time, credentialScope, sha256Hex(canonicalRequest)].join('\n')
  let signingKey = hmacSha256(`AWS4${credentials.secretKey}`, date)
  for (const part of [scope.region, scope.service, 'aws4_request']) signingKey = hmacSha256(signingKey, part)
  const signature = hmacSha256(signingKey, stringToSign).toHex()
  const credential = `${credentials.accessKey}/${credentialScope}`
  return {
    ...headers,
    Authorization: `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${signedNames}, Signature=${signature}`,
  }
}

// Signs requests with the key of an Azure storage account. Source: learn.microsoft.com "Authorize with Shared Key".
import { hmacSha256 } from '../../../core/base/digests.ts'

export type AzureRequest = Readonly<{
  method: string
  url: string
  /** Names in lower case. Must include `x-ms-date`. */
  headers: Readonly<Record<string, string>>
  bodyBytes: number
}>

/** The value of the Authorization header. @param key in Base64, as shown by Azure. */
export function azureSignature(
  { method, url, headers, bodyBytes }: AzureRequest,
  account: string,
  key: string,
): string {
  const { pathname, searchParams } = new URL(url)
  const microsoftHeaders = Object.entries(headers)
    .filter(([name]) => name.startsWith('x-ms-'))
    .sort(([a], [b]) => (a < b ? -1 : 1))
  const query = Array.from(searchParams, ([name, value]) => `${name.toLowerCase()}:${value}`).sort()
  const header = (name: string): string => headers[name] ?? ''
  const stringToSign = [
    method,
    header('content-encoding'),
    header('content-language'),
    bodyBytes === 0 ? '' : String(bodyBytes),
    header('content-md5'),
    header('content-type'),
    '', // Date, which x-ms-date replaces
    header('if-modified-since'),
    header('if-match'),
    header('if-none-match'),
    header('if-unmodified-since'),
    header('range'),
    ...microsoftHeaders.map(([name, value]) => `${name}:${value.trim()}`),
    `/${account}${pathname}`,
    ...query,
  ].join('\n')
  return `SharedKey ${account}:${Buffer.from(hmacSha256(Buffer.from(key, 'base64'), stringToSign)).toString('base64')}`
}

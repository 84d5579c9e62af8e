// The secrets of a page's check: the query of its URL, its login or headers, and its proxy. Every viewer sees the
// address and the labels of a target, so these are in a file of their own, which a label names:
//
//   targets/checks/shop-3fa9c1.yml      - targets: ["https://shop.example.org/health?hidden-5d41402a"]
//                                         labels: { …, __promhive_check_secret_file__: shop-3fa9c1.secret }
//   targets/checks/shop-3fa9c1.secret   { "url": "https://shop.example.org/health?token=…", "headers": { … } }
import { messageOf } from '../../core/base/errors.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { fail, object, text, withDefault, type Shape } from '../../core/base/shape.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { withoutQuery } from '../../core/model/net/url.ts'
import type { HttpCheck } from './definition.ts'

export type CheckSecrets = Readonly<{
  /** What is requested in place of the check's address. */
  url: string
  /** If there are any, the credentials and headers of the job are not sent. */
  headers: Readonly<Record<string, string>>
  /** Replaces the proxy of the job. It may have a password. */
  proxyUrl?: string
}>

/** Reads a file in the folder of added checks. */
export type ReadSecretFile = (name: string) => Uint8Array

export const printSecrets = ({ url, headers, proxyUrl }: CheckSecrets): string =>
  `${JSON.stringify({ url, headers, proxyUrl }, null, 2)}\n`

/** No problem quotes the file. */
export function readSecrets({ address, secretFile }: HttpCheck, read: ReadSecretFile): Result<CheckSecrets> {
  if (secretFile === '') return success({ url: address, headers: {} })

  let secrets: CheckSecrets
  try {
    const { proxyUrl, ...others } = secretsShape(JSON.parse(decodeText(read(secretFile))), '')
    secrets = { ...others, ...(proxyUrl !== '' && { proxyUrl }) }
  } catch (thrown) {
    return failure(`cannot read ${secretFile}: ${thrown instanceof SyntaxError ? 'it is not JSON' : messageOf(thrown)}`)
  }

  // Somebody may have edited the address, or copied the labels to another target
  if (withoutQuery(secrets.url) !== withoutQuery(address)) return failure(`${secretFile} is for another address`)
  return success(secrets)
}

/** The characters of RFC 9110, section 5. */
export const isHeader = (name: string, value: string): boolean =>
  /^[\w!#$%&'*+.^`|~-]+$/.test(name) && !/[^\t\P{Cc}]/u.test(value)

const headerMap: Shape<Record<string, string>> = (value, path) => {
  const isMap = typeof value === 'object' && value !== null
  const isValid = isMap && Object.entries(value).every(([name, one]) => typeof one === 'string' && isHeader(name, one))
  return isValid ? (value as Record<string, string>) : fail(path, 'not a map of headers')
}

const secretsShape = object({ url: text, headers: headerMap, proxyUrl: withDefault(text, '') })

/**
 * Removes what an error quotes, except for the origin of the failed request. A site can repeat a secret in any
 * encoding, in the target of a redirect or in an invalid response.
 */
export function withoutQuotations(error: string): string {
  const [request = '', url = ''] = /^Get "([^"]*)": /.exec(error) ?? []
  const reason = error.slice(request.length).replace(/".*/s, '"…"')
  return request === '' ? reason : `Get "${URL.parse(url)?.origin ?? ''}/…": ${reason}`
}

// Checks what users enter for the status page. Each function returns the value to store, or throws BAD_REQUEST.
import { statusPageLimits } from '../../../protocols/http/availability/status-page.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import { parseAddress, printAddress } from '../../core/model/net/address.ts'

export const refusal = (message: string): PromhiveError => new PromhiveError('BAD_REQUEST', message)

/** Control characters other than the line feed, the byte-order mark, and what XML cannot hold. */
const unprintable = /[^\P{Cc}\n]|[\ufeff\ufffe\uffff]/gu

/** Text that every format can hold. */
export function printable(text: string): string {
  return text.toWellFormed().replace(/\r\n?/g, '\n').replaceAll('\t', ' ').replace(unprintable, '').trim()
}

/** @param what such as `the title`. */
function bounded(text: string, what: string, lengthMax: number): string {
  if (!/[^\s\p{Cf}]/u.test(text)) throw refusal(`cannot use ${what}: it is empty`)
  if (text.length > lengthMax)
    throw refusal(`cannot use ${what}: it has ${text.length} characters, and the limit is ${lengthMax}`)
  return text
}

export function readName(given: string, what: string): string {
  return bounded(printable(given).replace(/\s+/g, ' '), what, statusPageLimits.nameLengthMax)
}

export function readNoteText(given: string): string {
  return bounded(printable(given), 'the note', statusPageLimits.noteLengthMax)
}

export function readLink(given: string): string {
  if (given.trim() === '') return ''
  const url = URL.parse(bounded(given.trim(), 'the link', statusPageLimits.linkLengthMax))
  if (url === null || !/^https?:$/.test(url.protocol))
    throw refusal('cannot use the link: give a URL that begins with https:// or http://')
  if (url.username !== '' || url.password !== '')
    throw refusal('cannot use the link: the page would show its user and password')
  return url.href
}

/** How files of each type begin, as Latin-1. */
const imageSignatures: Readonly<Record<string, RegExp>> = {
  'image/png': /^\x89PNG\r\n/,
  'image/jpeg': /^\xff\xd8\xff/,
  'image/webp': /^RIFF.{4}WEBP/s,
  'image/svg+xml': /^(\xef\xbb\xbf)?\s*<(?=.*www\.w3\.org\/2000\/svg)(svg|\?xml|!--|!DOCTYPE svg)/s,
}

/** Returns a data URL. As the source of an image, even an SVG can run no script and load nothing. */
export function readLogo(base64: string): string {
  if (base64 === '') return ''
  const bytes = Buffer.from(base64, 'base64')
  if (bytes.length > statusPageLimits.logoBytesMax)
    throw refusal(`cannot use the logo: it is larger than ${statusPageLimits.logoBytesMax >> 10} KiB`)

  const content = bytes.toString('latin1')
  const [type] = Object.entries(imageSignatures).find(([, signature]) => signature.test(content)) ?? []
  if (type === undefined) throw refusal('cannot use the logo: it is not a PNG, JPEG, WebP or SVG image')
  return `data:${type};base64,${bytes.toString('base64')}`
}

export function readListenAddress(given: string): string {
  const text = bounded(given.trim(), 'the listen address', statusPageLimits.linkLengthMax)
  const address = parseAddress(/^\d+$/.test(text) ? `:${text}` : text)
  if (address === null || address.port === 0 || !/^[\w.:%-]*$/.test(address.host) || text.includes('/'))
    throw refusal(`cannot listen on ${quote(text)}: give a port such as :8080, or an address such as 127.0.0.1:8080`)
  return printAddress(address)
}

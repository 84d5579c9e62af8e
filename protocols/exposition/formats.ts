// The exposition format of a body, and the Accept header with which a target is asked for formats.
// Source: prometheus scrape acceptHeader, model/textparse extractMediaType, config ScrapeProtocolsHeaders.
import { PromhiveError } from '../../src/core/base/errors.ts'

export type ExpositionFormat = 'text' | 'openmetrics' | 'openmetrics2' | 'protobuf'

/** Media types by scrape protocol. */
const protocolHeaders = {
  PrometheusProto: 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited',
  'PrometheusText0.0.4': 'text/plain;version=0.0.4',
  'PrometheusText1.0.0': 'text/plain;version=1.0.0',
  'OpenMetricsText0.0.1': 'application/openmetrics-text;version=0.0.1',
  'OpenMetricsText1.0.0': 'application/openmetrics-text;version=1.0.0',
  'OpenMetricsText2.0.0-rc': 'application/openmetrics-text;version=2.0.0-rc',
  'OpenMetricsText2.0.0': 'application/openmetrics-text;version=2.0.0',
} as const
export type ProtocolName = keyof typeof protocolHeaders

const formats: Readonly<Record<string, ExpositionFormat>> = {
  'text/plain': 'text',
  'application/openmetrics-text': 'openmetrics',
  'application/vnd.google.protobuf': 'protobuf',
}

/** Appends `scheme` to protocols that support escaping. The last entry accepts any format. */
export function acceptHeader(protocols: readonly ProtocolName[], scheme: string): string {
  // Starting at 7 gives the same weights as Prometheus 3.16, which has six protocols
  let weight = Math.max(7, protocols.length + 1)
  const parts: string[] = []
  for (const protocol of protocols) {
    const escaping = /Text[12]\.0\.0/.test(protocol) ? `;escaping=${scheme}` : ''
    parts.push(`${protocolHeaders[protocol]}${escaping};q=0.${weight}`)
    weight--
  }
  parts.push(`*/*;q=0.${weight}`)
  return parts.join(',')
}

/**
 * The format that the Content-Type gives. Throws PromhiveError SCRAPE if the header is missing,
 * invalid or unknown and there is no fallback.
 * @param contentType '' if the header is missing.
 * @param fallback the protocol to assume in these cases; '' for none.
 * @param hasOpenMetrics2 whether --enable-feature=openmetrics2 is set.
 */
export function formatOf(
  contentType: string,
  fallback: ProtocolName | '',
  { hasOpenMetrics2 = false } = {},
): ExpositionFormat {
  const instead = fallback === '' ? null : formats[protocolHeaders[fallback].split(';')[0]!]!
  if (contentType === '') {
    if (instead !== null) return instead
    throw new PromhiveError(
      'SCRAPE',
      'non-compliant scrape target sending blank Content-Type and no fallback_scrape_protocol specified for target',
    )
  }
  const mediaType = mediaTypeOf(contentType)
  if (mediaType === null) {
    if (instead !== null) return instead
    throw new PromhiveError(
      'SCRAPE',
      `cannot parse Content-Type ${JSON.stringify(contentType)} and no fallback_scrape_protocol for target`,
    )
  }
  const isOpenMetrics2 =
    mediaType === 'application/openmetrics-text' && /;\s*version\s*=\s*"?2\.0\.0(?:-rc)?"?\s*(?:;|$)/i.test(contentType)
  if (isOpenMetrics2 && hasOpenMetrics2) return 'openmetrics2'
  if (isOpenMetrics2 && instead === null) {
    throw new PromhiveError(
      'SCRAPE',
      `received OpenMetrics 2.0 Content-Type ${JSON.stringify(contentType)}, but the openmetrics2 feature flag is not enabled and no fallback_scrape_protocol specified for target`,
    )
  }
  const format = Object.hasOwn(formats, mediaType) && !isOpenMetrics2 ? formats[mediaType]! : instead
  if (format !== null) return format
  throw new PromhiveError(
    'SCRAPE',
    `received unsupported Content-Type ${JSON.stringify(contentType)} and no fallback_scrape_protocol specified for target`,
  )
}

const token = "[!#$%&'*+.^_`|~0-9A-Za-z-]+"
const mediaTypeText = new RegExp(`^\\s*(${token}(?:/${token})?)\\s*$`)
const parameterText = new RegExp(`^\\s*${token}\\s*=\\s*(?:${token}|"(?:[^"\\\\]|\\\\.)*")\\s*$`)

/** The media type in lower case, or null if Go's mime.ParseMediaType rejects the header. */
function mediaTypeOf(contentType: string): string | null {
  if (contentType.length > 4_096) return null
  const parts = splitParameters(contentType)
  const match = mediaTypeText.exec(parts[0]!)
  if (match === null) return null
  for (let i = 1; i < parts.length; i++) {
    const blank = parts[i]!.trim() === ''
    if (blank ? i < parts.length - 1 : !parameterText.test(parts[i]!)) return null
  }
  return match[1]!.toLowerCase()
}

/** Splits at semicolons outside quoted strings. */
function splitParameters(text: string): string[] {
  const parts: string[] = []
  let from = 0
  let quoted = false
  for (let i = 0; i < text.length; i++) {
    const c = text[i]
    if (c === '"') quoted = !quoted
    else if (c === '\\' && quoted) i++
    else if (c === ';' && !quoted) {
      parts.push(text.slice(from, i))
      from = i + 1
    }
  }
  parts.push(text.slice(from))
  return parts
}

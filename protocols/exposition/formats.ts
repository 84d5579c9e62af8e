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

const formatByMediaType: Readonly<Record<string, ExpositionFormat>> = {
  'text/plain': 'text',
  'application/openmetrics-text': 'openmetrics',
  'application/vnd.google.protobuf': 'protobuf',
}

/** The protocols of version 1.0.0 and later, which have the parameter `escaping`. */
const escapingProtocol = /Text[12]\.0\.0/
/** Finds the parameter `version` with the value 2.0.0 or 2.0.0-rc, quoted or not. */
const version2Parameter = /;\s*version\s*=\s*"?2\.0\.0(?:-rc)?"?\s*(?:;|$)/i
const contentTypeLengthMax = 4_096

/**
 * Lists the protocols with falling weights. The last entry accepts any format.
 * @param scheme how names are to be escaped, in the protocols that support a choice.
 */
export function acceptHeader(protocols: readonly ProtocolName[], scheme: string): string {
  // Starting at 7 gives the same weights as Prometheus 3.16, which has six protocols
  let weight = Math.max(7, protocols.length + 1)
  const parts: string[] = []
  for (const protocol of protocols) {
    const escaping = escapingProtocol.test(protocol) ? `;escaping=${scheme}` : ''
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
  const fallbackFormat = fallback === '' ? null : protocolFormat(fallback)
  if (contentType === '') {
    if (fallbackFormat !== null) return fallbackFormat
    throw new PromhiveError(
      'SCRAPE',
      'non-compliant scrape target sending blank Content-Type and no fallback_scrape_protocol specified for target',
    )
  }

  const mediaType = parseMediaType(contentType)
  if (mediaType === null) {
    if (fallbackFormat !== null) return fallbackFormat
    throw new PromhiveError(
      'SCRAPE',
      `cannot parse Content-Type ${JSON.stringify(contentType)} and no fallback_scrape_protocol for target`,
    )
  }

  const isOpenMetrics2 = mediaType === 'application/openmetrics-text' && version2Parameter.test(contentType)
  if (isOpenMetrics2 && hasOpenMetrics2) return 'openmetrics2'
  if (isOpenMetrics2 && fallbackFormat === null) {
    throw new PromhiveError(
      'SCRAPE',
      `received OpenMetrics 2.0 Content-Type ${JSON.stringify(contentType)}, but the openmetrics2 feature flag is not enabled and no fallback_scrape_protocol specified for target`,
    )
  }

  const isSupported = Object.hasOwn(formatByMediaType, mediaType) && !isOpenMetrics2
  const format = isSupported ? formatByMediaType[mediaType]! : fallbackFormat
  if (format !== null) return format
  throw new PromhiveError(
    'SCRAPE',
    `received unsupported Content-Type ${JSON.stringify(contentType)} and no fallback_scrape_protocol specified for target`,
  )
}

function protocolFormat(protocol: ProtocolName): ExpositionFormat {
  const [mediaType] = protocolHeaders[protocol].split(';')
  return formatByMediaType[mediaType!]!
}

// The grammar of a Content-Type: `token/token`, then parameters of the form `token=token` or `token="quoted text"`
const token = "[!#$%&'*+.^_`|~0-9A-Za-z-]+"
const mediaTypePattern = new RegExp(`^\\s*(${token}(?:/${token})?)\\s*$`)
const parameterPattern = new RegExp(`^\\s*${token}\\s*=\\s*(?:${token}|"(?:[^"\\\\]|\\\\.)*")\\s*$`)

/** The media type in lower case, or null if Go's mime.ParseMediaType rejects the header. */
function parseMediaType(contentType: string): string | null {
  if (contentType.length > contentTypeLengthMax) return null
  const [head, ...parameters] = splitParameters(contentType)
  const [, mediaType] = mediaTypePattern.exec(head!) ?? []
  if (mediaType === undefined) return null

  // A semicolon at the end is allowed
  if (parameters.at(-1)?.trim() === '') parameters.pop()
  return parameters.every((parameter) => parameterPattern.test(parameter)) ? mediaType.toLowerCase() : null
}

/** Splits at semicolons outside quoted strings. */
function splitParameters(text: string): string[] {
  const parts: string[] = []
  let from = 0
  let isInQuotes = false
  for (let i = 0; i < text.length; i++) {
    const char = text[i]
    if (char === '"') isInQuotes = !isInQuotes
    else if (char === '\\' && isInQuotes) i++
    else if (char === ';' && !isInQuotes) {
      parts.push(text.slice(from, i))
      from = i + 1
    }
  }
  parts.push(text.slice(from))
  return parts
}

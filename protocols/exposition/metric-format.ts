// The exposition format and escaping of names in responses of /federate and a Pushgateway.
// Source: prometheus/common expfmt.NegotiateAccept.
import { isLegacyLabelName, isLegacyMetricName } from '../../src/core/model/labels.ts'
import type { NameEscaping } from './names.ts'

export type MetricFormat = Readonly<{ kind: 'text' | 'protobuf'; contentType: string; escaping: NameEscaping }>

/** One entry of an Accept header. `q` is its weight. */
type Clause = Readonly<{ type: string; parameters: Readonly<Record<string, string>>; q: number }>

const clausesMax = 50

/** The clauses of an Accept header, sorted by descending weight. Equal ones keep their order. */
function parseAccept(header: string): Clause[] {
  const clauses: Clause[] = []
  for (const part of header.split(',').slice(0, clausesMax)) {
    const [type, ...parameterTexts] = part.split(';').map((piece) => piece.trim())
    if (type === undefined || type === '') continue
    const parameters: Record<string, string> = {}
    for (const piece of parameterTexts) {
      const equalsIndex = piece.indexOf('=')
      if (equalsIndex <= 0) continue
      const name = piece.slice(0, equalsIndex).trim().toLowerCase()
      parameters[name] = piece.slice(equalsIndex + 1).trim()
    }
    const q = parameters['q'] === undefined ? 1 : Number(parameters['q'])
    clauses.push({ type: type.toLowerCase(), parameters, q: Number.isNaN(q) ? 1 : q })
  }
  return clauses.sort((a, b) => b.q - a.q)
}

function isEscaping(text: string | undefined): text is NameEscaping {
  return text === 'allow-utf-8' || text === 'underscores' || text === 'dots' || text === 'values'
}

/**
 * Protobuf if the client accepts it, else text. The escaping is the last one named in the clauses up to the chosen
 * format.
 */
export function negotiate(accept: string): MetricFormat {
  let escaping: NameEscaping = 'underscores'
  for (const { type, parameters } of parseAccept(accept)) {
    const requestedEscaping = parameters['escaping']
    if (isEscaping(requestedEscaping)) escaping = requestedEscaping
    const version = parameters['version'] ?? ''
    const isProto =
      type === 'application/vnd.google.protobuf' && parameters['proto'] === 'io.prometheus.client.MetricFamily'
    if (isProto && parameters['encoding'] === 'delimited') {
      const contentType = `application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited; escaping=${escaping}`
      return { kind: 'protobuf', contentType, escaping }
    }
    if (type === 'text/plain' && (version === '' || version === '0.0.4')) break
  }
  return { kind: 'text', contentType: `text/plain; version=0.0.4; charset=utf-8; escaping=${escaping}`, escaping }
}

/**
 * `name{a="b"}` in the text formats; names outside the legacy alphabet are quoted and inside the braces.
 * `pairs`: name, value, name, value, …
 */
export function seriesText(name: string, pairs: readonly string[]): string {
  const isLegacy = isLegacyMetricName(name)
  if (isLegacy && pairs.length === 0) return name
  let text = isLegacy ? `${name}{` : `{${quoted(name)}`
  for (let i = 0; i < pairs.length; i += 2) {
    const label = pairs[i]!
    const separator = i === 0 && isLegacy ? '' : ','
    const labelText = isLegacyLabelName(label) ? label : quoted(label)
    text += `${separator}${labelText}=${quoted(pairs[i + 1]!)}`
  }
  return text + '}'
}

/** A metric's name in metadata lines: `# TYPE name`. */
export function nameText(name: string): string {
  return isLegacyMetricName(name) ? name : quoted(name)
}

/** A name or label value in quotes. */
export function quoted(text: string): string {
  if (!/[\\"\n]/.test(text)) return `"${text}"`
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`
}

// Chooses the exposition format for a scrape.
import type { ExpositionFormat } from './formats.ts'

/** The supported versions of each media type. '' stands for a header without a version. */
const versions: Readonly<Record<string, readonly string[]>> = {
  'application/openmetrics-text': ['', '0.0.1', '1.0.0'],
  'text/plain': ['', '0.0.4', '1.0.0'],
}

/** The format of `offered` that the client's Accept header prefers; text if it names none of the others. */
export function negotiate<F extends ExpositionFormat>(accept: string, offered: readonly (F | 'text')[]): F | 'text' {
  let best: F | 'text' = 'text'
  let bestWeight = 0
  for (const part of accept.slice(0, 4_096).split(',')) {
    const [type = '', ...parameters] = part.split(';').map((piece) => piece.trim().toLowerCase())
    const parameter = (name: string): string | undefined =>
      parameters.find((each) => each.startsWith(`${name}=`))?.slice(name.length + 1)
    const weight = Number(parameter('q') ?? 1)
    const isKnown =
      type === 'application/vnd.google.protobuf'
        ? parameter('proto') === 'io.prometheus.client.metricfamily' && parameter('encoding') === 'delimited'
        : Object.hasOwn(versions, type) && versions[type]!.includes(parameter('version') ?? '')
    const format = type === 'text/plain' ? 'text' : type === 'application/openmetrics-text' ? 'openmetrics' : 'protobuf'
    const found = offered.find((each) => each === format)
    // The negated comparison also skips a weight that is not a number
    if (!isKnown || found === undefined || !(weight > bestWeight)) continue
    best = found
    bestWeight = weight
  }
  return best
}

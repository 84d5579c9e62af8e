// Chooses the exposition format in which a program responds to a scrape, from the request's Accept header.
import type { ExpositionFormat } from './formats.ts'

/** The supported versions of each media type. '' stands for a header without a version. */
const versions: Readonly<Record<string, readonly string[]>> = {
  'application/openmetrics-text': ['', '0.0.1', '1.0.0'],
  'text/plain': ['', '0.0.4', '1.0.0'],
}

const acceptLengthMax = 4_096

/** The format of `offered` that the client's Accept header prefers; text if it names none of the others. */
export function negotiate<F extends ExpositionFormat>(accept: string, offered: readonly (F | 'text')[]): F | 'text' {
  let best: F | 'text' = 'text'
  let bestWeight = 0
  for (const clause of accept.slice(0, acceptLengthMax).split(',')) {
    const [mediaType = '', ...parameters] = clause.split(';').map((piece) => piece.trim().toLowerCase())
    const requested = requestedFormat(mediaType, parameters)
    const format = offered.find((candidate) => candidate === requested)
    // An invalid weight is NaN, which never wins
    const weight = Number(parameterValue(parameters, 'q') ?? 1)
    if (format !== undefined && weight > bestWeight) {
      best = format
      bestWeight = weight
    }
  }
  return best
}

/** The format that one clause of the header names; null if it is not supported. */
function requestedFormat(mediaType: string, parameters: readonly string[]): ExpositionFormat | null {
  if (mediaType === 'application/vnd.google.protobuf') {
    const isMetricFamily = parameterValue(parameters, 'proto') === 'io.prometheus.client.metricfamily'
    return isMetricFamily && parameterValue(parameters, 'encoding') === 'delimited' ? 'protobuf' : null
  }
  const version = parameterValue(parameters, 'version') ?? ''
  if (!Object.hasOwn(versions, mediaType) || !versions[mediaType]!.includes(version)) return null
  return mediaType === 'text/plain' ? 'text' : 'openmetrics'
}

/** @param parameters texts of the form `name=value`. */
function parameterValue(parameters: readonly string[], name: string): string | undefined {
  const prefix = `${name}=`
  return parameters.find((parameter) => parameter.startsWith(prefix))?.slice(prefix.length)
}

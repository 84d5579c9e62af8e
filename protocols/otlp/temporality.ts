// Tells whether a request of OTLP has deltas, without reading its data points.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { ProtoReader } from '../remote/protobuf.ts'
import { eachField } from './outline.ts'
import { dataTag, metricTag, requestTag, resourceMetricsTag, scopeMetricsTag } from './tags.ts'

export const temporality = { delta: 1, cumulative: 2 } as const

/** For each level of nesting, the fields that lead to a temporality. */
const pathTags: readonly (readonly number[])[] = [
  [requestTag.resourceMetrics],
  [resourceMetricsTag.scopeMetrics],
  [scopeMetricsTag.metric],
  [metricTag.sum, metricTag.histogram, metricTag.exponentialHistogram],
]

/** @param bytes an ExportMetricsServiceRequest. False if it is malformed, which the decoder reports. */
export function hasDeltas(bytes: Uint8Array): boolean {
  const reader = new ProtoReader(bytes)
  let isFound = false
  const search = (end: number, depth: number): void =>
    eachField(reader, end, (tag) => {
      const isInData = depth === pathTags.length
      if (isInData && tag === dataTag.temporality) isFound = reader.uint32() === temporality.delta || isFound
      else if (!isInData && pathTags[depth]!.includes(tag)) search(reader.readFieldEnd(), depth + 1)
      else reader.skip(tag)
    })

  try {
    search(bytes.length, 0)
    return isFound
  } catch (thrown) {
    if (thrown instanceof PromhiveError) return false
    throw thrown
  }
}

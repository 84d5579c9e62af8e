// The field numbers of the protobuf exposition format, by message. Source: prometheus client_model, metrics.proto.
//
// On the wire, a field begins with a tag, which combines its number with its wire type. `ProtoWriter` takes field
// numbers, and readers compare whole tags, so this file has both.

export const familyField = { name: 1, help: 2, type: 3, metric: 4, unit: 5 } as const
export const metricField = { label: 1, gauge: 2, counter: 3, summary: 4, untyped: 5, timeMs: 6, histogram: 7 } as const
export const labelField = { name: 1, value: 2 } as const
/** The fields of Counter, Gauge and Untyped. Only a Counter has an exemplar and a creation time. */
export const scalarField = { value: 1, exemplar: 2, created: 3 } as const
export const summaryField = { count: 1, sum: 2, quantile: 3, created: 4 } as const
export const quantileField = { quantile: 1, value: 2 } as const
export const histogramField = {
  count: 1,
  sum: 2,
  bucket: 3,
  countFloat: 4,
  schema: 5,
  zeroThreshold: 6,
  zeroCount: 7,
  zeroCountFloat: 8,
  negativeSpan: 9,
  negativeDelta: 10,
  negativeCount: 11,
  positiveSpan: 12,
  positiveDelta: 13,
  positiveCount: 14,
  created: 15,
  exemplar: 16,
} as const
/** A bucket of a classic histogram. */
export const bucketField = { count: 1, upperBound: 2, exemplar: 3, countFloat: 4 } as const
export const spanField = { offset: 1, length: 2 } as const
export const exemplarField = { label: 1, value: 2, time: 3 } as const
/** The fields of google.protobuf.Timestamp. */
export const timestampField = { seconds: 1, nanos: 2 } as const

/** The highest field number of each message. Readers skip fields with higher numbers. */
export const lastField = {
  family: familyField.unit,
  metric: metricField.histogram,
  label: labelField.value,
  scalar: scalarField.created,
  summary: summaryField.created,
  quantile: quantileField.value,
  histogram: histogramField.exemplar,
  bucket: bucketField.countFloat,
  span: spanField.length,
  exemplar: exemplarField.time,
  timestamp: timestampField.nanos,
} as const

/** The values of the enum MetricType. */
export const metricTypeNumber = {
  counter: 0,
  gauge: 1,
  summary: 2,
  untyped: 3,
  histogram: 4,
  gaugehistogram: 5,
} as const

/** A `delimited` field has a length: it is a string, a message or a packed list of numbers. */
export const wireType = { varint: 0, double: 1, delimited: 2, float: 5 } as const
/** The wire type is in the lowest bits of a tag, and the field number in the others. */
export const wireTypeBits = 3
export const wireTypeMask = 7

const varint = (field: number): number => (field << wireTypeBits) | wireType.varint
const double = (field: number): number => (field << wireTypeBits) | wireType.double
const delimited = (field: number): number => (field << wireTypeBits) | wireType.delimited

export const familyTag = {
  name: delimited(familyField.name),
  help: delimited(familyField.help),
  type: varint(familyField.type),
  metric: delimited(familyField.metric),
  unit: delimited(familyField.unit),
} as const
export const metricTag = {
  label: delimited(metricField.label),
  gauge: delimited(metricField.gauge),
  counter: delimited(metricField.counter),
  summary: delimited(metricField.summary),
  untyped: delimited(metricField.untyped),
  timeMs: varint(metricField.timeMs),
  histogram: delimited(metricField.histogram),
} as const
export const labelTag = { name: delimited(labelField.name), value: delimited(labelField.value) } as const
export const scalarTag = {
  value: double(scalarField.value),
  exemplar: delimited(scalarField.exemplar),
  created: delimited(scalarField.created),
} as const
export const summaryTag = {
  count: varint(summaryField.count),
  sum: double(summaryField.sum),
  quantile: delimited(summaryField.quantile),
  created: delimited(summaryField.created),
} as const
export const quantileTag = { quantile: double(quantileField.quantile), value: double(quantileField.value) } as const
/** A list of numbers may repeat its tag for each number, or be packed into one field. */
export const histogramTag = {
  count: varint(histogramField.count),
  sum: double(histogramField.sum),
  bucket: delimited(histogramField.bucket),
  countFloat: double(histogramField.countFloat),
  schema: varint(histogramField.schema),
  zeroThreshold: double(histogramField.zeroThreshold),
  zeroCount: varint(histogramField.zeroCount),
  zeroCountFloat: double(histogramField.zeroCountFloat),
  negativeSpan: delimited(histogramField.negativeSpan),
  negativeDelta: varint(histogramField.negativeDelta),
  packedNegativeDeltas: delimited(histogramField.negativeDelta),
  negativeCount: double(histogramField.negativeCount),
  packedNegativeCounts: delimited(histogramField.negativeCount),
  positiveSpan: delimited(histogramField.positiveSpan),
  positiveDelta: varint(histogramField.positiveDelta),
  packedPositiveDeltas: delimited(histogramField.positiveDelta),
  positiveCount: double(histogramField.positiveCount),
  packedPositiveCounts: delimited(histogramField.positiveCount),
  created: delimited(histogramField.created),
  exemplar: delimited(histogramField.exemplar),
} as const
export const bucketTag = {
  count: varint(bucketField.count),
  upperBound: double(bucketField.upperBound),
  exemplar: delimited(bucketField.exemplar),
  countFloat: double(bucketField.countFloat),
} as const
export const spanTag = { offset: varint(spanField.offset), length: varint(spanField.length) } as const
export const exemplarTag = {
  label: delimited(exemplarField.label),
  value: double(exemplarField.value),
  time: delimited(exemplarField.time),
} as const
export const timestampTag = { seconds: varint(timestampField.seconds), nanos: varint(timestampField.nanos) } as const

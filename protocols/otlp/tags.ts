// The protobuf tags of OpenTelemetry's metrics, by message. A tag precedes each field on the wire, and combines the
// field's number with its wire type.
// Source: opentelemetry/proto/metrics/v1/metrics.proto and opentelemetry/proto/common/v1/common.proto.

/** A `delimited` field has a length: it is a string, a message or a packed list of numbers. */
export const wireType = { varint: 0, fixed64: 1, delimited: 2 } as const
/** The wire type is in the lowest bits of a tag, and the field number in the others. */
const wireTypeBits = 3
export const wireTypeMask = 7

export const varint = (field: number): number => (field << wireTypeBits) | wireType.varint
export const fixed64 = (field: number): number => (field << wireTypeBits) | wireType.fixed64
export const delimited = (field: number): number => (field << wireTypeBits) | wireType.delimited
export const fieldNumber = (tag: number): number => tag >>> wireTypeBits

/** Stands for a field that is missing. No real tag is 0. */
export const noTag = 0

export const requestTag = { resourceMetrics: delimited(1) } as const
export const resourceMetricsTag = { resource: delimited(1), scopeMetrics: delimited(2) } as const
export const resourceTag = { attribute: delimited(1) } as const
export const scopeMetricsTag = { scope: delimited(1), metric: delimited(2), schemaUrl: delimited(3) } as const
export const scopeTag = { name: delimited(1), version: delimited(2), attribute: delimited(3) } as const

export const keyValueTag = { key: delimited(1), value: delimited(2) } as const
export const anyValueTag = {
  string: delimited(1),
  bool: varint(2),
  int: varint(3),
  double: fixed64(4),
  array: delimited(5),
  keyValueList: delimited(6),
  bytes: delimited(7),
} as const
/** The only field of ArrayValue and of KeyValueList. */
export const listItemTag = delimited(1)

/** A metric has one of the last five fields, which contains its data points and so gives its kind. */
export const metricTag = {
  name: delimited(1),
  description: delimited(2),
  unit: delimited(3),
  gauge: delimited(5),
  sum: delimited(7),
  histogram: delimited(9),
  exponentialHistogram: delimited(10),
  summary: delimited(11),
} as const
/** The fields within any of those five. */
export const dataTag = { point: delimited(1), temporality: varint(2), isMonotonic: varint(3) } as const

/** The fields that several kinds of data points share. Numbers have no count and no sum. */
export const pointTag = { startTime: fixed64(2), time: fixed64(3), count: fixed64(4), sum: fixed64(5) } as const
export const numberPointTag = {
  double: fixed64(4),
  exemplar: delimited(5),
  int: fixed64(6),
  attribute: delimited(7),
  flags: varint(8),
} as const
/** A list of numbers may repeat its tag for each number, or be packed into one field. */
export const histogramPointTag = {
  bucketCount: fixed64(6),
  packedBucketCounts: delimited(6),
  bound: fixed64(7),
  packedBounds: delimited(7),
  exemplar: delimited(8),
  attribute: delimited(9),
  flags: varint(10),
} as const
export const exponentialPointTag = {
  attribute: delimited(1),
  scale: varint(6),
  zeroCount: fixed64(7),
  positive: delimited(8),
  negative: delimited(9),
  flags: varint(10),
  exemplar: delimited(11),
  zeroThreshold: fixed64(14),
} as const
/** The positive or the negative buckets of an exponential histogram. */
export const bucketsTag = { offset: varint(1), count: varint(2), packedCounts: delimited(2) } as const
export const summaryPointTag = { quantile: delimited(6), attribute: delimited(7), flags: varint(8) } as const
export const quantileTag = { quantile: fixed64(1), value: fixed64(2) } as const

export const exemplarTag = {
  time: fixed64(2),
  double: fixed64(3),
  spanId: delimited(4),
  traceId: delimited(5),
  int: fixed64(6),
  attribute: delimited(7),
} as const

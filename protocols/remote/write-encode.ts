// Encodes remote-write requests without compression: one sample per series, and metadata of families. The counterpart
// of write-v1.ts and write-v2.ts.
import { labelPairs, labelValue, type Labels } from '../../src/core/model/labels.ts'
import { metricTypes, type MetricType } from '../../src/core/model/metadata.ts'
import { protoFile } from '../proto-file.ts'

/** `family` is the name of the metric family, by which the metadata of the series is found. */
export type SentSeries = Readonly<{ labels: Labels; family: string; value: number; timeMs: number }>
export type SentMetadata = Readonly<{ family: string; type: MetricType; help: string; unit?: string }>

const file = protoFile(`
  message Sample { double value = 1; int64 time_ms = 2; }

  message RequestV1 { repeated SeriesV1 series = 1; repeated MetadataV1 metadata = 3; }
  message SeriesV1 { repeated Label labels = 1; Sample sample = 2; }
  message Label { string name = 1; string value = 2; }
  message MetadataV1 { int32 type = 1; string family = 2; string help = 4; string unit = 5; }

  message RequestV2 { repeated string symbols = 4; repeated SeriesV2 series = 5; }
  message SeriesV2 { repeated uint32 label_refs = 1; Sample sample = 2; MetadataV2 metadata = 5; }
  message MetadataV2 { int32 type = 1; uint32 help_ref = 3; }
`)
const requestV1 = file('RequestV1')
const requestV2 = file('RequestV2')

/** prometheus.WriteRequest. */
export function encodeWriteV1(series: readonly SentSeries[], metadata: readonly SentMetadata[]): Uint8Array {
  return requestV1.encode({
    series: series.map((one) => ({
      labels: Array.from(labelPairs(one.labels), ([name, value]) => ({ name, value })),
      sample: one,
    })),
    metadata: metadata.map((one) => ({ ...one, type: metricTypes.indexOf(one.type) })),
  })
}

/** io.prometheus.write.v2.Request. */
export function encodeWriteV2(series: readonly SentSeries[], metadata: readonly SentMetadata[]): Uint8Array {
  // The request has a table of all texts, whose first one must be empty. `ref` returns the index of a text.
  const symbols = new Map<string, number>([['', 0]])
  const ref = (text: string): number => {
    let at = symbols.get(text)
    if (at === undefined) symbols.set(text, (at = symbols.size))
    return at
  }
  const known = new Map(metadata.map((each) => [each.family, each]))
  const messages = series.map((one) => {
    const about = known.get(one.family) ?? known.get(labelValue(one.labels, '__name__'))
    return {
      labelRefs: one.labels.map(ref),
      sample: one,
      metadata: about && { type: metricTypes.indexOf(about.type), helpRef: ref(about.help) },
    }
  })
  return requestV2.encode({ symbols: [...symbols.keys()], series: messages })
}

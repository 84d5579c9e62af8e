// Encodes remote-write requests without compression: one sample per series, and metadata of families. The counterpart
// of write-v1.ts and write-v2.ts.
import { labelPairs, labelValue, type Labels } from '../../src/core/model/labels.ts'
import { metricTypes, type MetricType } from '../../src/core/model/metadata.ts'
import { protoFile } from '../proto-file.ts'

/** `family` is the name of the metric family, by which the metadata of the series is found. */
export type SentSeries = Readonly<{ labels: Labels; family: string; value: number; timeMs: number }>
export type SentMetadata = Readonly<{ family: string; type: MetricType; help: string; unit?: string }>

const messageType = protoFile(`
  message Sample { double value = 1; int64 time_ms = 2; }

  message RequestV1 { repeated SeriesV1 series = 1; repeated MetadataV1 metadata = 3; }
  message SeriesV1 { repeated Label labels = 1; Sample sample = 2; }
  message Label { string name = 1; string value = 2; }
  message MetadataV1 { int32 type = 1; string family = 2; string help = 4; string unit = 5; }

  message RequestV2 { repeated string symbols = 4; repeated SeriesV2 series = 5; }
  message SeriesV2 { repeated uint32 label_refs = 1; Sample sample = 2; MetadataV2 metadata = 5; }
  message MetadataV2 { int32 type = 1; uint32 help_ref = 3; }
`)
const requestV1 = messageType('RequestV1')
const requestV2 = messageType('RequestV2')

/** prometheus.WriteRequest. */
export function encodeWriteV1(series: readonly SentSeries[], metadata: readonly SentMetadata[]): Uint8Array {
  return requestV1.encode({
    series: series.map((sent) => ({
      labels: Array.from(labelPairs(sent.labels), ([name, value]) => ({ name, value })),
      sample: sent, // the encoder takes only `value` and `timeMs`
    })),
    metadata: metadata.map((entry) => ({ ...entry, type: metricTypes.indexOf(entry.type) })),
  })
}

/** io.prometheus.write.v2.Request. */
export function encodeWriteV2(series: readonly SentSeries[], metadata: readonly SentMetadata[]): Uint8Array {
  // The request has a table of all texts, called symbols, and refers to them by index. The first one must be empty.
  const symbols = new Map<string, number>([['', 0]])
  const internSymbol = (text: string): number => {
    if (!symbols.has(text)) symbols.set(text, symbols.size)
    return symbols.get(text)!
  }

  const metadataByFamily = new Map(metadata.map((entry) => [entry.family, entry]))
  const messages = series.map((sent) => {
    const { labels, family } = sent
    const familyMetadata = metadataByFamily.get(family) ?? metadataByFamily.get(labelValue(labels, '__name__'))
    return {
      labelRefs: labels.map(internSymbol),
      sample: sent,
      metadata: familyMetadata && {
        type: metricTypes.indexOf(familyMetadata.type),
        helpRef: internSymbol(familyMetadata.help),
      },
    }
  })
  return requestV2.encode({ symbols: [...symbols.keys()], series: messages })
}

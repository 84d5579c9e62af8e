// For each excuse, a small input and the difference that the excuse accepts for it. The values are written by hand.
import { protoTypes, type ProtoFamily, type ProtoMetric } from '../../support/metric-family.ts'
import type { Format } from './bodies.ts'
import type { Settings } from './draws.ts'
import { marker, minute } from './facts.ts'

export type Row = Readonly<{
  /** The beginning of the excuse's reason. */
  reason: string
  /** `‹view›: ‹subject› ‹at›` */
  fact: string
  values: readonly [expected: string, accepted: string]
  settings?: Partial<Settings>
  /** Further facts of Prometheus. */
  theirs?: Readonly<Record<string, string>>
  /** For a scraped job, its responses from step 1 on. All others are empty. */
  steps?: readonly (Readonly<{ families: ProtoFamily[]; format?: Format; fault?: 'broken' }> | null)[]
  options?: object
  optionsAfter?: object
  /** For a sequence of requests. */
  job?: string
  requests?: readonly object[]
  /** Whether the two values may be exchanged. */
  isSymmetric?: boolean
  /** For an excuse that cannot predict the value: the corruptions that it still rejects. */
  rejectsOnly?: readonly string[]
  isReference?: boolean
}>

export const baseMs = 1_800_000_000_000

const family =
  (name: string, type: number) =>
  (...metrics: ProtoMetric[]) => ({
    families: [{ name, type, help: 'Help.', metrics: metrics.map((metric) => ({ labels: { id: '0' }, ...metric })) }],
  })
const [gauge, untyped] = [protoTypes.gauge, protoTypes.untyped].map((type) => family('m0', type))
const counter = family('m0_total', protoTypes.counter)
const timed = (value: number, ms: number) => ({ value, timeMs: baseMs + ms })
const exemplar = (ms?: number, trace = 't') => ({ labels: { trace }, value: 5, timeMs: ms && baseMs + ms })
const exemplarText = '5{"trace":"t"}'
function histogram(last: object, native: object) {
  const classic = [
    { upperBound: 0.5, count: 2 },
    { upperBound: Infinity, count: 5, ...last },
  ]
  return family('m0', protoTypes.histogram)({ histogram: { count: 5, sum: 9, buckets: classic, ...native } })
}
const protobuf = (step) => ({ ...step, format: 'protobuf' })
const broken = (step) => ({ ...step, fault: 'broken' })
const buckets = { schema: 3, zeroCount: 0, zeroThreshold: 2 ** -128, positiveSpans: [[0, 1]], positiveDeltas: [5] }
const native = (last = {}) => protobuf(histogram(last, buckets))
/** Steps that end with the one of the reload. */
const untilReload = (...steps) => [...Array(7 - steps.length).fill(null), ...steps]

const labels = '{"id":"0","instance":"target"}'
const m0 = `m0${labels}`
const total = `m0_total${labels}`
const added = 'scrape_series_added{"instance":"target"}'
const zeros = 'created-timestamp-zero-ingestion'
const synthesis = 'st-synthesis'
const version2 = { isVersion3: false }
const agent = { isAgent: true }
const window = { windowMinutes: 30 }
const converting = { convert_classic_histograms_to_nhcb: true }
const refusedInStep2 = {
  options: { track_timestamps_staleness: true },
  steps: [gauge(timed(1, -2000)), gauge(timed(2, -2500)), gauge(timed(3, -1500))],
  theirs: { [`stored: ${m0} #2`]: 'stale' },
}

// prettier-ignore
const scrapeRows: Row[] = [
  { reason: 'Prometheus counts the lines before the error', fact: `stored: ${m0} #2`, values: ['', 'stale'],
    steps: [gauge({ value: 1 }), broken(gauge({ value: 2 }))] },
  { reason: 'Prometheus counts the lines before the error', fact: `stored: ${total} #4`, values: ['', 'stale'],
    settings: { features: [synthesis] },
    steps: [family('m0_total', protoTypes.untyped)({ value: 1 }), null, counter({ value: 2 }), broken(counter({ value: 3 }))] },
  { reason: 'a marker that only one server has written', fact: `stored: ${m0} @-1500`, values: ['', '3'], ...refusedInStep2 },
  { reason: 'Prometheus loses exemplars of converted', fact: `stored exemplars: ${m0} @-1500`, values: ['', exemplarText],
    steps: [native({ exemplar: exemplar(-1500) })] },
  { reason: 'Prometheus stores the start zero of a sample after', fact: `stored: ${total} @-1500`, values: ['0', ''],
    settings: { features: [zeros] }, steps: [counter({ ...timed(5, -2000), startMs: baseMs - 1500 })] },
  { reason: 'a Prometheus agent sends a repeated line', fact: `forwarded: ${m0} @-2000`, values: ['2', ''],
    settings: agent, steps: [gauge(timed(1, -1500), timed(2, -2000))] },
  { reason: 'Prometheus applies new histogram options', fact: `stored: m0_count${labels} #7`, values: ['5 → stale → 5', '5'],
    optionsAfter: { always_scrape_classic_histograms: true }, steps: untilReload(native()) },
  { reason: 'with st-synthesis, Prometheus ignores', fact: `stored: ${m0} @-2000`, values: ['', '2'],
    settings: { ...window, features: [synthesis] }, steps: [gauge(timed(1, -1500)), gauge(timed(2, -2000))] },
  { reason: 'a Prometheus agent forwards no scraped', fact: `forwarded: ${m0} @${-45 * minute}`, values: ['', '4'],
    settings: agent, steps: [gauge(timed(4, -45 * minute))] },
  { reason: 'in remote write 2, a Prometheus agent sends scraped', fact: `forwarded exemplars: ${total} #1`, values: ['', exemplarText],
    settings: agent, steps: [counter({ value: 1, exemplar: exemplar() })] },
  { reason: 'with st-synthesis, Prometheus does not end a series whose only samples', fact: `stored: ${total} #3`, values: ['', 'stale'],
    settings: { features: [synthesis] }, steps: [counter({ value: 1 }), counter({ value: 3, exemplar: exemplar(-1500, 'x'.repeat(124)) })] },
  { reason: 'with st-synthesis, Prometheus does not end a series whose only sample had', fact: `stored: ${total} #3`, values: ['', 'stale'],
    settings: { features: [synthesis] }, theirs: { [`stored exemplars: ${total} #1`]: exemplarText },
    steps: [counter({ value: 1, exemplar: exemplar() }), counter({ value: 3, exemplar: exemplar(-1500) })] },
  { reason: 'a Prometheus agent sends exemplars that are out', fact: `forwarded exemplars: ${total} @-1500`, values: [exemplarText, ''],
    settings: agent, steps: [counter({ value: 1, exemplar: exemplar() }), counter({ value: 2, exemplar: exemplar(-1500) })] },
  { reason: 'in a converted histogram, Prometheus gives', fact: `stored exemplars: ${m0} @-1500`, values: [exemplarText, ''],
    options: converting, steps: [histogram({ exemplar: exemplar() }, {})] },
  { reason: 'of two late scraped samples', fact: `stored: ${m0} @-1500`, values: ['2', '3'], rejectsOnly: ['no sample'],
    settings: window, steps: [gauge({ value: 1 }), gauge(timed(2, -1500)), gauge(timed(3, -1500))] },
  { reason: 'remote write 1 leaves out a histogram that was', fact: `forwarded: ${m0} #1`, values: ['{5;9;-53;0;0.0;0.5;0:2,1:3;}', ''],
    settings: { forwarding: 1 }, options: converting, steps: [histogram({}, {})] },
  { reason: 'Prometheus 2.42 takes a repeated line', fact: `stored: ${m0} #1`, values: ['2', ''],
    settings: version2, steps: [gauge(timed(1, -1500), { value: 2 })] },
  { reason: 'Prometheus 2.42 reads no unit', fact: 'metadata: m0 unit #7', values: ['', 'seconds'],
    settings: version2, steps: untilReload(protobuf({ families: [{ ...gauge({ value: 1 }).families[0], unit: 'seconds' }] })) },
  { reason: 'Prometheus 2.42 keeps exemplars of native', fact: `stored exemplars: ${m0} #1`, values: [exemplarText, ''],
    settings: version2, steps: [native({ exemplar: exemplar() })] },
  { reason: 'Prometheus 2.42 keeps the exemplar of a repeated', fact: `stored exemplars: ${total} #1`, values: [exemplarText, ''],
    settings: version2, steps: [counter({ value: 1 }, { value: 2, exemplar: exemplar() })] },
  { reason: 'a dropped metric has no metadata', fact: 'metadata: m2 type #7', values: ['gauge', ''],
    options: { metric_relabel_configs: [{ action: 'keep', source_labels: ['__name__'], regex: 'm[01].*' }] },
    steps: untilReload(family('m2', protoTypes.gauge)({ value: 1 })) },
  { reason: 'Prometheus ends a series whose tracked', fact: `stored: ${m0} #2`, values: ['stale', ''], ...refusedInStep2 },
  { reason: 'Prometheus does not count a new line', fact: `stored: ${added} #3`, values: ['0', '1'],
    theirs: refusedInStep2.theirs, steps: [gauge(timed(1, -2000)), counter({ value: 1 }), gauge(timed(3, -1500))] },
  { reason: 'Prometheus counts such a line later', fact: `stored: ${added} #4`, values: ['1', '0'],
    theirs: refusedInStep2.theirs, steps: [gauge(timed(1, -2000)), counter({ value: 1 }), gauge(timed(3, -1500)), gauge({ value: 4 })] },
  { reason: 'Prometheus does not end a series again', fact: `stored: ${m0} #4`, values: ['', 'stale'], ...refusedInStep2 },
  { reason: 'Prometheus takes the repetition of a new line', fact: `stored: ${m0} #1`, values: ['2', ''],
    steps: [gauge(timed(1, -120 * minute), { value: 2 })] },
  { reason: 'Promhive keeps the exemplar of a refused sample', fact: `stored exemplars: ${total} @-1500`, values: ['', exemplarText],
    steps: [counter(timed(1, -1000)), counter({ ...timed(2, -1500), exemplar: exemplar() })] },
  { reason: 'the exemplar of a refused sample is not', fact: `forwarded exemplars: ${total} @-1500`, values: [exemplarText, ''],
    steps: [counter(timed(1, -1000)), counter({ ...timed(2, -1500), exemplar: exemplar() })] },
  { reason: 'of a series that OpenMetrics exposes twice', fact: `stored: ${total} @-2000`, values: ['0', ''],
    settings: { features: [zeros] }, steps: [counter({ value: 1, startMs: baseMs - 2000 }, { value: 2, startMs: baseMs - 1500 })] },
  { reason: 'scrape_series_added counts the misses', fact: `stored: ${added} #2`, values: ['0', '1'],
    steps: [gauge({ value: 1 }), protobuf(gauge({ value: 2 }))] },
  { reason: 'a cached line keeps its first type', fact: 'stored: m0{"__type__":"gauge","id":"0","instance":"target"} #3', values: ['', '3'],
    settings: { features: ['type-and-unit-labels'] }, steps: [gauge({ value: 1 }), broken(gauge({ value: 2 })), untyped({ value: 3 })] },
  { reason: 'st-synthesis counts from', fact: `stored: ${total} #3`, values: ['9', '7'],
    settings: { features: [synthesis] }, steps: [counter({ value: 10 }), protobuf(counter({ value: 12 })), protobuf(counter({ value: 19 }))] },
  { reason: 'st-synthesis counts from', fact: `stored: m0_count${labels} #3`, values: ['7', '0'],
    settings: { features: [synthesis] }, steps: [histogram({}, {}), protobuf(histogram({}, {})), protobuf(histogram({}, {}))] },
  { reason: 'the zero at the base of a synthesis', fact: `stored: ${total} #1`, values: ['0', ''],
    settings: { features: [synthesis, zeros] }, steps: [counter({ value: 10 }), protobuf(counter({ value: 12 }))] },
  { reason: 'Prometheus remembers metadata', fact: 'metadata: m0_total type #7', values: ['counter', ''],
    steps: untilReload({ ...counter({ value: 1 }), format: 'text' }, gauge({ value: 1 })) },
  { reason: 'Prometheus does not forward all', fact: `forwarded: ${m0} #1`, values: ['1', ''], rejectsOnly: [], isReference: true,
    steps: [gauge({ value: 1 })] },
]

const series = { labels: Object.entries({ __name__: 'w0', job: 'write', text: 'x' }), startTimeMs: 0, exemplars: [] }
const float = (value: number, ms: number, more = {}) => ({ ...series, samples: [[value, baseMs + ms]], ...more })
const wire = { sum: 9, schema: 3, countInt: 5, zeroCountInt: 0, positiveSpans: [[0, 1]], positiveDeltas: [5] }
const written = (ms: number, more = {}, own = {}) => ({
  ...series,
  histograms: [{ ...wire, timeMs: baseMs + ms, ...own }],
  ...more,
})
const withExemplar = { exemplars: [{ labels: [['trace', 't']], value: 5 }] }
const nanos = (ms: number): string => `${baseMs + ms}000000`
const point = (ms: number, startMs: number, more = {}) => ({
  timeUnixNano: nanos(ms),
  startTimeUnixNano: nanos(startMs),
  exemplars: [],
  ...more,
})
const otlp = (kind: string, ...dataPoints: object[]) => ({ name: 'o0', [kind]: { dataPoints } })
const requests = (...all: object[][]) => all.map((content) => ({ content }))
const push = (body: string) => ({ method: 'POST', path: '/metrics/job/push/instance/a', body })
const w0 = 'w0{"text":"x"}'
const writtenText = '{5;9;3;0;0.0;;0:5;}'

// prettier-ignore
const requestRows: Row[] = [
  { reason: 'Prometheus stores the start zero of a third', fact: 'stored: o0_count{} @-1100', values: ['0', ''],
    settings: window, job: 'otlp', theirs: { 'stored: o0_count{} @-1500': '5' },
    requests: requests([otlp('histogram', point(-2000, -3000), point(-1500, -3000), point(-1000, -1100))]) },
  { reason: 'Prometheus finds no series for an exemplar', fact: `stored exemplars: ${w0} @-1500`, values: ['', exemplarText],
    job: 'write1', requests: requests([written(-1500, withExemplar)]) },
  { reason: 'a Prometheus agent finds no series', fact: `forwarded exemplars: ${w0} @-1500`, values: ['', exemplarText],
    settings: { ...agent, forwarding: 1 }, job: 'write1', requests: requests([float(1, -1500, withExemplar)]) },
  { reason: 'in remote write 2, a Prometheus agent sends written', fact: 'forwarded exemplars: o0{} @-1500',
    values: ['', '70{"trace_id":"ab"}'], settings: agent, job: 'otlp',
    requests: requests([otlp('sum', point(-1500, -2000, { asDouble: '1', exemplars: [{ asInt: '70', traceId: 'ab' }] }))]) },
  { reason: 'Prometheus loses the marker of a histogram', fact: `stored: ${w0} @-1500`, values: ['', 'stale'],
    job: 'write2', theirs: { [`stored: ${w0} @-2000`]: writtenText },
    requests: requests([written(-2000)], [float(marker, -1500), float(1, -1000)]) },
  { reason: 'as a receiver, Prometheus loses the marker', fact: `forwarded: ${w0} @-1500`, values: ['stale', ''],
    job: 'write2', theirs: { [`stored: ${w0} @-2000`]: writtenText },
    requests: requests([written(-2000)], [float(marker, -1500), float(1, -1000)]) },
  { reason: 'a Prometheus agent forwards no written', fact: `forwarded: ${w0} @${-45 * minute}`, values: ['', writtenText],
    settings: agent, job: 'write2', requests: requests([written(-45 * minute)]) },
  { reason: 'the start zeros that are written', fact: `forwarded: ${w0} @-2000`, values: ['{0;0;0;0;0.0;;;}', '{0;0;3;0;0.0;;;}'],
    settings: { ...agent, features: [zeros] }, job: 'write2', requests: requests([written(-1500, { startTimeMs: baseMs - 2000 })]) },
  { reason: 'of two late written samples', fact: `stored: ${w0} @-1500`, values: ['2', '3'], isSymmetric: true,
    settings: window, job: 'write1', requests: requests([float(1, -1000)], [float(2, -1500)], [float(3, -1500)]) },
  { reason: 'remote write 1 leaves out a written', fact: `forwarded: ${w0} @-1500`, values: ['{5;9;-53;0;0.0;0.5;0:5;}', ''],
    settings: { forwarding: 1 }, job: 'write2', requests: requests([written(-1500, {}, { schema: -53, customValues: [0.5] })]) },
  { reason: 'a repeated OTLP marker', fact: 'response: status #1', values: ['400', '200'],
    job: 'otlp', requests: requests(...[0, 1].map(() => [otlp('exponentialHistogram', point(-1500, -2000, { flags: 1 }))])) },
  { reason: 'an agent accepts the exact repetition', fact: 'response: status #1', values: ['400', '204'],
    settings: agent, job: 'write1', requests: requests([float(1, -1500)], [float(1, -1500)]) },
  { reason: 'an agent accepts the exact repetition', fact: 'response: samples #1', values: ['1', '2'],
    settings: agent, job: 'write2', requests: requests([float(1, -1500)], [float(1, -1500), float(2, -1000)]) },
  { reason: 'identifying attributes', fact: 'stored: target_info{"service_name":"otlp"} @-1500', values: ['', '1'],
    settings: { otlp: { keep_identifying_resource_attributes: true } }, job: 'otlp',
    requests: requests([otlp('gauge', point(-1500, -2000, { asDouble: '1' }))]) },
  { reason: 'a pushed text with a negative', fact: 'pushed: push_failure_time_seconds{instance="a",job="push"} #1', values: ['true', 'false'],
    job: 'push', theirs: { 'response: status #0': '200', 'response: status #1': '400' }, requests: [push('a 1\n'), push('a 1 -1000\n')] },
]

export const rows = [...scrapeRows, ...requestRows]

// The response of /federate. Floats are untyped, native histograms require protobuf, and histograms with custom buckets
// are sent as classic ones. Source: prometheus web/federate.go.
//
// Each storage worker writes the samples of its own series. A family may have series in all workers, so the main thread
// sorts their runs of bytes by name, and adds the header of each family.
//
// An example with the metrics a, b and c, where │ separates the runs:
//
//   worker 0   a a │ c        response   header of a, a a, a │ header of b, b b │ header of c, c
//   worker 1   a │ b b
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { pushTo } from '../../src/core/base/multi-map.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import { counterReset, customBucketsSchema, type Histogram } from '../../src/core/model/histogram.ts'
import {
  compareText,
  isLegacyLabelName,
  labelPairs,
  type Labels,
  labelValue,
  metricName,
  metricNameLabel,
} from '../../src/core/model/labels.ts'
import { ProtoWriter } from '../remote/protobuf.ts'
import { ProtoSampleWriter, TextSampleWriter } from './federated-samples.ts'
import { type MetricFormat, nameText } from './metric-format.ts'
import { familyField, metricTypeNumber } from './metrics-proto.ts'
import { exposedName, type NameEscaping } from './names.ts'

/** `external`: labels that are added to the series that lack them. */
export type FederationFormat = Pick<MetricFormat, 'kind' | 'escaping'> & Readonly<{ external: Labels }>

/** Columns with one sample for each series. `histograms` is null if there are none. */
type Samples = Readonly<{
  labels: readonly Labels[]
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>

type FamilyType = 'untyped' | 'histogram' | 'gaugehistogram'
/** Consecutive samples of a family, without its header. The name is not escaped. */
type Run = Readonly<{ name: string; type: FamilyType; bytes: Uint8Array }>
/** The share of one worker in a response. `nameless`: the series that were left out for lack of a metric name. */
export type FederationPart = Readonly<{ runs: readonly Run[]; nameless: readonly Labels[] }>

/** A run, and a piece of the response, ends when it has reached this size. */
const pieceBytes = 256 << 10
const initialBufferBytes = 16 << 10
/** After this many series, the generator yields, so that its thread can do other work. */
const seriesPerStep = 256

/**
 * Writes the samples by metric name, and those with the same name in their given order.
 * @param reserve gets the size of each run before it is allocated, and may throw.
 */
export function* federationPartSteps(
  { labels, times, values, histograms }: Samples,
  format: FederationFormat,
  reserve: (bytes: number) => void,
): Steps<FederationPart> {
  const seriesByName = new Map<string, number[]>()
  for (let i = 0; i < labels.length; i++) {
    if (i % seriesPerStep === seriesPerStep - 1) yield
    const histogram = histograms?.[i] ?? null
    // The text format has no native histograms
    if (histogram !== null && histogram.schema !== customBucketsSchema && format.kind === 'text') continue
    pushTo(seriesByName, metricName(labels[i]!), i)
  }
  // The name of a series without one is ''
  const nameless = seriesByName.get('')?.map((i) => labels[i]!) ?? []
  seriesByName.delete('')

  const out = new ProtoWriter(initialBufferBytes)
  const writer = format.kind === 'text' ? new TextSampleWriter(out) : new ProtoSampleWriter(out)
  const exposedLabels = new ExposedLabels(format)
  const runs: Run[] = []
  const endRun = (name: string, type: FamilyType): void => {
    if (out.length === 0) return
    reserve(out.length)
    runs.push({ name, type, bytes: out.written().slice() })
    out.length = 0
  }

  let seriesWritten = 0
  for (const name of [...seriesByName.keys()].sort(compareText)) {
    const escaped = exposedName(name, format.escaping)
    let type: FamilyType = 'untyped'
    for (const i of seriesByName.get(name)!) {
      const histogram = histograms?.[i] ?? null
      if (familyType(histogram) !== type || out.length >= pieceBytes) endRun(name, type)
      type = familyType(histogram)
      writer.write({
        name: escaped,
        pairs: exposedLabels.pairsFor(labels[i]!),
        timeMs: times[i]!,
        value: values[i]!,
        histogram,
      })
      seriesWritten++
      if (seriesWritten % seriesPerStep === 0) yield
    }
    endRun(name, type)
  }
  return { runs, nameless }
}

function familyType(histogram: Histogram | null): FamilyType {
  if (histogram === null) return 'untyped'
  return histogram.counterReset === counterReset.gauge ? 'gaugehistogram' : 'histogram'
}

/** Gives the labels that a series has in the response: with escaped names, and with the external labels. */
class ExposedLabels {
  readonly #escaping: NameEscaping
  readonly #external: readonly (readonly [string, string])[]
  readonly #escapedNames = new Map<string, string>()
  /** Whether escaping has changed any name so far. */
  #hasChangedName = false

  constructor({ escaping, external }: FederationFormat) {
    const added = [...labelPairs(external)]
    // As in Prometheus, a series without `instance` gets an empty one, so that the scraper does not add its own
    if (labelValue(external, 'instance') === '') added.push(['instance', ''])
    this.#external = added.sort(([a], [b]) => compareText(a, b))
    this.#escaping = escaping
  }

  /** Name, value, name, value, …, without the metric name. */
  pairsFor(labels: Labels): string[] {
    const pairs: string[] = []
    for (let i = 0; i < labels.length; i += 2)
      if (labels[i] !== metricNameLabel) this.#add(pairs, labels[i]!, labels[i + 1]!)
    for (const [name, value] of this.#external) if (labelValue(labels, name) === '') this.#add(pairs, name, value)
    return pairs
  }

  /**
   * Escaping may make two names equal, but a duplicate label would fail the whole scrape. A name that is valid as it is
   * wins, so that `tenant.id` cannot pass for `tenant_id`; otherwise the first one does.
   */
  #add(pairs: string[], name: string, value: string): void {
    const escaped = this.#escaped(name)
    const duplicateIndex = this.#hasChangedName ? indexOfName(pairs, escaped) : -1
    if (duplicateIndex === -1) pairs.push(escaped, value)
    else if (isLegacyLabelName(name)) pairs[duplicateIndex + 1] = value
  }

  #escaped(name: string): string {
    let escaped = this.#escapedNames.get(name)
    if (escaped === undefined) {
      escaped = exposedName(name, this.#escaping)
      this.#escapedNames.set(name, escaped)
      this.#hasChangedName ||= escaped !== name
    }
    return escaped
  }
}

function indexOfName(pairs: readonly string[], name: string): number {
  for (let i = 0; i < pairs.length; i += 2) if (pairs[i] === name) return i
  return -1
}

/** The size of the samples in a response. */
export function federationBytes(parts: readonly FederationPart[]): number {
  return parts.reduce((sum, { runs }) => sum + totalBytes(runs), 0)
}

function totalBytes(runs: readonly Run[]): number {
  return runs.reduce((sum, { bytes }) => sum + bytes.length, 0)
}

/** Joins the parts into the response. Small runs are collected, because each piece is compressed and sent by itself. */
export function* federationPieces(parts: readonly FederationPart[], format: FederationFormat): Generator<Uint8Array> {
  const out = new ProtoWriter(initialBufferBytes)
  const takePiece = (): Uint8Array => {
    const piece = out.written().slice()
    out.length = 0
    return piece
  }

  for (const family of groupByFamily(parts)) {
    writeHeader(out, family, format)
    for (const { bytes } of family) {
      out.raw(bytes)
      if (out.length >= pieceBytes) yield takePiece()
    }
  }
  yield takePiece()
}

/** The runs of each family, by name. */
function* groupByFamily(parts: readonly FederationPart[]): Generator<readonly Run[]> {
  // The sort is stable, so the runs of a name keep their order
  const runs = parts.flatMap((part) => part.runs).sort((a, b) => compareText(a.name, b.name))
  let start = 0
  for (let end = 1; end <= runs.length; end++) {
    const { name, type } = runs[start]!
    const nextRun = runs[end]
    if (nextRun?.name === name && nextRun.type === type) continue
    yield runs.slice(start, end)
    start = end
  }
}

function writeHeader(out: ProtoWriter, family: readonly Run[], { kind, escaping }: FederationFormat): void {
  const { type } = family[0]!
  const name = exposedName(family[0]!.name, escaping)
  if (kind === 'text')
    return out.raw(utf8Bytes(`# TYPE ${nameText(name)} ${type === 'gaugehistogram' ? 'histogram' : type}\n`))

  // The length of the whole MetricFamily, and its fields before the samples
  const fields = new ProtoWriter(64)
  fields.string(familyField.name, name)
  fields.int64(familyField.type, metricTypeNumber[type])
  out.uvarint(fields.length + totalBytes(family))
  out.raw(fields.written())
}

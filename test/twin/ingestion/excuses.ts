// The differences from Prometheus that are accepted, each with its reason. A condition looks at the input of the series and step at hand.
import { isDeepStrictEqual } from 'node:util'
import { protoTypes } from '../../support/metric-family.ts'
import { isVersion3 } from '../reference.ts'
import type { Difference } from './differences.ts'
import { minute, tickMs, times, type Settings } from './draws.ts'
import { lastStep, reloadStep, type Job } from './jobs.ts'
import type { Sequence } from './requests.ts'
import type { Fact } from './run.ts'

/** The value of a fact of the same job, which by default has the same view, subject and time. */
type Lookup = (other?: Partial<Fact>) => string
export type Context = Difference &
  Partial<Job & Sequence> &
  Readonly<{
    settings: Settings
    baseMs: number
    isReference: boolean
    hasMoved: boolean
    theirs: Lookup
    ours: Lookup
    series: (view: string) => Fact[]
    /** The series of the job on either server. */
    subjects: () => string[]
    ofJob: () => Fact[]
  }>

const has = (c: Context, feature: string): boolean => c.settings.features.includes(feature)
/** The view that is compared with Prometheus. */
const mainView = (c: Context): string => (c.settings.isAgent ? 'forwarded' : 'stored')
const isSample = (c: Context): boolean => c.view === mainView(c)
const isExemplar = (c: Context): boolean => c.view === `${mainView(c)} exemplars`
const isExposed = (c: Context): boolean => c.steps !== undefined && c.view.startsWith(mainView(c)) && c.subject.startsWith('m')
const isAddedCount = (c: Context): boolean => isSample(c) && c.subject.startsWith('scrape_series_added')
const withoutMarkers = (values: string): string => [...new Set(values.split(' → '))].filter((value) => value !== 'stale').join()
const isMarker = (c: Context): boolean => isSample(c) && withoutMarkers(c.expected) === withoutMarkers(c.actual)
const timeOf = ({ at, baseMs }: Context): number => (at.startsWith('@epoch+') ? Number(at.slice(7)) : baseMs + Number(at.slice(1)))
const stepOf = ({ at }: Context): number => (at.startsWith('#') ? Number(at.slice(1)) : lastStep)
const nowOrBefore = (c: Context, holds: (c: Context, step: number) => boolean): boolean => holds(c, stepOf(c)) || holds(c, stepOf(c) - 1)
const soFar = (c: Context, holds: (c: Context, step: number) => boolean): boolean => times(stepOf(c) + 1, (i) => holds(c, i)).includes(true)
const changedOptions = ({ options: [before, after] }: Context): string[] =>
  Object.keys(after).filter((name) => !isDeepStrictEqual(before[name], after[name]))
const isMerging = (c: Context): boolean => JSON.stringify(c.options).includes('id|text')
const hasOption = (c: Context, name: string): boolean => c.options.some((options) => options[name])

const tracksTimes = (c: Context): boolean => hasOption(c, 'track_timestamps_staleness') || has(c, 'st-synthesis')
const upAt = (c: Context, step: number): string => c.theirs({ view: mainView(c), subject: 'up{"instance":"target"}', at: `#${step}` })

/** What a step exposes for the series at hand, or for all if that is a report series. */
function metricsAt({ steps, subject }: Context, step: number) {
  const [family, id] = [/^m\d/.exec(subject)?.[0] ?? '', /"id":"(\d)"/.exec(subject)?.[1]]
  return (steps[step]?.families ?? [])
    .flatMap(({ name, type, metrics }) => metrics.map((metric) => ({ ...metric, type, series: name.slice(0, 2) + metric.labels.id })))
    .filter(({ series, labels }) => series.startsWith(family) && (id ?? labels.id) === labels.id)
}

/** Whether a scrape has failed after it had read the series. */
const failsMidway = (c: Context, step: number): boolean => metricsAt(c, step).length > 0 && upAt(c, step).includes('0')

/** Whether a step has a timestamp that is out of order or out of bounds. */
function isUntimely(c: Context, step: number): boolean {
  const all = times(step + 1, (i) => metricsAt(c, i)).flat()
  return all.some(({ series, timeMs, histogram }, i) => {
    if (i < all.length - metricsAt(c, step).length || timeMs === undefined) return false
    // Each classic bucket is a series, and can end alone
    const bounds = histogram?.buckets.map(({ upperBound }) => upperBound) ?? []
    const hasBound = (other, bound): boolean => bound === null || other.histogram?.buckets.some(({ upperBound }) => upperBound === bound)
    const isStored = (at: number, bound): boolean =>
      upAt(c, at) === '1' && metricsAt(c, at).some((other) => other.series === series && hasBound(other, bound))
    const hasEnded = (bound): boolean => times(step, (at) => isStored(at - 1, bound) && !isStored(at, bound)).includes(true)
    // A marker has the time of a scrape, which is after all drawn ones
    if (tracksTimes(c) && [null, ...bounds].some(hasEnded)) return true
    const isNewer = (other): boolean => (isMerging(c) || other.series === series) && !(other.timeMs < timeMs)
    return Math.abs(timeMs - c.baseMs) > minute || c.options[0].honor_timestamps === false || all.slice(0, i).some(isNewer)
  })
}

function isRepeated(c: Context, step: number): boolean {
  const all = metricsAt(c, step).map(({ series }) => (isMerging(c) ? series.slice(0, 2) : series))
  return new Set(all).size < all.length
}

const isCumulative = (c: Context, step: number): boolean =>
  metricsAt(c, step).some(({ type }) => type !== protoTypes.gauge && type !== protoTypes.untyped)
function changesType(c: Context): boolean {
  const all = times(stepOf(c) + 1, (i) => metricsAt(c, i)).flat()
  return all.some((one) => all.some(({ series, type }) => series === one.series && type !== one.type))
}

const switchesFormat = ({ steps }: Context, step: number): boolean => step > 1 && steps[step].format !== steps[step - 1].format
const isReloaded = (c: Context, step: number): boolean => step === reloadStep && changedOptions(c).some((name) => name !== 'sample_limit')
/** Prometheus 2.42 caches a protobuf series by its labels in the order of the response. */
const reordersProtobuf = (c: Context, step: number): boolean =>
  !isVersion3 && c.steps[step].format === 'protobuf' && metricsAt(c, step).some(({ labels }) => Object.keys(labels)[0] !== 'id')
/** Whether only one of the servers may remember the line of a series after this step. */
const cachesDiffer = (c: Context, step: number): boolean =>
  c.hasMoved || [failsMidway, isUntimely, switchesFormat, isReloaded, reordersProtobuf].some((holds) => holds(c, step))

/** Whether the caches have come to differ since the last scrape that has renewed them. */
function cachesStillDiffer(c: Context): boolean {
  // Prometheus 2.42 counts the lines of a failed scrape as part of the next one
  let renewals = isVersion3 ? 1 : 2
  for (let step = stepOf(c); step > 0; step--) {
    if (cachesDiffer(c, step)) return true
    if (step < stepOf(c) && upAt(c, step) === '1' && c.steps[step].body.length > 0) renewals--
    if (renewals === 0) return false
  }
  return false
}

/** How often the input of the case has the time at hand. */
const uses = (c: Context): number =>
  JSON.stringify(c.requests?.map(({ content }) => content) ?? c.steps.map((_, i) => metricsAt(c, i))).split(String(timeOf(c))).length - 1

/** Whether the time at hand is a start time that is not before its own sample. OpenMetrics may lose a millisecond. */
const isMisplacedStart = (c: Context, step: number): boolean =>
  metricsAt(c, step).some(({ startMs, timeMs }) => Math.abs(startMs - timeOf(c)) <= 1 && timeMs <= startMs)

/** What all requests write for the series at hand. */
const writtenOf = ({ requests = [], subject }: Context) =>
  requests
    .flatMap(({ content }) => content)
    .filter((one) => /\d/.exec(one.name ?? one.labels.find(([name]) => name === '__name__'))?.[0] === /\d/.exec(subject)?.[0])

/** Whether the exemplar at hand was written with a histogram. What is stored does not tell, because a late float may have the same time. */
const isOfWrittenHistogram = (c: Context): boolean =>
  writtenOf(c).some(({ histograms, exemplars }) => histograms !== undefined && exemplars.some(({ timeMs }) => timeMs === timeOf(c)))

/** Whether the written series at hand has custom buckets, and is forwarded by a protocol without them. */
const losesCustomBuckets = (c: Context): boolean =>
  c.settings.forwarding === 1 &&
  writtenOf(c).some((one) => one.histograms?.[0].customValues || (one.histogram && c.settings.otlp.convert_histograms_to_nhcb))

/** Whether the series at hand has custom buckets in this step. An agent shows this only by forwarding nothing. */
const isConverted = (c: Context, step: number): boolean =>
  c.settings.isAgent
    ? hasOption(c, 'convert_classic_histograms_to_nhcb') && c.theirs({ view: 'forwarded', at: `#${step}` }) === ''
    : c.ours({ view: 'stored', at: `#${step}` }).includes(';-53;')

/** Whether Prometheus has so far written a marker that Promhive has not. */
const isEndedEarly = (c: Context, subject = c.subject): boolean =>
  soFar(c, (_, i) => c.theirs({ subject, at: `#${i}` }).includes('stale') && !c.ours({ subject, at: `#${i}` }).includes('stale'))

/** The number of series whose timestamped sample of this step is refused only by Prometheus, after a marker that only it has written. */
function refusedAfterMarker(c: Context): number {
  const isExposedNow = ({ subject, at }: Fact): boolean =>
    metricsAt({ ...c, subject }, stepOf(c)).some(({ timeMs }) => Math.abs(timeMs - timeOf({ ...c, at })) <= 1)
  return c.ofJob().filter((fact) => fact.at.startsWith('@') && isExposedNow(fact) && c.theirs(fact) === '' && isEndedEarly(c, fact.subject))
    .length
}

/** Whether the exemplar at hand has the time of a step, its own or that of a sample. OpenMetrics may lose a millisecond. */
const isOfStep = (c: Context, step: number): boolean =>
  c.at === `#${step}` ||
  [c.baseMs + (step - 100) * tickMs, ...metricsAt(c, step).map(({ timeMs }) => timeMs)].some((ms) => Math.abs(ms - timeOf(c)) <= 1)
const hasUntimedExemplar = ({ exemplar }): boolean => exemplar !== undefined && !exemplar.timeMs
const hasSurplusExemplar = (c: Context): boolean => c.series(c.view).some((fact) => c.theirs(fact) !== fact.value)

/** Whether Promhive's values of a counter are exposed ones, less an earlier one. Other types are not checked. */
function isIncrease(c: Context): boolean {
  if (!isSample(c) || !c.subject.includes('_total{') || !c.at.startsWith('#')) return true
  const valuesAt = (step: number): number[] => metricsAt(c, step).map(({ value }) => value)
  const bases = [0, ...times(stepOf(c) + 1, valuesAt).flat()]
  const allowed = ['', 'stale', ...valuesAt(stepOf(c)).flatMap((value) => bases.map((base) => String(value - base)))]
  return c.actual.split(' → ').every((value) => allowed.includes(value))
}

/** Whether the server that lacks the sample at hand has it under another type or unit. */
function hasOtherType(c: Context): boolean {
  const bare = (subject: string): string => subject.replaceAll(/"__(type|unit)__":"\w*",/g, '')
  const subjects = c.subjects().filter((subject) => bare(subject) === bare(c.subject))
  const valuesOf = (lookup: Lookup): Set<string> =>
    new Set(subjects.flatMap((subject) => lookup({ subject }).split(' → '))).difference(new Set(['', 'stale']))
  // Whether a repeated or late sample is refused depends on the series that it goes to, and a start zero is written once per series
  const mayLack = soFar(c, isRepeated) || soFar(c, isUntimely) || /^(0$|\{0;0;)/.test(c.expected + c.actual)
  return subjects.length > 1 && (mayLack || valuesOf(c.ours).symmetricDifference(valuesOf(c.theirs)).size === 0)
}

export const excuses: Record<string, (c: Context) => boolean> = {
  // Faults and accidents of Prometheus
  'Prometheus counts the lines before the error of a failed scrape as seen, so it ends their series late or never': (c) =>
    isExposed(c) && isMarker(c) && nowOrBefore(c, failsMidway),
  'such a marker of Prometheus makes later timestamps out of order, and so does its absence': (c) =>
    isExposed(c) &&
    c.at.startsWith('@') &&
    (c.expected === '' || c.actual === '') &&
    c.steps.some(
      (_, i) =>
        c.theirs({ view: mainView(c), at: `#${i}` }).includes('stale') !== c.ours({ view: mainView(c), at: `#${i}` }).includes('stale'),
    ),
  'Prometheus loses exemplars of converted histograms, and of all but the first native one in a family': (c) =>
    isExposed(c) &&
    isExemplar(c) &&
    c.expected === '' &&
    (/^m\d(_seconds)?\{/.test(c.subject) || (c.subject.includes('_bucket') && hasOption(c, 'convert_classic_histograms_to_nhcb'))),
  'Prometheus stores the start zero of a sample after that sample': (c) =>
    isSample(c) && c.actual === '' && /^(0$|\{0;0;)/.test(c.expected) && isExposed(c) && soFar(c, isMisplacedStart),
  // Source: prometheus tsdb/head_append_v2.go (bestEffortAppendSTZeroSample sees only committed samples)
  'Prometheus stores the start zero of a third data point late, if the series began with the second': (c) =>
    c.job.startsWith('otlp') &&
    isSample(c) &&
    c.expected === '0' &&
    c.actual === '' &&
    (c.settings.windowMinutes > 0 || c.settings.isAgent) &&
    c.requests
      .flatMap(({ content }) => content)
      .some(({ histogram }) => {
        const [first, second, third] = histogram?.dataPoints ?? []
        const isStored = (point): boolean => c.ours({ at: `@${Number(point.timeUnixNano.slice(0, -6)) - c.baseMs}` }) !== ''
        return (
          third?.startTimeUnixNano === `${timeOf(c)}000000` &&
          second.startTimeUnixNano !== third.startTimeUnixNano &&
          !isStored(first) &&
          isStored(second)
        )
      }),
  // Source: prometheus tsdb/agent/db.go (updateTimestamp is called by the commit)
  'a Prometheus agent sends a repeated line that is older than the first of the same scrape': (c) =>
    c.settings.isAgent &&
    isExposed(c) &&
    c.at.startsWith('@') &&
    // If an earlier sample has the same time, the receiver then has both, and may return either
    (c.actual === '' || (c.expected !== '' && uses(c) > 1)) &&
    soFar(c, (_, step) =>
      metricsAt(c, step).some(
        ({ timeMs }, i, all) => Math.abs(timeMs - timeOf(c)) <= 1 && all.slice(0, i).some((one) => !(one.timeMs <= timeMs)),
      ),
    ),
  'Prometheus finds no series for an exemplar of remote write 1 before its first histogram, or with an empty label': (c) =>
    c.job.startsWith('write1') &&
    isExemplar(c) &&
    c.expected === '' &&
    (isOfWrittenHistogram(c) || !c.subject.includes('text')) &&
    !c.actual.includes('x'.repeat(124)),
  'Prometheus loses the marker of a histogram if the same request continues with a float': (c) =>
    c.job.startsWith('write') &&
    (c.view === 'stored' ? c.expected === '' : c.view === 'forwarded') &&
    c.expected + c.actual === 'stale' &&
    c
      .series(mainView(c))
      .findLast(({ at, value }) => timeOf({ ...c, at }) < timeOf(c) && value !== 'stale')
      ?.value.startsWith('{'),
  'Prometheus applies new histogram options a moment after the other options': (c) =>
    c.at === `#${reloadStep}` &&
    c.steps !== undefined &&
    isSample(c) &&
    changedOptions(c).some((name) => name.includes('histograms')) &&
    c.actual.split(' → ').every((value) => c.expected.includes(value)) &&
    c.expected.split(' → ').at(-1) === (c.actual.split(' → ').at(-1) || 'stale'),
  'with st-synthesis, Prometheus ignores the out-of-order window': (c) =>
    has(c, 'st-synthesis') &&
    c.settings.windowMinutes > 0 &&
    isExposed(c) &&
    c.at.startsWith('@') &&
    c.expected === '' &&
    soFar(c, isUntimely),
  'Prometheus forwards no sample that is older than its own start': (c) =>
    c.settings.isAgent && c.at.startsWith('@') && c.expected === '' && timeOf(c) < c.baseMs - minute,
  'in remote write 2, Prometheus sends exemplars without a sample, which its own receiver refuses': (c) =>
    c.settings.isAgent && c.settings.forwarding === 2 && isExemplar(c) && c.expected === '',
  'the start zeros of a Prometheus agent have other, equally empty buckets': (c) =>
    c.settings.isAgent &&
    c.at.startsWith('@') &&
    c.expected.startsWith('{0;0;') &&
    (c.actual.startsWith('{0;0;') || (c.actual === '' && losesCustomBuckets(c))),
  'with st-synthesis, Prometheus does not end a series whose only samples had too long an exemplar': (c) =>
    has(c, 'st-synthesis') && isExposed(c) && isMarker(c) && JSON.stringify(metricsAt(c, stepOf(c) - 1)).includes('x'.repeat(124)),
  // Source: prometheus scrape/scrape_append_v2.go (updateRef is skipped after any error)
  'nor one whose only sample had an exemplar that was out of order': (c) => {
    if (!has(c, 'st-synthesis') || !isExposed(c) || c.expected !== '' || c.actual !== 'stale') return false
    const exemplars = metricsAt(c, stepOf(c) - 1).map(({ exemplar, histogram }) => exemplar ?? histogram?.buckets.at(-1).exemplar)
    const hasNewer = soFar(c, (_, step) => c.theirs({ view: `${c.view} exemplars`, at: `#${step}` }) !== '')
    return hasNewer && exemplars.some((one) => one?.timeMs) && withoutMarkers(c.theirs({ at: `#${stepOf(c) - 2}` })) === ''
  },
  'a Prometheus agent finds no series for any exemplar of remote write 1': (c) =>
    c.settings.isAgent && c.job.startsWith('write1') && isExemplar(c) && c.expected === '',
  'a Prometheus agent sends exemplars that are out of order': (c) =>
    c.settings.isAgent &&
    isExposed(c) &&
    isExemplar(c) &&
    c.at.startsWith('@') &&
    c.actual === '' &&
    // The newer exemplar may be that of a repeated line, which Promhive keeps but does not forward
    (c.series(c.view).some(({ at }) => at.startsWith('#')) ||
      soFar(c, (_, step) => isRepeated(c, step) && c.theirs({ at: `#${step}` }) !== '')),
  'in a converted histogram, Prometheus gives an exemplar without a time that of the previous one': (c) =>
    isExposed(c) &&
    isExemplar(c) &&
    c.actual === '' &&
    hasOption(c, 'convert_classic_histograms_to_nhcb') &&
    soFar(c, (_, step) => metricsAt(c, step).some(({ histogram }) => histogram?.buckets.some(hasUntimedExemplar))),
  'Prometheus does not forward all that it has stored': (c) => c.isReference && !c.settings.isAgent && c.view.startsWith('forwarded'),
  'of two late samples with the same time, either may be returned': (c) =>
    c.settings.windowMinutes > 0 && c.at.startsWith('@') && c.expected !== '' && c.actual !== '' && uses(c) > 1,
  'markers and exemplars are left out with the custom buckets that they accompany': (c) =>
    losesCustomBuckets(c) && c.actual === '' && (c.view === 'forwarded exemplars' || (c.view === 'forwarded' && c.expected === 'stale')),
  'so are the exemplars of a scraped histogram that was converted to custom buckets': (c) =>
    c.steps !== undefined &&
    c.view === 'forwarded exemplars' &&
    c.settings.forwarding === 1 &&
    c.actual === '' &&
    c.steps.some((_, i) => isOfStep(c, i) && isConverted(c, i)),
  // Source: prometheus storage/remote/queue_manager.go (AppendHistograms)
  'remote write 1 has no custom buckets': (c) =>
    c.view === 'forwarded' &&
    c.settings.forwarding === 1 &&
    c.expected.includes(';-53;') &&
    withoutMarkers(c.actual) === (c.at.startsWith('@') ? '' : withoutMarkers(c.theirs())),

  // Changed in Prometheus 3
  'Prometheus 2.42 takes a repeated line without a timestamp after one with it': (c) =>
    !isVersion3 &&
    isExposed(c) &&
    c.actual === '' &&
    nowOrBefore(c, (_, step) => isRepeated(c, step) && metricsAt(c, step).some(({ timeMs }) => timeMs !== undefined)),
  'Prometheus 2.42 reads no unit from protobuf': (c) =>
    !isVersion3 && c.view === 'metadata' && c.subject.endsWith('unit') && c.steps[stepOf(c)].format === 'protobuf',
  'Prometheus 2.42 keeps exemplars of native histograms that have no time': (c) =>
    !isVersion3 &&
    isExemplar(c) &&
    c.actual === '' &&
    /^m\d(_seconds)?\{/.test(c.subject) &&
    c.steps.some((_, i) => isOfStep(c, i) && metricsAt(c, i).some(({ histogram }) => histogram?.buckets.some(hasUntimedExemplar))),
  'Prometheus 2.42 keeps the exemplar of a repeated line': (c) =>
    !isVersion3 && isExposed(c) && isExemplar(c) && c.actual === '' && c.steps.some((_, i) => isOfStep(c, i) && isRepeated(c, i)),

  // Intended in Promhive
  // Source: prometheus storage/remote/otlptranslator/prometheusremotewrite/histograms.go (a marker keeps its buckets), tsdb/agent/db.go
  'a repeated OTLP marker is no conflict, nor is a repeated number for an agent': (c) => {
    if (!c.job.startsWith('otlp') || c.view !== 'response' || c.expected !== '400' || c.actual !== '200' || stepOf(c) === 0) return false
    const [before, now] = [stepOf(c) - 1, stepOf(c)].map((step) => Object.values(c.requests[step].content[0]).at(-1).dataPoints.at(-1))
    const valueOf = ({ flags, asInt, asDouble }) => (flags === 1 ? 'stale' : c.settings.isAgent && (asInt ?? asDouble))
    return before.timeUnixNano === now.timeUnixNano && Boolean(valueOf(now)) && valueOf(before) === valueOf(now)
  },
  // Source: prometheus tsdb/agent/db.go (Append compares only times)
  'an agent accepts the exact repetition of a sample, as a server does': (c) => {
    if (!c.settings.isAgent || c.view !== 'response' || !c.job.startsWith('write')) return false
    const floatsAt = (step: number): string[] =>
      c.requests[step].content.flatMap(({ labels, samples }) => (samples ? `${labels.toSorted()} ${samples}` : []))
    const earlier = times(stepOf(c), floatsAt).flat()
    const repeated = floatsAt(stepOf(c)).filter((one) => earlier.includes(one)).length
    const surplus = Number(c.actual) - Number(c.expected)
    return c.subject === 'status' ? repeated > 0 && c.actual === '204' : c.subject === 'samples' && surplus > 0 && surplus <= repeated
  },
  'identifying attributes that are to be kept make a target_info on their own': (c) =>
    isSample(c) &&
    c.subject.startsWith('target_info') &&
    c.settings.otlp.keep_identifying_resource_attributes &&
    !c.subject.includes('linux'),
  'a pushed text with a negative timestamp is refused as a syntax error, which sets no time of failure': (c) =>
    c.view === 'pushed' && c.subject.startsWith('push_') && soFar(c, (_, step) => / -1000$/m.test(String(c.requests[step].body))),
  'a dropped metric has no metadata': (c) =>
    c.view === 'metadata' &&
    c.actual === '' &&
    c.options.some(({ metric_relabel_configs: [rule] = [] }) =>
      rule?.action === 'keep'
        ? c.subject.startsWith('m2')
        : rule?.regex === '1' && metricsAt(c, stepOf(c)).every(({ labels }) => labels.id === '1'),
    ),

  // Promhive learns only after a scrape which samples were refused, and keeps nothing of a failed one
  'Prometheus ends a series whose tracked timestamp is refused': (c) =>
    isExposed(c) && isMarker(c) && hasOption(c, 'track_timestamps_staleness') && nowOrBefore(c, isUntimely),
  // Source: prometheus scrape/scrape_append_v2.go (seriesAdded needs sampleAdded)
  'Prometheus does not count a new line whose timestamp is before such a marker': (c) => {
    const surplus = parseInt(c.actual) - parseInt(c.expected)
    return isAddedCount(c) && surplus > 0 && surplus <= refusedAfterMarker(c)
  },
  // Source: the same (trackStaleness needs sampleAdded)
  'nor does it end a series again after it has refused the sample that followed a marker': (c) =>
    isExposed(c) &&
    c.expected === '' &&
    c.actual === 'stale' &&
    soFar(c, (_, step) => c.theirs({ at: `#${step}` }).includes('stale')) &&
    metricsAt(c, stepOf(c) - 1).some(
      ({ timeMs }) => timeMs !== undefined && (isEndedEarly(c) || c.theirs({ at: `@${timeMs - c.baseMs}` }) === ''),
    ),
  // Source: the same (addRef needs sampleAdded)
  'Prometheus takes the repetition of a new line whose timestamp it has refused': (c) => {
    if (!isExposed(c) || !c.at.startsWith('#') || c.actual !== '') return false
    const step = stepOf(c) - Number(c.expected === 'stale')
    // Relabelling may merge other lines into the series, so the line and its repetition need not be the first two
    const lines = Map.groupBy(metricsAt(c, step), ({ series }) => series).values()
    const repeats = ([first, second]): boolean => first.timeMs !== undefined && second !== undefined && second.timeMs === undefined
    return lines.some(repeats) && isUntimely(c, step)
  },
  'Promhive keeps the exemplar of a refused sample, which may make a later one out of order': (c) =>
    isExposed(c) && isExemplar(c) && (c.expected === '' || hasSurplusExemplar(c)) && (soFar(c, isUntimely) || soFar(c, isRepeated)),
  // Receivers of remote write 2 refuse an exemplar without a sample
  'that exemplar is not forwarded without its sample': (c) =>
    c.steps !== undefined &&
    c.view === 'forwarded exemplars' &&
    c.expected.startsWith(c.actual) &&
    c.steps.some((_, i) => isOfStep(c, i) && (isRepeated(c, i) || isUntimely(c, i))),
  'of a series that is exposed twice, either start time may count': (c) =>
    isExposed(c) && c.at.startsWith('@') && /^(0$|\{0;0;)/.test(c.expected + c.actual) && soFar(c, isRepeated),
  'a syntax error in OpenMetrics is found before the samples of its family are counted': (c) =>
    isSample(c) &&
    c.subject.startsWith('scrape_samples_') &&
    c.steps[stepOf(c)].fault === 'broken' &&
    c.steps[stepOf(c)].format === 'openmetrics',
  'scrape_series_added counts the misses of a cache': (c) =>
    isAddedCount(c) && (cachesStillDiffer(c) || (hasOption(c, 'convert_classic_histograms_to_nhcb') && changesType(c))),
  'a cached line keeps its first type and unit': (c) =>
    has(c, 'type-and-unit-labels') &&
    isExposed(c) &&
    soFar(c, cachesDiffer) &&
    (!isSample(c) || hasOtherType(c)) &&
    new Set(c.steps.flatMap(({ format }, i) => metricsAt(c, i).map(({ type }) => format + type))).size > 1,
  'st-synthesis counts from the sample at which a line entered the cache': (c) =>
    has(c, 'st-synthesis') &&
    isExposed(c) &&
    soFar(c, isCumulative) &&
    (soFar(c, cachesDiffer) || soFar(c, isRepeated) || changesType(c)) &&
    isIncrease(c),
  'the zero at that sample is written by the next scrape, if it finds the line in the cache': (c) =>
    has(c, 'st-synthesis') &&
    has(c, 'created-timestamp-zero-ingestion') &&
    isExposed(c) &&
    /^(0$|\{0;0;)/.test(c.expected + c.actual) &&
    stepOf(c) < lastStep &&
    isCumulative(c, stepOf(c)) &&
    cachesDiffer(c, stepOf(c) + 1),
  'Prometheus remembers metadata for ten scrapes': (c) => {
    if (c.view !== 'metadata') return false
    const { body, format } = c.steps[stepOf(c)]
    const [family, field] = c.subject.split(' ')
    const isDescribed = body.includes(format === 'protobuf' ? `${family}\x12` : `# ${field.toUpperCase()} ${family} `)
    return !isDescribed || !c.theirs({ view: 'target', subject: 'health' }).startsWith('up')
  },
}

// Where Prometheus is no measure for a scraped job, and why. Promhive must then have the value that the model in
// scrapes.ts computes. A condition is about the input of the series and step at hand.
import { isDeepStrictEqual } from 'node:util'
import { protoTypes } from '../../support/metric-family.ts'
import { has, isExemplar, isSample, mainView, stepOf, timeOf, type Context } from './context.ts'
import { minute, reloadStep, tickMs, times } from './facts.ts'

const isExposed = (c: Context): boolean => c.view.startsWith(mainView(c)) && c.subject.startsWith('m')
const isAddedCount = (c: Context): boolean => isSample(c) && c.subject.startsWith('scrape_series_added')
const withoutMarkers = (values: string): string =>
  [...new Set(values.split(' → '))].filter((value) => value !== 'stale').join()
const isMarker = (c: Context): boolean => isSample(c) && withoutMarkers(c.expected) === withoutMarkers(c.model())
const nowOrBefore = (c: Context, holds: (c: Context, step: number) => boolean): boolean =>
  holds(c, stepOf(c)) || holds(c, stepOf(c) - 1)
const soFar = (c: Context, holds: (c: Context, step: number) => boolean): boolean =>
  times(stepOf(c) + 1, (i) => holds(c, i)).includes(true)
const changedOptions = ({ options: [before, after] }: Context): string[] =>
  Object.keys(after).filter((name) => !isDeepStrictEqual(before[name], after[name]))
const isMerging = (c: Context): boolean => JSON.stringify(c.options).includes('id|text')
const hasOption = (c: Context, name: string): boolean => c.options.some((options) => options[name])

const tracksTimes = (c: Context): boolean => hasOption(c, 'track_timestamps_staleness') || has(c, 'st-synthesis')
const upAt = (c: Context, step: number): string =>
  c.theirs({ view: mainView(c), subject: 'up{"instance":"target"}', at: `#${step}` })

/** What a step exposes for the series at hand, or for all if that is a report series. */
function metricsAt({ steps, subject }: Context, step: number) {
  const family = /^m\d/.exec(subject)?.[0] ?? ''
  const id = /"id":"(\d)"/.exec(subject)?.[1]
  return (steps[step]?.families ?? [])
    .flatMap(({ name, type, metrics }) =>
      metrics.map((metric) => ({ ...metric, type, series: name.slice(0, 2) + metric.labels.id })),
    )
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
    const hasBound = (other, bound): boolean =>
      bound === null || other.histogram?.buckets.some(({ upperBound }) => upperBound === bound)
    const isStored = (at: number, bound): boolean =>
      upAt(c, at) === '1' && metricsAt(c, at).some((other) => other.series === series && hasBound(other, bound))
    const hasEnded = (bound): boolean =>
      times(step, (at) => isStored(at - 1, bound) && !isStored(at, bound)).includes(true)
    // A marker has the time of a scrape, which is after all drawn ones
    if (tracksTimes(c) && [null, ...bounds].some(hasEnded)) return true
    const isNewer = (other): boolean => (isMerging(c) || other.series === series) && !(other.timeMs < timeMs)
    return (
      Math.abs(timeMs - c.baseMs) > minute || c.options[0].honor_timestamps === false || all.slice(0, i).some(isNewer)
    )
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

const switchesFormat = ({ steps }: Context, step: number): boolean =>
  step > 1 && steps[step].format !== steps[step - 1].format
const isReloaded = (c: Context, step: number): boolean =>
  step === reloadStep && changedOptions(c).some((name) => name !== 'sample_limit')
/** Prometheus 2.42 caches a protobuf series by its labels in the order of the response. */
const reordersProtobuf = (c: Context, step: number): boolean =>
  !c.settings.isVersion3 &&
  c.steps[step].format === 'protobuf' &&
  metricsAt(c, step).some(({ labels }) => Object.keys(labels)[0] !== 'id')
/** Whether only one of the servers may remember the line of a series after this step. */
const cachesDiffer = (c: Context, step: number): boolean =>
  c.hasMoved || [failsMidway, isUntimely, switchesFormat, isReloaded, reordersProtobuf].some((holds) => holds(c, step))

/** Whether the caches have come to differ since the last scrape that has renewed them. */
function cachesStillDiffer(c: Context): boolean {
  // Prometheus 2.42 counts the lines of a failed scrape as part of the next one
  let renewals = c.settings.isVersion3 ? 1 : 2
  for (let step = stepOf(c); step > 0; step--) {
    if (cachesDiffer(c, step)) return true
    if (step < stepOf(c) && upAt(c, step) === '1' && c.steps[step].body.length > 0) renewals--
    if (renewals === 0) return false
  }
  return false
}

/** Whether the time at hand is a start time that is not before its own sample. OpenMetrics may lose a millisecond. */
const isMisplacedStart = (c: Context, step: number): boolean =>
  metricsAt(c, step).some(({ startMs, timeMs }) => Math.abs(startMs - timeOf(c)) <= 1 && timeMs <= startMs)

/**
 * Whether the exemplar at hand has the time of a step, its own or that of a sample. OpenMetrics may lose a millisecond.
 */
const isOfStep = (c: Context, step: number): boolean =>
  c.at === `#${step}` ||
  [c.baseMs + (step - 100) * tickMs, ...metricsAt(c, step).map(({ timeMs }) => timeMs)].some(
    (ms) => Math.abs(ms - timeOf(c)) <= 1,
  )
const hasUntimedExemplar = ({ exemplar }): boolean => exemplar !== undefined && !exemplar.timeMs

const isZero = (c: Context): boolean => [c.expected, c.model()].some((value) => /^(0$|\{0;0;)/.test(value))
const isDrawnTime = (c: Context): boolean => c.at.startsWith('@')
const isOfWholeHistogram = (c: Context): boolean => /^m\d(_seconds)?\{/.test(c.subject)
const converts = (c: Context): boolean => hasOption(c, 'convert_classic_histograms_to_nhcb')
/** Whether only Prometheus has the fact at hand. */
const isOnlyTheirs = (c: Context): boolean => isExposed(c) && c.model() === ''
const isOnlyOurs = (c: Context): boolean => isExposed(c) && c.expected === ''

const usesTimeTwice = (c: Context): boolean =>
  JSON.stringify(c.steps.map((_, i) => metricsAt(c, i))).split(String(timeOf(c))).length > 2

/** Whether only one of the servers has a marker for this series in some step. */
const endsDifferently = (c: Context, subject = c.subject): boolean =>
  c.steps.some((_, i) => {
    const fact = { view: mainView(c), subject, at: `#${i}` }
    return c.theirs(fact).includes('stale') !== c.model(fact).includes('stale')
  })

const isTimedAt = (c: Context, subject: string, step: number): boolean =>
  metricsAt({ ...c, subject }, step).some(({ timeMs }) => timeMs)

export const scrapeExcuses: Record<string, (c: Context) => boolean> = {
  // Faults and accidents of Prometheus
  'Prometheus counts the lines before the error of a failed scrape as seen, so it ends their series late or never': (
    c,
  ) => isExposed(c) && isMarker(c) && nowOrBefore(c, failsMidway),
  'a marker that only one server has written makes later timestamps out of order there': (c) =>
    isDrawnTime(c) && (isOnlyTheirs(c) || isOnlyOurs(c)) && endsDifferently(c),
  'Prometheus loses exemplars of converted histograms, and of all but the first native one in a family': (c) =>
    isOnlyOurs(c) && isExemplar(c) && (isOfWholeHistogram(c) || (c.subject.includes('_bucket') && converts(c))),
  'Prometheus stores the start zero of a sample after that sample': (c) =>
    isOnlyTheirs(c) && isSample(c) && isZero(c) && soFar(c, isMisplacedStart),
  // Source: prometheus tsdb/agent/db.go (updateTimestamp is called by the commit)
  'a Prometheus agent sends a repeated line that is older than the first of the same scrape': (c) =>
    c.settings.isAgent &&
    isExposed(c) &&
    isDrawnTime(c) &&
    c.expected !== '' &&
    soFar(c, (_, step) =>
      metricsAt(c, step).some(
        ({ timeMs }, i, all) =>
          Math.abs(timeMs - timeOf(c)) <= 1 && all.slice(0, i).some((one) => !(one.timeMs <= timeMs)),
      ),
    ),
  'Prometheus applies new histogram options a moment after the other options': (c) =>
    c.at === `#${reloadStep}` &&
    isSample(c) &&
    changedOptions(c).some((name) => name.includes('histograms')) &&
    c.expected.split(' → ').at(-1) === (c.model().split(' → ').at(-1) || 'stale'),
  'with st-synthesis, Prometheus ignores the out-of-order window': (c) =>
    has(c, 'st-synthesis') && c.settings.windowMinutes > 0 && isOnlyOurs(c) && isDrawnTime(c) && soFar(c, isUntimely),
  'a Prometheus agent forwards no scraped sample that is older than its own start': (c) =>
    c.settings.isAgent && isOnlyOurs(c) && isDrawnTime(c) && timeOf(c) < c.baseMs - minute,
  'in remote write 2, a Prometheus agent sends scraped exemplars without a sample, which its own receiver refuses': (
    c,
  ) => c.settings.isAgent && c.settings.forwarding === 2 && isOnlyOurs(c) && isExemplar(c),
  'with st-synthesis, Prometheus does not end a series whose only samples had too long an exemplar': (c) =>
    has(c, 'st-synthesis') &&
    isExposed(c) &&
    isMarker(c) &&
    JSON.stringify(metricsAt(c, stepOf(c) - 1)).includes('x'.repeat(124)),
  // Source: prometheus scrape/scrape_append_v2.go (updateRef is skipped after any error)
  'with st-synthesis, Prometheus does not end a series whose only sample had an exemplar that was out of order': (
    c,
  ) => {
    if (!has(c, 'st-synthesis') || !isOnlyOurs(c) || !isMarker(c)) return false
    const exemplars = metricsAt(c, stepOf(c) - 1).map(
      ({ exemplar, histogram }) => exemplar ?? histogram?.buckets.at(-1).exemplar,
    )
    const hasNewer = soFar(c, (_, step) => c.theirs({ view: `${c.view} exemplars`, at: `#${step}` }) !== '')
    return (
      hasNewer && exemplars.some((one) => one?.timeMs) && withoutMarkers(c.theirs({ at: `#${stepOf(c) - 2}` })) === ''
    )
  },
  'a Prometheus agent sends exemplars that are out of order': (c) =>
    c.settings.isAgent &&
    isOnlyTheirs(c) &&
    isExemplar(c) &&
    isDrawnTime(c) &&
    // The newer exemplar may be one that Promhive keeps but does not forward
    c.steps.some((_, i) => c.model({ view: 'stored exemplars', at: `#${i}` }) + c.theirs({ at: `#${i}` }) !== ''),
  'in a converted histogram, Prometheus gives an exemplar without a time that of the previous one': (c) =>
    isOnlyTheirs(c) &&
    isExemplar(c) &&
    converts(c) &&
    soFar(c, (_, step) => metricsAt(c, step).some(({ histogram }) => histogram?.buckets.some(hasUntimedExemplar))),
  'of two late scraped samples with the same time, either may be returned': (c) =>
    c.settings.windowMinutes > 0 && isDrawnTime(c) && c.expected !== '' && usesTimeTwice(c),
  // Source: prometheus storage/remote/queue_manager.go (AppendHistograms)
  'remote write 1 leaves out a histogram that was converted to custom buckets, and its exemplars': (c) =>
    c.view.startsWith('forwarded') &&
    c.settings.forwarding === 1 &&
    converts(c) &&
    isOfWholeHistogram(c) &&
    (c.expected.includes(';-53;') || (c.view === 'forwarded exemplars' && c.model() === '')),

  // Changed in Prometheus 3
  'Prometheus 2.42 takes a repeated line without a timestamp after one with it': (c) =>
    !c.settings.isVersion3 &&
    isOnlyTheirs(c) &&
    nowOrBefore(c, (_, step) => isRepeated(c, step) && metricsAt(c, step).some(({ timeMs }) => timeMs !== undefined)),
  'Prometheus 2.42 reads no unit from protobuf': (c) =>
    !c.settings.isVersion3 &&
    c.view === 'metadata' &&
    c.subject.endsWith('unit') &&
    c.steps[stepOf(c)].format === 'protobuf',
  'Prometheus 2.42 keeps exemplars of native histograms that have no time': (c) =>
    !c.settings.isVersion3 &&
    isOnlyTheirs(c) &&
    isExemplar(c) &&
    isOfWholeHistogram(c) &&
    c.steps.some(
      (_, i) => isOfStep(c, i) && metricsAt(c, i).some(({ histogram }) => histogram?.buckets.some(hasUntimedExemplar)),
    ),
  'Prometheus 2.42 keeps the exemplar of a repeated line': (c) =>
    !c.settings.isVersion3 &&
    isOnlyTheirs(c) &&
    isExemplar(c) &&
    c.steps.some((_, i) => isOfStep(c, i) && isRepeated(c, i)),

  // Intended in Promhive
  'a dropped metric has no metadata': (c) =>
    c.view === 'metadata' &&
    c.model() === '' &&
    c.options.some(({ metric_relabel_configs: [rule] = [] }) =>
      rule?.action === 'keep'
        ? c.subject.startsWith('m2')
        : rule?.regex === '1' && metricsAt(c, stepOf(c)).every(({ labels }) => labels.id === '1'),
    ),

  // Promhive learns only after a scrape which samples were refused, and keeps nothing of a failed one
  'Prometheus ends a series whose tracked timestamp is refused': (c) =>
    isExposed(c) && isMarker(c) && hasOption(c, 'track_timestamps_staleness') && nowOrBefore(c, isUntimely),
  // Source: prometheus scrape/scrape_append_v2.go (seriesAdded needs sampleAdded)
  'Prometheus does not count a new line whose timestamp is before a marker that only Prometheus has written': (c) =>
    isAddedCount(c) &&
    parseInt(c.model()) > parseInt(c.expected) &&
    c.subjects().some((subject) => isTimedAt(c, subject, stepOf(c)) && endsDifferently(c, subject)),
  'Prometheus counts such a line later, with the first sample that it accepts': (c) =>
    isAddedCount(c) &&
    parseInt(c.model()) < parseInt(c.expected) &&
    c.subjects().some((subject) => isTimedAt(c, subject, stepOf(c) - 1) && endsDifferently(c, subject)),
  // Source: prometheus scrape/scrape_append_v2.go (trackStaleness needs sampleAdded)
  'Prometheus does not end a series again after it has refused the sample that followed a marker': (c) =>
    isOnlyOurs(c) &&
    isMarker(c) &&
    soFar(c, (_, step) => c.theirs({ at: `#${step}` }).includes('stale')) &&
    metricsAt(c, stepOf(c) - 1).some(({ timeMs }) => timeMs !== undefined),
  // Source: prometheus scrape/scrape_append_v2.go (addRef needs sampleAdded)
  'Prometheus takes the repetition of a new line whose timestamp it has refused': (c) => {
    if (!isOnlyTheirs(c) || isDrawnTime(c)) return false
    const step = stepOf(c) - Number(c.expected === 'stale')
    // Relabelling may merge other lines into the series, so the line and its repetition need not be the first two
    const lines = Map.groupBy(metricsAt(c, step), ({ series }) => series).values()
    const repeats = ([first, second]): boolean =>
      first.timeMs !== undefined && second !== undefined && second.timeMs === undefined
    return lines.some(repeats) && isUntimely(c, step)
  },
  'Promhive keeps the exemplar of a refused sample, which may make a later one out of order': (c) =>
    isExposed(c) && isExemplar(c) && (soFar(c, isUntimely) || soFar(c, isRepeated)),
  // Receivers of remote write 2 refuse an exemplar without a sample
  'the exemplar of a refused sample is not forwarded': (c) =>
    c.view === 'forwarded exemplars' &&
    c.steps.some((_, i) => isOfStep(c, i) && (isRepeated(c, i) || isUntimely(c, i))),
  'of a series that OpenMetrics exposes twice, the last start time counts': (c) =>
    isExposed(c) && isDrawnTime(c) && isZero(c) && soFar(c, isRepeated),
  'scrape_series_added counts the misses of a cache': (c) =>
    isAddedCount(c) && (cachesStillDiffer(c) || (converts(c) && changesType(c))),
  'a cached line keeps its first type and unit': (c) =>
    has(c, 'type-and-unit-labels') &&
    isExposed(c) &&
    soFar(c, cachesDiffer) &&
    new Set(c.steps.flatMap(({ format }, i) => metricsAt(c, i).map(({ type }) => format + type))).size > 1,
  'st-synthesis counts from the sample at which a line entered the cache': (c) =>
    has(c, 'st-synthesis') &&
    isExposed(c) &&
    soFar(c, isCumulative) &&
    (soFar(c, cachesDiffer) || soFar(c, isRepeated) || changesType(c)),
  'the zero at the base of a synthesis is written by the next scrape, if it finds the line in the cache': (c) =>
    has(c, 'st-synthesis') &&
    has(c, 'created-timestamp-zero-ingestion') &&
    isExposed(c) &&
    isZero(c) &&
    stepOf(c) + 1 < c.steps.length &&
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

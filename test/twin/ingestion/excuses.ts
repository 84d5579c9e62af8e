// The differences from Prometheus that are accepted, each with its reason. An excuse does not see Promhive's value, but
// predicts it. Each has a row in ../ingestion-excuses.test.ts.
import { has, isExemplar, isSample, stepOf, timeOf, type Context } from './context.ts'
import { minute, printTime, reloadStep, someValue, unpredictable, type Prediction } from './facts.ts'
import { scrapeExcuses } from './scrape-excuses.ts'
import { metricOf, onlyOf, pointsOf, repetitionsIn, type Point } from './written.ts'

/** False if the excuse does not apply. */
type Excuse = (c: Context) => Prediction | false

/** The model of a scraped job describes one Promhive that has scraped the target from the start. */
function modelled(c: Context): Prediction | false {
  // Two runs of Prometheus differ only in the moment of the reload, and in the number of repeated scrapes
  if (c.isReference)
    return (c.at === `#${reloadStep}` || c.view === 'metadata' || c.predicted() === someValue) && unpredictable
  const dependsOnCache = c.subject.startsWith('m')
    ? has(c, 'st-synthesis') || has(c, 'type-and-unit-labels')
    : c.subject.includes('added')
  return c.hasMoved && (dependsOnCache || c.view === 'metadata') ? unpredictable : c.predicted()
}

const isWritten = (c: Context): boolean => /^(write|otlp)/.test(c.job)
/** What all requests write for the series at hand. */
const writtenOf = (c: Context): Point[] =>
  isWritten(c)
    ? pointsOf(c.requests, c.settings).filter(({ metric }) => metric === metricOf(c.subject.split('{')[0]))
    : []
const writtenNow = (c: Context): Point[] => writtenOf(c).filter(({ timeMs }) => timeMs === timeOf(c))
const startedNow = (c: Context): Point[] =>
  has(c, 'created-timestamp-zero-ingestion') && !c.job.startsWith('write1')
    ? writtenOf(c).filter(({ startMs, timeMs }) => startMs === timeOf(c) && startMs < timeMs)
    : []
const isForwarded = (c: Context, point: Point): boolean => c.settings.forwarding === 2 || !point.hasCustomBuckets

/** The samples and start zeros that are written for the time at hand. */
const candidatesOf = (c: Context): Prediction[] => [
  ...writtenNow(c).map(({ value }) => value),
  ...startedNow(c).map(({ zero }) => zero),
]

/** The exemplar that was written for the time at hand, if Prometheus has lost it. */
const lostExemplar = (c: Context): string | false =>
  isExemplar(c) && c.expected === '' && (writtenNow(c).find(({ exemplar }) => exemplar)?.exemplar ?? false)

/** Whether the last sample before the time at hand is a histogram. */
const followsHistogram = (c: Context): boolean =>
  c
    .series()
    .findLast(({ at, value }) => timeOf({ ...c, at }) < timeOf(c) && value !== 'stale')
    ?.value.startsWith('{') === true

/**
 * The value of `push_time_seconds` or `push_failure_time_seconds`, had the texts with negative timestamps not been
 * pushed.
 */
function pushTimeWithoutNegatives(c: Context): string | false {
  const group = (path: string): string => `${/instance(?:\/|=")([abc])/.exec(path)?.[1]} ${/L3Zhcg|\/var/.test(path)}`
  let statuses = new Set<string>()
  let isAffected = false
  for (const [step, { method, path, body }] of c.requests.slice(0, stepOf(c) + 1).entries()) {
    if (group(path) !== group(c.subject)) continue
    if (method === 'DELETE') {
      statuses = new Set()
      isAffected = false
    } else if (/ -1000$/m.test(String(body))) isAffected = true
    else statuses.add(c.theirs({ view: 'response', subject: 'status', at: `#${step}` }))
  }
  return (
    isAffected &&
    (statuses.size === 0 ? '' : String(statuses.has(c.subject.startsWith('push_failure') ? '400' : '200')))
  )
}

const requestExcuses: Record<string, Excuse> = {
  // Faults and accidents of Prometheus
  // Source: prometheus tsdb/head_append_v2.go (bestEffortAppendSTZeroSample sees only committed samples)
  'Prometheus stores the start zero of a third data point late, if the series began with the second': (c) => {
    if (
      !c.job.startsWith('otlp') ||
      !isSample(c) ||
      c.expected !== '0' ||
      (c.settings.windowMinutes === 0 && !c.settings.isAgent)
    )
      return false
    const isStored = ({ timeMs }: Point): boolean => c.theirs({ at: printTime(timeMs, c.baseMs) }) !== ''
    const isLate = ([first, second, third]: Point[]): boolean =>
      third?.startMs === timeOf(c) && second.startMs !== third.startMs && !isStored(first) && isStored(second)
    return [...Map.groupBy(writtenOf(c), ({ step }) => step).values()].some(isLate) && ''
  },
  'Prometheus finds no series for an exemplar of remote write 1 before its first histogram, or with an empty label': (
    c,
  ) =>
    c.job.startsWith('write1') &&
    (writtenNow(c).some(({ isHistogram }) => isHistogram) || !c.subject.includes('text')) &&
    lostExemplar(c),
  'a Prometheus agent finds no series for any exemplar of remote write 1': (c) =>
    c.settings.isAgent && c.job.startsWith('write1') && lostExemplar(c),
  'in remote write 2, a Prometheus agent sends written exemplars without a sample, which its own receiver refuses': (
    c,
  ) => c.settings.isAgent && c.settings.forwarding === 2 && lostExemplar(c),
  'Prometheus loses the marker of a histogram if the same request continues with a float': (c) =>
    c.job.startsWith('write') &&
    isSample(c) &&
    c.expected === '' &&
    candidatesOf(c).includes('stale') &&
    followsHistogram(c) &&
    'stale',
  'as a receiver, Prometheus loses the marker of a histogram in the same way': (c) =>
    c.job.startsWith('write') && c.view === 'forwarded' && c.expected === 'stale' && followsHistogram(c) && '',
  'a Prometheus agent forwards no written sample that is older than its own start': (c) =>
    c.settings.isAgent &&
    isSample(c) &&
    c.expected === '' &&
    timeOf(c) < c.baseMs - minute &&
    candidatesOf(c).length > 0 &&
    onlyOf(candidatesOf(c), someValue),
  'the start zeros that are written to a Prometheus agent have other, equally empty buckets': (c) => {
    const [first] = c.settings.isAgent && isSample(c) && c.expected.startsWith('{0;0;') ? startedNow(c) : []
    return first !== undefined && (isForwarded(c, first) ? first.zero : '')
  },
  'of two late written samples with the same time, either may be returned': (c) =>
    c.settings.windowMinutes > 0 &&
    ['stored', 'forwarded'].includes(c.view) &&
    c.expected !== '' &&
    candidatesOf(c).length > 1 &&
    onlyOf(
      candidatesOf(c).filter((value) => value !== c.expected),
      someValue,
    ),
  // Source: prometheus storage/remote/queue_manager.go (AppendHistograms)
  'remote write 1 leaves out a written histogram with custom buckets, and its markers and exemplars': (c) => {
    const isLeftOut = (point: Point): boolean => !isForwarded(c, point)
    if (c.view === 'forwarded exemplars') return writtenNow(c).some(isLeftOut) && ''
    return c.view === 'forwarded' && /^stale$|;-53;/.test(c.expected) && writtenOf(c).some(isLeftOut) && ''
  },

  // Intended in Promhive
  // Source: prometheus storage/remote/otlptranslator/prometheusremotewrite/histograms.go (a marker keeps its buckets),
  // tsdb/agent/db.go
  'a repeated OTLP marker is no conflict, nor is a repeated number for an agent': (c) => {
    if (!c.job.startsWith('otlp') || c.view !== 'response' || c.expected !== '400') return false
    const points = pointsOf(c.requests, c.settings).filter(({ metric }) => metric === '0')
    const [before, now] = [stepOf(c) - 1, stepOf(c)].map((at) => points.findLast(({ step }) => step === at))
    const mayRepeat = now.value === 'stale' || (c.settings.isAgent && now.value !== someValue)
    return mayRepeat && before?.timeMs === now.timeMs && before.value === now.value && '200'
  },
  // Source: prometheus tsdb/agent/db.go (Append compares only times)
  'an agent accepts the exact repetition of a sample, as a server does': (c) => {
    if (!c.settings.isAgent || c.view !== 'response' || !c.job.startsWith('write')) return false
    const count = repetitionsIn(pointsOf(c.requests, c.settings), stepOf(c), c.baseMs)
    return count > 0 && (c.subject === 'status' ? '204' : c.subject === 'samples' && String(Number(c.expected) + count))
  },
  'identifying attributes that are to be kept make a target_info on their own': (c) =>
    isSample(c) &&
    c.subject.startsWith('target_info') &&
    c.settings.otlp.keep_identifying_resource_attributes &&
    !c.subject.includes('linux') &&
    pointsOf(c.requests, c.settings).some(({ timeMs }) => timeMs === timeOf(c)) &&
    '1',
  'a pushed text with a negative timestamp is refused as a syntax error, which sets no time of failure': (c) =>
    c.view === 'pushed' && c.subject.startsWith('push_') && pushTimeWithoutNegatives(c),
}

const within = (table, excuseOf): [string, Excuse][] =>
  Object.entries(table).map(([reason, one]) => [reason, excuseOf(one)])

export const excuses: Record<string, Excuse> = Object.fromEntries([
  ...within(scrapeExcuses, (applies) => (c) => c.steps !== undefined && applies(c) && modelled(c)),
  ...within(requestExcuses, (predict) => (c) => c.requests !== undefined && predict(c)),
  [
    'Prometheus does not forward all that it has stored',
    (c) => c.isReference && !c.settings.isAgent && c.view.startsWith('forwarded') && unpredictable,
  ],
])

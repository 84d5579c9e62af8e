// What the twin test asks both servers after each event.
import type { Rng } from '../../src/core/base/rng.ts'
import { compileMatchers } from '../../src/core/model/matching.ts'
import { parseMetricSelector } from '../../src/promql/parse/parse.ts'
import { randomQuery } from '../support/promql/cases.ts'
import { randomHistogramQuery } from '../support/promql/histogram-cases.ts'
import { seriesKey } from '../support/query-responses.ts'
import { hour, minute, type History, type Series } from './history.ts'
import { isVersion3 } from './reference.ts'
import * as requests from './requests.ts'

export type Question = Readonly<{
  text: string
  request: requests.Request
  /** Entries that either response may have or lack. */
  optional?: ReadonlySet<string>
  /** Set for APIs that do not read the bucket: the start of their range. */
  localFromMs?: number
}>

/** What has happened so far. */
export type Past = {
  readonly history: History
  /**
   * Series that a deletion has matched. Lists may show them until their blocks are rewritten, even if no sample is
   * left.
   */
  readonly deleted: Set<Series>
  /** Snapshots have no exemplars. */
  exemplarsFromMs: number
}

/**
 * What Prometheus 2 lacks or calculates differently: the first step of subqueries, extrapolation, `predict_linear` with
 * `@`, the name after `atan2`.
 */
const changedIn3 = /:\w*\]|\b(rate|increase|first_over_time|mad_over_time|predict_linear)\(|fill|atan2/
/**
 * Up to 3.14, the two fill values are swapped with `group_right`. Inside `histogram_count` and its like, histograms are
 * compared without their buckets (test/promql/histogram-stats.test).
 */
const wrongIn3 = /group_right \([^)]*\) fill_|^histogram_(count|sum|avg)\(.*(resets\(|changes\(|[=!]=)/
/** The quantile of negative counts depends on the empty buckets that a histogram gets from others in its chunk. */
const undefinedIn3 = /^histogram_quantile\([^,]*,.*(-|delta)/
const histogramsIn2 = [
  'latency',
  'sum(latency)',
  'sum by (job) (sizes)',
  'histogram_count(sum by (zone) (pod_latency))',
]
/**
 * Label functions and joins of enough series to run on the shards. In the last two, series get equal labels, which is
 * an error.
 */
const pushedDown = [
  'sum by (version) (delta(http_requests_total[30m]) * on (pod) group_left (version) last_over_time(pod_info{zone="zone-1"}[30m]))',
  'max by (class) (label_replace(last_over_time(http_requests_total[30m]), "class", "${1}xx", "code", "(.).."))',
  'count by (job) (http_requests_total unless on (pod) pod_info{version=~"1.1.*"})',
  'avg by (job) (duration_seconds_sum) < on (job) group_right label_join(duration_seconds_bucket, "at", "/", "zone", "pod")',
  'count(label_replace(last_over_time(http_requests_total[1h]), "code", "", "code", ".*"))',
  'count(last_over_time(http_requests_total[1h]) * on () group_left (path) vector(1))',
]
/**
 * Series that begin and end, at steps for which a bucket has downsampled points. These do not show when a series has
 * ended.
 */
const atLongSteps = [
  'count by (job) (pod_info)',
  'sum by (zone) (duration_seconds_sum * on (pod) group_left (version) pod_info)',
]

export function matching(series: readonly Series[], selector: string): Series[] {
  const matchers = compileMatchers(parseMetricSelector(selector).matchers)
  return series.filter(({ labels }) => matchers.every((matcher) => matcher.matches(labels[matcher.name] ?? '')))
}

/** No stored sample is infinite. Of what the queries contain, only these can give an infinity. */
const makesInfinity = /Inf| [/^] |\b(ln|exp)\(|quantile_over_time\(-/

/**
 * Up to 3.14, a quantile that falls on a value is NaN if that value or the next is infinite
 * (test/promql/since-3-15.test).
 */
export function isKnownWrong({ text }: Question, wanted: ReadonlyMap<string, readonly string[]>): boolean {
  return (
    quantileArguments(text).some((inner) => makesInfinity.test(inner)) &&
    [...wanted.values()].some((numbers) => numbers.includes('NaN'))
  )
}

/** The text between the parentheses of each `quantile` and `quantile_over_time`. */
function quantileArguments(text: string): string[] {
  return Array.from(
    text.matchAll(/\bquantile(?:_over_time| (?:by|without) \([^)]*\) )?\(/g),
    ({ index, 0: opening }) => {
      const start = index + opening.length
      let end = start
      for (let depth = 1; depth > 0 && end < text.length; end++)
        depth += Number(text[end] === '(') - Number(text[end] === ')')
      return text.slice(start, end - 1)
    },
  )
}

const query = (form: Readonly<Record<string, string>>): Question => ({
  text: JSON.stringify(form),
  request: requests.query(form),
})
const instant = (text: string, timeMs: number): Question => query({ query: text, time: String(timeMs / 1000) })
const matcher = (name: string, value: string, operator = '='): string => `${name}${operator}${JSON.stringify(value)}`

/** Panels of counters, of late samples, of series that end, and of a join. */
const panels = [
  'sum by (job, instance) (requests_total)',
  'sum by (job) (count_over_time(queue_length[30m]))',
  'count by (job, zone) (pod_info)',
  pushedDown[0],
]

/** A dashboard that ends at this time. One range stays in the head, and the other reaches blocks or the bucket. */
export function dashboardQuestions(endMs: number): Question[] {
  return panels.map((text, i) => {
    const [lengthMs, step] = i % 2 === 0 ? [2 * hour, '120'] : [6 * hour, '600']
    return query({ query: text, ...requests.rangeForm({ startMs: endMs - lengthMs, endMs }), step })
  })
}

/** About the targets and rules, at the present time. */
export const liveQuestions: readonly Question[] = [
  ...['{job="node",__name__=~"open_files|wait.*|generation|up"}', '{__name__=~".+:.+"}', 'ALERTS'].map((text) => ({
    text,
    request: requests.present(text),
  })),
  { text: 'federation', request: requests.federation('{__name__=~"open_files|wait.*|.+:.+"}') },
]

export function statusQuestion(): Question {
  const lists = ['seriesCountByMetricName', 'labelValueCountByLabelName', 'seriesCountByLabelValuePair']
  return {
    text: 'status/tsdb',
    request: requests.headStatus([...lists, ...(isVersion3 ? ['memoryInBytesByLabelName'] : [])]),
  }
}

/** About the samples of remote write. */
export class Questions {
  readonly #rng: Rng
  readonly #past: Past
  readonly #sent: Series[]
  readonly #startMs: number
  readonly #endMs: number

  constructor(rng: Rng, past: Past) {
    this.#rng = rng
    this.#past = past
    this.#sent = past.history.series.filter(({ isSent }) => isSent)
    this.#startMs = past.history.startMs
    this.#endMs = past.history.sentUntilMs
  }

  /** @param drawn number of random questions of each kind. */
  all(drawn: number): Question[] {
    const some = (count: number, make: () => Question | Question[]): Question[] =>
      Array.from({ length: count }, make).flat()
    return [
      ...this.#everyPair(),
      ...this.everySampleFrom(this.#startMs),
      instant('histogram_quantile(0.9, sum by (job, le) (last_over_time(duration_seconds_bucket[1h])))', this.#time()),
      ...some(drawn, () => this.#selectorQuestions()),
      ...some(drawn * 4, () => this.#promql(randomQuery)),
      ...pushedDown.map((text) => instant(text, this.#time())),
      ...pushedDown.slice(0, 3).map((text) => this.#promql(() => text)),
      ...atLongSteps.map((text) =>
        query({ query: text, ...requests.rangeForm({ startMs: this.#startMs, endMs: this.#endMs }), step: '1801' }),
      ),
      // These read summaries of blocks. The second of each kind finds them in the cache
      ...['resets', ...(isVersion3 ? ['increase'] : []), 'changes', 'max_over_time'].map((name) =>
        instant(`sum by (code) (${name}(http_requests_total[${this.#endMs - this.#startMs}ms]))`, this.#endMs),
      ),
      ...histogramsIn2.map((text) => instant(text, this.#time())),
      ...(isVersion3 ? some(drawn * 2, () => this.#promql(randomHistogramQuery)) : []),
      ...['labels', 'label/__name__/values', 'label/pod/values'].map((path) => this.#list(path, null)),
      this.#exemplars(),
    ]
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#rng.below(from.length)]
  }

  /** A whole second, as often in the head as in a block. */
  #time(): number {
    const spanMs = Math.min(this.#rng.chance(0.5) ? 2 * hour : Infinity, this.#endMs - this.#startMs)
    return this.#endMs - this.#rng.below(spanMs / 1000) * 1000
  }

  /**
   * Counts the series of every pair that many series have, and of some pairs of the other labels, in the head and at an
   * earlier time.
   */
  #everyPair(): Question[] {
    const counts = new Map<string, number>()
    for (const { labels } of this.#sent) {
      for (const name in labels)
        if (name !== 'pod') counts.set(matcher(name, labels[name]), (counts.get(matcher(name, labels[name])) ?? 0) + 1)
    }
    const rare = Array.from({ length: 5 }, () => this.#pairs(this.#pick(this.#sent))).flat()
    const pairs = [...new Set([...[...counts].filter(([, count]) => count > 100).map(([pair]) => pair), ...rare])]
    const counted = pairs.map(
      (pair) => `label_replace(count(last_over_time({${pair}}[40m])), "pair", ${JSON.stringify(pair)}, "", "")`,
    )
    return [this.#endMs, this.#time()].map((timeMs) => ({
      ...instant(counted.join(' or '), timeMs),
      text: `series of each pair at ${timeMs}`,
    }))
  }

  /** Any sample that is lost, changed or stored twice changes one of these sums. */
  everySampleFrom(fromMs: number): Question[] {
    if (fromMs >= this.#endMs) return []
    const floats = this.#sent.filter(({ kind }) => !kind.startsWith('native'))
    const names = [...new Set(floats.map(({ labels }) => labels['__name__']))].filter(
      (name) => !/^runtime_[1-9]/.test(name),
    )
    const all = `[${this.#endMs - Math.max(fromMs, this.#startMs)}ms]`
    return [
      ...names.map((name) => instant(`sum by (job) (sum_over_time(${name}${all}))`, this.#endMs)),
      ...['latency', 'sizes', 'pod_latency'].map((name) =>
        instant(`sum by (job) (count_over_time(${name}${all}))`, this.#endMs),
      ),
    ]
  }

  #pairs({ labels }: Series): string[] {
    return Object.entries(labels).map(([name, value]) => matcher(name, value))
  }

  /** Two pairs of one series, and sometimes another kind of matcher. Adds pairs until at most 2,000 series match. */
  #selector(): string {
    const pairs = this.#pairs(this.#pick(this.#sent))
    const take = (): string => pairs.splice(this.#rng.below(pairs.length), 1)[0]
    const chosen = [take(), take()]
    if (this.#rng.chance(0.5))
      chosen.push(this.#pick(['zone!="zone-1"', 'pod=~"pod-.*[1-4]"', 'code!~"5.."', 'env=""', 'job=~"api|service-1"']))
    while (matching(this.#sent, `{${chosen.join()}}`).length > 2000)
      chosen.push(pairs.length > 0 ? take() : 'pod=~".*1"')
    return `{${chosen.join()}}`
  }

  #selectorQuestions(): Question[] {
    const selector = this.#selector()
    const endMs = this.#time()
    const range = { startMs: endMs - this.#pick([10 * minute, hour, 5 * hour]), endMs }
    const hasOnlyFloats = !matching(this.#sent, selector).some(({ kind }) => kind.startsWith('native'))
    const read = (form: 'chunks' | 'samples'): Question => ({
      text: `remote read of ${form}: ${selector} ${JSON.stringify(range)}`,
      request: requests.remoteRead(selector, range, form),
      localFromMs: range.startMs,
    })
    return [
      instant(`${selector}[${(range.endMs - range.startMs) / 1000}s]`, endMs),
      query({ query: selector, ...requests.rangeForm(range), step: '271' }),
      this.#list('series', selector),
      this.#list(this.#pick(['labels', 'label/pod/values', 'label/path/values', 'label/job/values']), selector),
      // Prometheus 2.42 sends no native histograms as samples
      read((isVersion3 || hasOnlyFloats) && this.#rng.chance(0.5) ? 'samples' : 'chunks'),
    ]
  }

  /** Over all times: for shorter ranges, lists depend on where chunks and blocks end. */
  #list(path: string, selector: string | null): Question {
    const name = /^label\/(\w+)/.exec(path)?.[1]
    const entries = ({ labels }: Series): string[] =>
      path === 'series' ? [seriesKey(labels)] : name === undefined ? Object.keys(labels) : [labels[name]]
    const { true: deleted = [], false: others = [] } = Object.groupBy(
      selector === null ? this.#sent : matching(this.#sent, selector),
      (one) => String(this.#past.deleted.has(one)),
    )
    const optional = new Set(deleted.flatMap(entries)).difference(new Set(others.flatMap(entries)))
    const form = { start: String(this.#startMs / 1000), ...(selector !== null && { 'match[]': selector }) }
    return { text: `${path} ${JSON.stringify(form)}`, request: requests.list(path, form), optional }
  }

  #promql(make: (rng: Rng, startMs: number) => string): Question {
    const startMs = this.#time() - hour - 20 * minute
    let text = make(this.#rng, startMs)
    while (isVersion3 ? wrongIn3.test(text) || undefinedIn3.test(text) : changedIn3.test(text))
      text = make(this.#rng, startMs)
    const fromMs = startMs + this.#rng.below(1200) * 1000
    if (this.#rng.chance(0.3)) return instant(text, fromMs)
    const step = this.#pick([15, 60, 73, 300])
    return query({
      query: text,
      ...requests.rangeForm({ startMs: fromMs, endMs: fromMs + step * this.#rng.below(12) * 1000 }),
      step: String(step),
    })
  }

  #exemplars(): Question {
    const range = { startMs: Math.max(this.#endMs - 2 * hour, this.#past.exemplarsFromMs), endMs: this.#endMs }
    return { text: `exemplars ${JSON.stringify(range)}`, request: requests.exemplars('requests_total', range) }
  }
}

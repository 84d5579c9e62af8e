// Draws scrape jobs: their options before and after the reload, and the response of their target at each step.
import { protoTypes, type ProtoFamily, type ProtoMetric } from '../../support/metric-family.ts'
import { isVersion3 } from '../reference.ts'
import { bodyOf, contentTypes, type Format } from './bodies.ts'
import { deltasOf, ifVersion3, type Draws } from './draws.ts'
import { lastStep, minute, reloadStep, times } from './facts.ts'

export type Step = Readonly<{
  format: Format
  families: readonly ProtoFamily[]
  fault: '' | 'status' | 'empty' | 'broken'
  contentType: string
  body: Buffer
}>
export type Job = Readonly<{ name: string; options: readonly [before: object, after: object]; steps: readonly Step[] }>

const relabelRules = [
  { action: 'drop', source_labels: ['__name__'], regex: 'absent' },
  { action: 'drop', source_labels: ['id'], regex: '1' },
  { action: 'keep', source_labels: ['__name__'], regex: 'm[01].*' },
  { action: 'labeldrop', regex: 'text' },
  { action: 'labeldrop', regex: 'id|text' },
  { action: 'hashmod', source_labels: ['id'], modulus: 3, target_label: 'part' },
  { action: 'labelmap', regex: '(id)', replacement: 'copied_$1' },
]

const optionValues = {
  honor_labels: [true, false],
  honor_timestamps: [true, false],
  sample_limit: [6, 15, 1000],
  label_limit: [5, 6, 30],
  label_value_length_limit: [30, 100],
  body_size_limit: ['700B', '1MB'],
  metric_relabel_configs: relabelRules.map((rule) => [rule]),
  ...(isVersion3 && {
    track_timestamps_staleness: [true],
    scrape_native_histograms: [false],
    always_scrape_classic_histograms: [true],
    convert_classic_histograms_to_nhcb: [true],
    native_histogram_bucket_limit: [1, 4],
    native_histogram_min_bucket_factor: [1.5],
  }),
}

function drawOptions({ chance, pick }: Draws, probability: number): object {
  return Object.fromEntries(
    Object.entries(optionValues).flatMap(([name, all]) => (chance(probability) ? [[name, pick(...all)]] : [])),
  )
}

export function drawJob(draws: Draws, name: string): Job {
  const { chance, pick, some } = draws
  const before = drawOptions(draws, 0.2)
  const after = { ...before, ...drawOptions(draws, pick(0, 0.15, 0.3)) }
  // A job has only some of the oddities, so that an excuse for one of them leaves the others to be judged
  const odds = Object.fromEntries(
    ['format', 'fault', 'type', 'order', 'repeat', 'time'].map((odd) => [odd, chance(0.3) ? 0.25 : 0]),
  )
  // Prometheus gives a converted histogram the timestamp of the line after it, and applies the bucket limit to samples
  // that it refuses
  if (after.convert_classic_histograms_to_nhcb || after.native_histogram_bucket_limit) odds.time = 0
  // Prometheus restarts a synthesis that exceeds a limit, so that its target is up every other time
  for (const options of draws.has('st-synthesis') ? [before, after] : []) {
    options.sample_limit &&= options.sample_limit + 1000
    delete options.native_histogram_bucket_limit
  }
  // For the sample limit, Prometheus 2.42 counts repeated lines, but no native histograms
  const countsOthers = !isVersion3 && after.sample_limit
  if (countsOthers) odds.repeat = 0
  const formats = countsOthers ? ['text', 'openmetrics'] : Object.keys(contentTypes)
  // A cached line keeps its first type and unit, and so its number of labels
  if (draws.has('type-and-unit-labels') && after.label_limit) odds.format = odds.type = 0
  // In OpenMetrics, a family without a unit would inherit that of the family before it
  const unit = pick('', '_seconds')
  const families = some(3, (i) => new Family(draws, `m${i}${unit}`, odds))
  let format = pick(...formats)
  const steps = times(lastStep + 1, (step) => {
    if (chance(odds.format)) format = pick(...formats)
    const ordered = chance(odds.order) ? draws.shuffled(families) : families
    const exposed = ordered.map((family) => family.next(step)).filter(({ metrics }) => metrics.length > 0)
    const fault = step === 0 ? 'empty' : chance(odds.fault) ? pick('status', 'empty', 'broken') : ''
    const body = Buffer.concat(
      fault === 'empty' ? [] : [bodyOf(exposed, format), Buffer.from(fault === 'broken' ? 'broken{\n' : '')],
    )
    // Prometheus 2.42 wants `# EOF` even in an empty response
    const contentType = contentTypes[body.length === 0 && !isVersion3 ? 'text' : format]
    return { format, families: fault === '' || fault === 'broken' ? exposed : [], fault, contentType, body }
  })
  // Against its manual, Prometheus also refuses a body of exactly the limit. Source: prometheus scrape/scrape.go
  // (readResponse)
  for (const options of [before, after])
    while (steps.some(({ body }) => options.body_size_limit === `${body.length}B`))
      options.body_size_limit = `${parseInt(options.body_size_limit) + 1}B`
  return { name, options: [before, after], steps }
}

const kinds = ['counter', 'gauge', 'untyped', 'summary', 'histogram', 'native']

/** A metric family whose series appear, vanish, grow and restart from step to step. */
export class Family {
  readonly #draws: Draws
  readonly #name: string
  readonly #odds: Readonly<Record<string, number>>
  readonly #series
  #kind: string

  constructor(draws: Draws, name: string, odds: Readonly<Record<string, number>> = {}) {
    const { chance, pick } = draws
    this.#draws = draws
    this.#name = name
    this.#odds = odds
    this.#kind = pick('counter', ...kinds)
    const hasStarts = chance(0.5)
    this.#series = draws.some(3, (id) => ({
      labels: { id: String(id), ...pick({}, { text: draws.text() }, { text: '' }, { instance: 'own' }) },
      level: draws.below(50),
      startMs: hasStarts ? draws.pastMs(-10) : undefined,
      hasTimes: chance(odds.time * 2),
    }))
  }

  next(step: number): ProtoFamily {
    const { chance, pick } = this.#draws
    const kind = chance(this.#odds.type) ? pick(...kinds) : this.#kind
    // As a receiver, Prometheus 2.42 loses histograms that are followed by a float
    if (isVersion3 || ![kind, this.#kind].includes('native')) this.#kind = kind
    // After a sample at the time of a scrape, all drawn timestamps are out of order
    const present = this.#series.filter(({ hasTimes }) => chance(hasTimes && step === reloadStep ? 0.3 : 0.85))
    if (present.length > 0 && chance(this.#odds.repeat)) present.push(pick(...present))
    return {
      name: this.#name + (this.#kind === 'counter' ? '_total' : ''),
      help: pick('Some help.', 'Some help.', 'Other help, é.'),
      ...(this.#name.endsWith('_seconds') && { unit: 'seconds' }),
      type: protoTypes[this.#kind] ?? protoTypes.histogram,
      metrics: (chance(this.#odds.order) ? this.#draws.shuffled(present) : present).map((series) =>
        this.#metric(series, step),
      ),
    }
  }

  #metric(series, step: number): ProtoMetric {
    const draws = this.#draws
    const { chance, pick } = draws
    series.level += draws.below(10)
    if (chance(0.12)) {
      series.level = draws.below(3)
      series.startMs &&= draws.pastMs(step - pick(0.5, 0.5, 2.5, 0, -1))
    }
    const { level, startMs } = series
    const labels = chance(this.#odds.order)
      ? Object.fromEntries(Object.entries(series.labels).reverse())
      : series.labels
    // How often a repeated step is scraped must not matter
    const isRepeated = step === reloadStep || step === lastStep
    const common = { labels, timeMs: series.hasTimes && !isRepeated ? this.#time(step) : undefined }
    const exemplar =
      !isRepeated && chance(0.3)
        ? {
            labels: { trace: pick(`t${step}`, 'same', 'x'.repeat(124)) },
            value: level,
            timeMs: pick(draws.pastMs(step), draws.pastMs(step), undefined),
          }
        : undefined
    if (this.#kind === 'counter') return { ...common, value: level, startMs, exemplar }
    if (this.#kind === 'gauge' || this.#kind === 'untyped') return { ...common, value: draws.value() }
    // Prometheus 3 rewrites whole bounds: 1 becomes 1.0
    const bounds = pick([0.5], [0.5], [0.25, 0.5], ...ifVersion3([0.5, 1]))
    const sum = level * 1.5
    if (this.#kind === 'summary')
      return { ...common, startMs, summary: { count: level, sum, quantiles: bounds.map((q) => [q, draws.value()]) } }
    const { schema, offset, counts, negative, zeroCount, count } = draws.buckets(level)
    const buckets = [
      ...bounds.map((upperBound) => ({ upperBound, count: level })),
      { upperBound: Infinity, count, exemplar },
    ]
    const native = this.#kind === 'native' && {
      schema,
      zeroCount,
      zeroThreshold: 2 ** -128,
      positiveSpans: [[offset, counts.length]],
      positiveDeltas: deltasOf(counts),
      ...(negative.length > 0 && { negativeSpans: [[0, 1]], negativeDeltas: negative }),
    }
    return { ...common, startMs, histogram: { count, sum, buckets, startMs, ...native } }
  }

  #time(step: number): number | undefined {
    const { chance, pick, pastMs, baseMs, settings } = this.#draws
    if (chance(0.7)) return pastMs(step)
    // Prometheus fails a whole scrape for one sample that is older than its out-of-order window
    const odd =
      settings.windowMinutes === 0 ? this.#draws.oddTimeMs() : baseMs + pick(10 - settings.windowMinutes, 60) * minute
    return pick(pastMs(step - 1), pastMs(step - 2.25), odd, odd, undefined)
  }
}

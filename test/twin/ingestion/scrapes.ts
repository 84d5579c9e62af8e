// A model that computes from a job's input what Promhive is to store, where an excuse says that Prometheus is no
// measure. It uses no code of Promhive, and nothing that a run has observed.
//
//   response ─▶ lines (lines.ts) ─▶ cache: new series, markers, synthesis ─▶ storage: order of samples and exemplars ─▶ facts
import type { Settings } from './draws.ts'
import {
  lastStep,
  minute,
  printTime,
  reloadStep,
  someValue,
  times,
  unpredictable,
  type Fact,
  type Prediction,
} from './facts.ts'
import type { Job, Step } from './jobs.ts'
import { linesOf, metadataOf, readsStarts, storedLabels, type Line } from './lines.ts'

type Entry = {
  /** Null if relabelling drops the line. */
  subject: string | null
  startMs?: number
  synthesis?: { startMs: number; origin: number; last: number }
  /** Whether its last successful scrape left it live. An empty or failed scrape ends the series, but keeps this. */
  wasLive?: boolean
}
type Sample = Readonly<{ subject: string; timeMs: number; value: Prediction; line?: Line; entry?: Entry }>
type Cache = {
  /** The cache is replaced when this text changes. */
  rules: string
  entries: Map<string, Entry>
  /** Lines that failed scrapes have counted as added. */
  counted: Set<string>
  metadata: Map<string, Record<string, Prediction>>
  /** What the last scrape has described, if it has failed. Only the cache for plain text keeps this apart. */
  failedMetadata: Cache['metadata']
  /** For each exposed name, whether relabelling has kept any series. */
  names: Map<string, boolean>
}

const newCache = (rules: string): Cache => ({
  rules,
  entries: new Map(),
  counted: new Set(),
  metadata: new Map(),
  failedMetadata: new Map(),
  names: new Map(),
})

const reports = '{"instance":"target"}'
const cacheOptions = [
  'honor_labels',
  'track_timestamps_staleness',
  'label_limit',
  'label_value_length_limit',
  'metric_relabel_configs',
]
const histogramOptions = [
  'always_scrape_classic_histograms',
  'convert_classic_histograms_to_nhcb',
  'native_histogram_bucket_limit',
  'native_histogram_min_bucket_factor',
]

export class ScrapeModel {
  readonly #job: Job
  readonly #settings: Settings
  readonly #baseMs: number
  readonly #facts = new Map<string, Prediction[]>()
  readonly #newest = new Map<string, Sample>()
  readonly #newestExemplars = new Map<
    string,
    Readonly<{ text: string; value: number; timeMs: number; hasTime: boolean }>
  >()
  /**
   * Lines of which the current scrape forwards a sample, and whether that is certain. Exemplars are sent only with a
   * sample.
   */
  readonly #sent = new Map<Entry, boolean>()
  #cache = newCache('')
  #kind = 'layout'
  /** Lines whose series get a marker unless the next scrape continues them. */
  #live = new Set<Entry>()
  /** The step of each scrape so far. Scrapes are a second apart. */
  readonly #steps: number[] = []
  #nowMs: number

  constructor(job: Job, settings: Settings, baseMs: number) {
    this.#job = job
    this.#settings = settings
    this.#baseMs = this.#nowMs = baseMs
    // A step that is scraped more often than here adds no other values
    const before = [...times(reloadStep + 1, (i) => i), reloadStep, reloadStep]
    const after = [reloadStep, reloadStep, ...times(lastStep - reloadStep + 1, (i) => reloadStep + i), lastStep]
    for (const [phase, steps] of [before, after].entries()) {
      for (const step of steps) this.#scrape(step, job.options[phase])
      this.#noteMetadata(`#${steps.at(-1)}`)
    }
  }

  valueOf({ view, subject, at }: Pick<Fact, 'view' | 'subject' | 'at'>): Prediction {
    const values = this.#facts.get(`${view} ${subject} ${at}`) ?? []
    return [unpredictable, someValue].find((one) => values.includes(one)) ?? values.join(' → ')
  }

  #has(feature: string): boolean {
    return this.#settings.features.includes(feature)
  }

  #scrape(index: number, options): void {
    const step = this.#job.steps[index]
    this.#steps.push(index)
    this.#nowMs += 1000
    const bytesMax = options.body_size_limit?.endsWith('MB') === false ? parseInt(options.body_size_limit) : Infinity
    const isFetched = step.fault !== 'status' && step.body.length <= bytesMax
    const isRead = isFetched && step.body.length > 0
    if (isRead) this.#kind = this.#kindFor(step, options)
    const names = [...cacheOptions, ...(this.#kind === 'layout' ? [] : histogramOptions)]
    const defaultsToTrue = ['honor_timestamps', ...(this.#kind === 'layout' ? [] : ['scrape_native_histograms'])]
    const rules = JSON.stringify([
      this.#kind,
      names.map((name) => options[name] || 0),
      defaultsToTrue.map((name) => options[name] ?? true),
    ])
    if (rules !== this.#cache.rules) this.#cache = newCache(rules)

    const counts = { scrape_samples_scraped: 0, scrape_samples_post_metric_relabeling: 0, scrape_series_added: 0 }
    const read = isRead ? this.#read(step, options, counts) : null
    for (const [name, count] of Object.entries({ ...counts, up: Number(isRead ? read !== null : isFetched) }))
      this.#append({ subject: name + reports, timeMs: this.#nowMs, value: String(count) })
    const { zeros = [], samples = [], live = new Set<Entry>() } = read ?? {}
    for (const zero of zeros) this.#append(zero, false)
    this.#sent.clear()
    for (const sample of samples) this.#append(sample)
    const continued = samples.filter(({ timeMs }) => timeMs === this.#nowMs || options.track_timestamps_staleness)
    for (const entry of this.#live.difference(live)) {
      const { subject } = entry
      if (!continued.some((one) => one.subject === subject))
        this.#append({ subject, timeMs: this.#nowMs, value: 'stale', entry })
    }
    for (const sample of samples) this.#appendExemplar(sample)
    this.#live = live
  }

  #kindFor({ format }: Step, options): string {
    if (format === 'protobuf') return format
    const needsFamilies =
      options.convert_classic_histograms_to_nhcb || this.#has('type-and-unit-labels') || this.#has('st-synthesis')
    return needsFamilies || (format === 'openmetrics' && readsStarts(this.#settings)) ? 'keyed' : 'layout'
  }

  /** The lines that are read before a syntax error at the end of the response is found. */
  #readable(step: Step, options): Line[] {
    const lines = linesOf(step, options, this.#settings)
    const last = metadataOf(step).at(-1)
    if (step.fault !== 'broken' || step.format === 'protobuf' || last === undefined) return lines
    // A converted histogram ends only with the line after it
    return lines.filter(({ value }, i) => i < lines.length - 1 || typeof value === 'number')
  }

  /** @returns null if the scrape fails. */
  #read(step: Step, options, counts) {
    const cache = this.#cache
    const seen = new Map<string, Entry>()
    const read = { zeros: [] as Sample[], samples: [] as Sample[], live: new Set<Entry>() }
    const limit = options.sample_limit ?? Infinity
    let taken = 0
    let hasFailed = step.fault === 'broken'
    let described = metadataOf(step)
    const starts = new Map<Entry, number | undefined>()
    for (const line of this.#readable(step, options)) {
      if (!line.isInvalid) counts.scrape_samples_scraped++
      const known = seen.get(line.key) ?? cache.entries.get(line.key)
      const entry = line.isInvalid ? null : (known ?? this.#open(line, options))
      if (entry === null) {
        hasFailed = true
        described = described.slice(0, described.findIndex(({ family }) => family === line.family) + 1)
        break
      }
      if (known === undefined && entry.subject !== null && taken < limit && !cache.counted.has(line.key)) {
        counts.scrape_series_added++
        cache.counted.add(line.key)
      }
      const isRepeated = seen.has(line.key)
      seen.set(line.key, entry)
      if (entry.subject === null) continue
      counts.scrape_samples_post_metric_relabeling++
      if (isRepeated && line.timeMs === undefined) continue
      if (line.value === null) hasFailed = true
      // The limit also bounds the cache, so a histogram with too many buckets uses up a place
      taken++
      const { subject } = entry
      const timeMs = line.timeMs ?? this.#nowMs
      if (timeMs > this.#nowMs + 10 * minute) continue
      const value = this.#synthesize(entry, line, timeMs)
      const isTracked = line.timeMs === undefined || options.track_timestamps_staleness || entry.synthesis !== undefined
      if (isTracked && (value !== null || entry.wasLive)) read.live.add(entry)
      if (value === null) continue
      read.samples.push({ subject, timeMs, value, line, entry })
      const { startMs } = entry.synthesis ?? line
      starts.set(entry, startMs)
      if (!this.#has('created-timestamp-zero-ingestion')) continue
      // The model does not detect resets of histograms, each of which moves a synthesized start
      const zero = value === someValue ? unpredictable : zeroLike(line.value)
      if (startMs < timeMs && startMs !== entry.startMs)
        read.zeros.push({ subject, timeMs: startMs, value: zero, line })
      if (value === someValue && line.timeMs !== undefined)
        read.zeros.push({ subject, timeMs: timeMs - 1, value: zero, line })
    }
    hasFailed ||= taken > limit
    this.#describe(described, hasFailed)
    if (hasFailed) return null
    for (const [entry, startMs] of starts) entry.startMs = startMs
    for (const entry of seen.values()) entry.wasLive = read.live.has(entry)
    cache.entries = seen
    cache.counted.clear()
    return read
  }

  /** @returns null if the line exceeds a limit on labels. */
  #open(line: Line, options): Entry | null {
    const labels = storedLabels(line, options)
    const values = labels === null ? [] : [...Object.values(labels), this.#job.name]
    if (
      values.length > options.label_limit ||
      values.some((one) => Buffer.byteLength(one) > options.label_value_length_limit)
    )
      return null
    const { names } = this.#cache
    names.set(line.labels.__name__, labels !== null || names.get(line.labels.__name__) === true)
    const { __name__: name, ...others } = labels ?? {}
    return { subject: labels && name + JSON.stringify(others) }
  }

  /** The value that is stored for a line; null for the base of a synthesis. */
  #synthesize(entry: Entry, { value, isCumulative, startMs, labels }: Line, timeMs: number): Prediction | null {
    if (startMs !== undefined) entry.synthesis = undefined
    else if (this.#has('st-synthesis') && isCumulative && entry.synthesis === undefined) {
      entry.synthesis = { startMs: timeMs, origin: Number(value), last: Number(value) }
      return null
    }
    const { synthesis } = entry
    if (synthesis === undefined)
      return String(labels.__name__.endsWith('_created') ? Number(value) - this.#baseMs / 1000 : value)
    if (typeof value !== 'number') return someValue
    if (value < synthesis.last) Object.assign(synthesis, { startMs: timeMs - 1, origin: 0 })
    synthesis.last = value
    return String(value - synthesis.origin)
  }

  #describe(described: ReturnType<typeof metadataOf>, hasFailed: boolean): void {
    this.#cache.failedMetadata.clear()
    const metadata = this.#kind === 'layout' && hasFailed ? this.#cache.failedMetadata : this.#cache.metadata
    if (this.#kind === 'layout') metadata.clear()
    // The other caches forget a family after ten scrapes, and the number of repeated scrapes depends on timing
    for (const family of hasFailed ? [] : metadata.keys())
      metadata.set(family, { type: unpredictable, help: unpredictable, unit: unpredictable })
    for (const { family, type, help, unit } of described) {
      const keptUnit = this.#kind === 'protobuf' ? undefined : this.#cache.metadata.get(family)?.unit
      metadata.set(family, { type, help, unit: unit || (keptUnit ?? '') })
    }
  }

  #noteMetadata(at: string): void {
    const { metadata, failedMetadata, names } = this.#cache
    for (const [family, fields] of new Map([...metadata, ...failedMetadata])) {
      const kept = ['', '_total', '_bucket', '_sum', '_count', '_created'].map((suffix) => names.get(family + suffix))
      if (kept.includes(false) && !kept.includes(true)) continue
      for (const [field, value] of Object.entries(fields)) this.#note('metadata', `${family} ${field}`, at, value)
    }
  }

  #append(sample: Sample, mayBeLate = true): void {
    const { subject, timeMs, value, entry } = sample
    const { isAgent, windowMinutes } = this.#settings
    const newest = this.#newest.get(subject)
    const isSent = this.#settings.forwarding === 2 || !String(sample.line?.value).includes(';-53;')
    // A repetition is neither stored nor forwarded, even if it has the same value
    if (timeMs === newest?.timeMs) return
    const at = this.#at(timeMs)
    const isInOrder = !(timeMs < newest?.timeMs) && (isAgent || timeMs > this.#nowMs - 60 * minute)
    if (isInOrder) this.#newest.set(subject, sample)
    else if (!mayBeLate || windowMinutes === 0 || timeMs < this.#nowMs - windowMinutes * minute) return
    // Of two late samples with the same time, either may be returned
    const isAmbiguous = at.startsWith('@') && !['', value].includes(this.valueOf({ view: 'stored', subject, at }))
    this.#note('stored', subject, at, isAmbiguous ? someValue : value)
    if (!isSent) return
    this.#note('forwarded', subject, at, isAmbiguous ? someValue : value)
    this.#sent.set(entry, !isAmbiguous)
  }

  #appendExemplar({ subject, entry, line: { exemplar }, timeMs: sampleMs }: Sample): void {
    if (exemplar === undefined || Object.entries(exemplar.labels).flat().join('').length > 128) return
    const { value, timeMs = sampleMs } = exemplar
    const one = {
      text: `${value}${JSON.stringify(exemplar.labels)}`,
      value,
      timeMs,
      hasTime: exemplar.timeMs !== undefined,
    }
    const newest = this.#newestExemplars.get(subject)
    if (newest?.text === one.text && (newest.timeMs === timeMs || (!newest.hasTime && !one.hasTime))) return
    // A shard creates a series before it decides on the first sample, so the exemplar of a refused first sample is kept
    // too
    if (timeMs < newest?.timeMs - this.#settings.windowMinutes * minute) return
    if (timeMs === newest?.timeMs && value < newest.value) return
    if (!(timeMs < newest?.timeMs)) this.#newestExemplars.set(subject, one)
    // Of two exemplars with the same time and value, the hashes of their labels decide
    const text = timeMs === newest?.timeMs && value === newest.value ? someValue : one.text
    this.#note('stored exemplars', subject, this.#at(timeMs), text)
    const forwarded = { view: 'forwarded exemplars', subject, at: this.#at(timeMs) }
    // As a receiver, Prometheus 2.42 keeps only one exemplar for each time
    if (!this.#sent.has(entry) || (!this.#settings.isVersion3 && this.valueOf(forwarded) !== '')) return
    this.#note(forwarded.view, subject, forwarded.at, this.#sent.get(entry) ? text : unpredictable)
  }

  /** A time as in a fact. */
  #at(timeMs: number): string {
    if (timeMs < this.#baseMs) return printTime(timeMs, this.#baseMs)
    return `#${this.#steps[Math.ceil((timeMs - this.#baseMs) / 1000) - 1]}`
  }

  #note(view: string, subject: string, at: string, value: Prediction): void {
    const values = this.#facts.get(`${view} ${subject} ${at}`) ?? []
    if (values.at(-1) !== value) this.#facts.set(`${view} ${subject} ${at}`, [...values, value])
  }
}

/** The sample at the start time of a series with this value. */
function zeroLike(value: Line['value']): string {
  if (typeof value !== 'string') return '0'
  const [, , schema, , threshold, bounds] = value.split(';')
  return `{0;0;${schema};0;${threshold};${bounds};;}`
}

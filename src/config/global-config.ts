// The `global` and `runtime` sections of prometheus.yml, and the settings that jobs inherit from them. A setting that
// the file lacks is read as 0, '' or null, and `finishGlobal` fills in its default.
//
// Source: prometheus config.GlobalConfig. Names such as 'config.plain' are its Go types, which appear in error
// messages.
import { isLegacyLabelName, labelsFromObject, quote } from '../core/model/labels.ts'
import type { Labels } from '../core/model/labels.ts'
import type { NameValidation } from '../ingest/relabel/rule.ts'
import { protoFirstScrapeProtocols, scrapeProtocols } from '../ingest/scrape/options.ts'
import {
  bool,
  duration,
  field,
  filePath,
  int,
  isValidName,
  map,
  nullableList,
  optional,
  size,
  struct,
  text,
  uint,
} from '../core/schema/schema.ts'
import type { Reader, Report, Schema, ValueOf } from '../core/schema/schema.ts'

const scrapeIntervalMsDefault = 60_000
const scrapeTimeoutMsDefault = 10_000
const evaluationIntervalMsDefault = 60_000

/** The schema of `metric_name_validation_scheme`. Its value is '' if the key is not set. */
export const nameValidation: Schema<NameValidation | ''> = {
  ...text({
    check: (name) => (['', 'legacy', 'utf8'].includes(name) ? null : `unrecognized ValidationScheme: ${quote(name)}`),
  }),
} as Schema<NameValidation | ''>

export const scrapeProtocolList = nullableList(text({ into: 'config.ScrapeProtocol' }), '[]config.ScrapeProtocol')

/** Limits that both `global` and jobs can set; 0 for none. A job's own limits take precedence. */
export const limitFields = {
  body_size_limit: field(size()),
  sample_limit: field(uint()),
  target_limit: field(uint()),
  label_limit: field(uint()),
  label_name_length_limit: field(uint()),
  label_value_length_limit: field(uint()),
}

export const globalConfig = struct('config.plain', {
  scrape_interval: field(duration()),
  scrape_timeout: field(duration()),
  scrape_protocols: field(scrapeProtocolList),
  evaluation_interval: field(duration()),
  rule_query_offset: field(duration()),
  query_log_file: field(filePath()),
  query_max_series: field(uint('uint64')),
  query_max_samples_read: field(uint('uint64')),
  query_max_duration: field(duration()),
  scrape_failure_log_file: field(filePath()),
  external_labels: field(map(text())),
  ...limitFields,
  keep_dropped_targets: field(uint()),
  metric_name_validation_scheme: field(nameValidation),
  metric_name_escaping_scheme: field(text()),
  scrape_native_histograms: field(optional(bool())),
  convert_classic_histograms_to_nhcb: field(bool()),
  always_scrape_classic_histograms: field(bool()),
  extra_scrape_metrics: field(optional(bool())),
})
export type GlobalValue = ValueOf<typeof globalConfig>

const logLevels: readonly string[] = ['debug', 'info', 'warn', 'error']

export const runtimeConfig = struct(
  'config.RuntimeConfig',
  { gogc: field(int()), log_level: field(text()) },
  {
    check(value, report) {
      const log_level = value.log_level.toLowerCase()
      if (log_level !== '' && !logLevels.includes(log_level))
        report('log_level', `unrecognized log level ${value.log_level}`)
      return { ...value, log_level }
    },
  },
)

/** Feature flags that change defaults or permit settings. */
export type ConfigFeatures = Readonly<{
  /** created-timestamp-zero-ingestion or st-storage: scrapes prefer protobuf. */
  protoFirst?: boolean
  /** extra-scrape-metrics */
  extraScrapeMetrics?: boolean
  /**
   * metadata-wal-records or type-and-unit-labels: samples for remote write have a type.
   * If undefined, settings that need this are not rejected.
   */
  seriesTypes?: boolean
  /** st-storage: samples have start times. If undefined, settings that need this are not rejected. */
  startTimes?: boolean
}>

/** The `global` section with its defaults, from which other sections inherit. `validation` is its scheme for names. */
export type GlobalDefaults = Readonly<{ value: GlobalValue; externalLabels: Labels; validation: NameValidation }>

/** Checks the section as it is `written` in the file, and adds the defaults. Problems are reported to `reader`. */
export function finishGlobal(
  written: GlobalValue,
  reader: Reader,
  options: { features: ConfigFeatures; env: (name: string) => string | undefined; warn: (message: string) => void },
): GlobalDefaults {
  const report: Report = (where, message) => reader.problemIn(written, where, message)
  const validation: NameValidation =
    written.metric_name_validation_scheme === '' ? 'utf8' : written.metric_name_validation_scheme
  const scrape_interval = written.scrape_interval === 0 ? scrapeIntervalMsDefault : written.scrape_interval
  if (written.scrape_timeout > scrape_interval)
    report('scrape_timeout', 'global scrape timeout greater than scrape interval')

  for (const [name, value] of Object.entries(written.external_labels)) {
    const isValid = validation === 'legacy' ? isLegacyLabelName(name) : isValidName(name)
    if (!isValid) report(['external_labels', name], `${quote(name)} is not a valid label name`)
    if (!value.isWellFormed()) report(['external_labels', name], `${quote(value)} is not a valid label value`)
  }

  const protocols =
    written.scrape_protocols ?? (options.features.protoFirst === true ? protoFirstScrapeProtocols : null)
  if (protocols !== null) {
    const problem = protocolsProblem(protocols)
    if (problem !== null) report('scrape_protocols', `${problem} for global config`)
  }

  const expandedLabels = Object.entries(written.external_labels).map(
    ([name, value]) => [name, expandVariables(value, options)] as const,
  )
  const value: GlobalValue = {
    ...written,
    scrape_interval,
    scrape_timeout:
      written.scrape_timeout === 0 ? Math.min(scrapeTimeoutMsDefault, scrape_interval) : written.scrape_timeout,
    scrape_protocols: protocols,
    evaluation_interval: written.evaluation_interval === 0 ? evaluationIntervalMsDefault : written.evaluation_interval,
    metric_name_validation_scheme: validation,
    scrape_native_histograms: written.scrape_native_histograms ?? false,
    extra_scrape_metrics: written.extra_scrape_metrics ?? options.features.extraScrapeMetrics ?? false,
    external_labels: Object.freeze(Object.fromEntries(expandedLabels)),
  }
  return Object.freeze({
    // `moved` gives the copy the position of the original in the file, for later error messages
    value: reader.moved(written, Object.freeze(value)),
    externalLabels: labelsFromObject(value.external_labels),
    validation,
  })
}

/** The problem with a list of scrape protocols, or null. */
export function protocolsProblem(protocols: readonly string[]): string | null {
  if (protocols.length === 0) return 'scrape_protocols cannot be empty'
  const seen = new Set<string>()
  for (const protocol of protocols) {
    if (seen.has(protocol.toLowerCase())) return `duplicated protocol in scrape_protocols, got [${protocols.join(' ')}]`
    const problem = protocolProblem(protocol)
    if (problem !== null) return `scrape_protocols: ${problem}`
    seen.add(protocol.toLowerCase())
  }
  return null
}

export function protocolProblem(protocol: string): string | null {
  if ((scrapeProtocols as readonly string[]).includes(protocol)) return null
  const supported = [...scrapeProtocols].sort().join(' ')
  return `unknown scrape protocol ${protocol}, supported: [${supported}]`
}

/** Keeps `expandVariables` from interpreting the dollar signs in text that --config.expand-env has inserted. */
export function escapeInExternalLabels(text: string, path: string): string {
  return path.startsWith('global.external_labels.') ? text.replaceAll('$', () => '$$') : text
}

/**
 * `$` followed by a name in braces, one digit or special character of a shell, a plain name, or an unclosed brace. The
 * first three are captured.
 */
const variableReference = /\$(?:\{([^}]*)\}|([*#$@!?\-0-9])|([A-Za-z_][A-Za-z0-9_]*)|\{)/g

/**
 * Replaces `${name}`, `$name` and `$$`. For missing or empty variables, inserts nothing and warns.
 * @see Go os.Expand
 */
function expandVariables(
  value: string,
  options: { env: (name: string) => string | undefined; warn: (message: string) => void },
): string {
  const lookUp = (name: string): string => {
    // `$$` is an escaped dollar sign
    if (name === '$') return '$'
    const replacement = options.env(name) ?? ''
    if (replacement === '') options.warn(`Empty environment variable name=${name}`)
    return replacement
  }

  return value.replace(variableReference, (_, bracedName?: string, oneCharacterName?: string, plainName?: string) => {
    const name = bracedName ?? oneCharacterName ?? plainName
    // As in Go, `${}` and an unclosed `${` are dropped
    return name === undefined || name === '' ? '' : lookUp(name)
  })
}

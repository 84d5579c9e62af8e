// Converts prometheus.yml to one frozen value, or to a list of problems. The caller provides access to files, globs and
// the environment.
//
//   text ──yaml──▶ nodes with positions ──schema──▶ values with the file's names ──finish…──▶ options with the program's names
//                                                                └──dump──▶ the redacted YAML of /api/v1/status/config
//
// The other `finish…` functions check a section and add its defaults; a `Reader` collects their problems. A `JobLoader`
// skips the parsing of jobs whose text is the same as in the previous load.
import { appendAll } from '../core/base/append-all.ts'
import { freezeDeep } from '../core/base/freeze.ts'
import { sameValue, Secret } from '../core/base/secret.ts'
import { finishSteps, type Steps } from '../core/base/steps.ts'
import { prometheusConfig, type PrometheusValue } from './prometheus-schema.ts'
import { messageOf } from '../core/base/errors.ts'
import type { AlertingOptions } from '../alerting/notifier/options.ts'
import { quote } from '../core/model/labels.ts'
import type { Labels } from '../core/model/labels.ts'
import type { NameValidation, RelabelRule } from '../ingest/relabel/rule.ts'
import { isNull } from '../core/yaml/scalar.ts'
import type { Matcher } from '../core/model/matcher.ts'
import { exemptionWarnings, finishAgentLabels, finishExemptions } from './blind-spots/section.ts'
import { builtInRulesConfig, finishBuiltInRules, type BuiltInRuleOptions } from './built-in-rules/section.ts'
import { finishAlerting } from './alerting-config.ts'
import type { AlertmanagerDiscovery } from './alerting-config.ts'
import { type ConfigFiles, baseDirectoryOf, readText } from './config-files.ts'
import { DumpMap, printYamlSteps } from '../core/schema/dump.ts'
import { escapeInExternalLabels, finishGlobal } from './global-config.ts'
import type { ConfigFeatures, GlobalDefaults } from './global-config.ts'
import type { ConfigProblem } from '../core/schema/problem.ts'
import { checkUniqueNames, checkWriteModes, finishRemoteRead, finishRemoteWrite } from './remote-config.ts'
import type { RemoteReadOptions, RemoteWriteOptions } from './remote-config.ts'
import { Reader, field, readSteps, struct } from '../core/schema/schema.ts'
import { globalEscapingProblem, scrapeConfigList, type ScrapeJob } from './scrape-config.ts'
import { JobLoader, type KnownJobs, type LoadedJob } from './job-loader.ts'
import { finishOtlp, finishStorage, finishTracing, translationProblem } from './storage-config.ts'
import type { OtlpOptions, RetentionDefault, StorageOptions, TracingOptions } from './storage-config.ts'
import { expandEnvironment, variableNamesIn, type Environment } from '../core/yaml/environment.ts'
import {
  missingFlagWarnings,
  neverExpandedWarnings,
  otherSyntaxWarnings,
  variableUseOf,
  writtenSecretPaths,
  type VariableUse,
} from '../core/schema/variables.ts'
import { rootPath } from './places.ts'

const scrapeConfigFile = struct('config.ScrapeConfigs', { scrape_configs: field(scrapeConfigList) })

/** A loaded configuration. It never changes; a reload creates a new one. */
export type PrometheusConfig = Readonly<{
  file: string
  global: Readonly<{
    scrapeIntervalMs: number
    evaluationIntervalMs: number
    ruleQueryOffsetMs: number
    externalLabels: Labels
    metricNameValidationScheme: NameValidation
    /** An absolute path, '' for none. */
    queryLogFile: string
    /** 0 for no limit. They apply with --enable-feature=query-cost. */
    queryLimits: Readonly<{ seriesMax: number; samplesReadMax: number; durationMaxMs: number }>
  }>
  /** The target percentage of Go's garbage collector: only shown by the API, without effect. */
  gogc: number
  /** The lowest severity that is logged; '' for the flag's value. */
  logLevel: '' | 'debug' | 'info' | 'warn' | 'error'
  /** Globs, absolute or relative like the configuration's own path. */
  ruleFiles: readonly string[]
  scrapeConfigFiles: readonly string[]
  /** The jobs of this file, then those of scrape_config_files. */
  scrapeJobs: readonly ScrapeJob[]
  alerting: AlertingOptions<RelabelRule>
  alertmanagers: readonly AlertmanagerDiscovery[]
  remoteWrite: readonly RemoteWriteOptions[]
  remoteRead: readonly RemoteReadOptions[]
  storage: StorageOptions
  tracing: TracingOptions | null
  otlp: OtlpOptions
  /** The selectors of `blind_spots.exempt`. They match the labels and `kind` of expected gaps in monitoring. */
  blindSpotExemptions: readonly (readonly Matcher[])[]
  /** `blind_spots.agent_labels`, or its default: the labels that tell apart agents which share an address. */
  blindSpotAgentLabels: readonly string[]
  builtInRules: BuiltInRuleOptions
  /** The configuration with defaults, and with secrets as `<secret>`, for /api/v1/status/config. */
  yaml: string
  /** The jobs of scrape_config_files, which `yaml` does not contain, printed in the same way. By job name. */
  includedJobYaml: ReadonlyMap<string, string>
  /** All files that were read, for the checksum of --config.auto-reload. */
  files: readonly string[]
  /** Warnings for the log, such as about environment variables that are not set or not replaced. */
  warnings: readonly string[]
  /** How the file uses environment variables, with the warnings about them. */
  variables: VariableUse
  /** Lets the next reload reuse the jobs whose text is unchanged. */
  knownJobs: KnownJobs
}>

export type LoadOptions = ConfigFiles &
  Readonly<{
    env: Environment
    /** --config.expand-env. It does not apply to scrape_config_files, which other people and programs may write. */
    expandsEnv?: boolean | undefined
    features?: ConfigFeatures
    /** Gets the paths of the secrets that stand in the file itself, except in jobs that a reload reuses. */
    onWrittenSecrets?: (paths: readonly string[]) => void
    /** The values of --storage.tsdb.retention.time and .size, for files without a `retention` section. */
    retention?: RetentionDefault
    /** The value of --log.level, for files without `runtime.log_level`. */
    logLevel?: string
    /** Rejects sections that agents can't use. */
    agent?: boolean
    /** Accepts unknown keys. */
    ignoreUnknownFields?: boolean
  }>
export type LoadResult =
  | Readonly<{ config: PrometheusConfig; problems: readonly [] }>
  | Readonly<{ config: null; problems: readonly ConfigProblem[] }>

/** Reads a configuration file and the files that it includes, and finds all problems at once. */
export function loadConfig(path: string, options: LoadOptions): LoadResult {
  return finishSteps(loadConfigSteps(path, options))
}

/** @param previous the jobs of an earlier load with the same options. Unchanged jobs stay the same objects. */
export function* loadConfigSteps(path: string, options: LoadOptions, previous?: KnownJobs): Steps<LoadResult> {
  const problems: ConfigProblem[] = []
  const text = readText(path, options, problems)
  if (text === null) return { config: null, problems }

  // Jobs are only reused if the environment variables are unchanged. The variables can differ within one process: a
  // start from the copy in --config.fallback-path may use the values that were saved with it
  const hasSameVariables = sameValue(previous?.variables, variableValues(text, options))
  const jobs = new JobLoader(hasSameVariables ? previous?.byText : undefined)
  const result = yield* parseConfigSteps(text, path, options, jobs)
  if (!jobs.hasReused) return result

  // Skipping jobs makes the positions in problems and warnings wrong. And reused jobs have inherited from the previous
  // `global`. So unless the load was clean and `global` is unchanged, parse again without reuse
  const { config } = result
  const isClean = config !== null && config.variables.warnings.length === 0
  if (isClean && sameValue(config.knownJobs.global, previous?.global)) return result
  return yield* parseConfigSteps(text, path, options, new JobLoader())
}

/** The names and values of the environment variables that the text uses, as a Secret, because they may be passwords. */
function variableValues(text: string, { expandsEnv, env }: LoadOptions): Secret {
  const names = expandsEnv === true ? [...new Set(variableNamesIn(text))] : []
  return new Secret(JSON.stringify(names.map((name) => [name, env(name)])))
}

/** Like `loadConfig`, for the text of the file. */
export function parseConfig(source: string, path: string, options: LoadOptions): LoadResult {
  return finishSteps(parseConfigSteps(source, path, options, new JobLoader()))
}

function* parseConfigSteps(source: string, path: string, options: LoadOptions, jobs: JobLoader): Steps<LoadResult> {
  const written = yield* jobs.parse(source, path)
  const expansion = { file: path, env: options.env, escape: escapeInExternalLabels }
  const tree = options.expandsEnv === true ? yield* expandEnvironment(written, expansion) : written

  const ignoreUnknown = options.ignoreUnknownFields ?? false
  const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path), ignoreUnknown })
  if (tree.problems.length > 0) return { config: null, problems: tree.problems }
  const value = isNull(tree.root)
    ? prometheusConfig.defaults()
    : yield* readSteps(prometheusConfig, tree.root, reader, rootPath)
  if (value === undefined) return { config: null, problems: reader.problems }

  const blindSpotExemptions = finishExemptions(value.blind_spots)
  const warnings = exemptionWarnings(blindSpotExemptions)
  const global = finishGlobal(value.global, reader, {
    features: options.features ?? {},
    env: options.env,
    warn: (message) => warnings.push(message),
  })
  const escapingProblem = globalEscapingProblem(global.value.metric_name_escaping_scheme)
  if (escapingProblem !== null) reader.problemIn(value.global, 'metric_name_escaping_scheme', escapingProblem)

  const mainJobs = yield* jobs.finish(value.scrape_configs, global, reader, 'main')
  const included = yield* includeScrapeConfigs(value.scrape_config_files, global, jobs, options)

  const alerting = finishAlerting(value.alerting, global.externalLabels, global.validation, reader)
  const remoteWrite = value.remote_write.map((entry) => finishRemoteWrite(entry, global.validation, reader))
  const remoteRead = value.remote_read.map(finishRemoteRead)
  checkWriteModes(value.remote_write, options.features ?? {}, reader)
  checkUniqueNames(value.remote_write, 'remote write', reader)
  checkUniqueNames(value.remote_read, 'remote read', reader)
  const storage = finishStorage(value.storage, options.retention ?? { timeMs: 0, sizeBytes: 0 })
  const otlpProblem = translationProblem(value.otlp.translation_strategy, global.validation)
  if (otlpProblem !== null) reader.problemIn(value.otlp, 'translation_strategy', otlpProblem)
  if (options.agent === true) checkAgent(value, reader)

  const problems = [...reader.problems, ...included.problems].sort((a, b) => compareProblems(a, b, path))
  if (problems.length > 0) return { config: null, problems }

  const unexpandedWarnings = options.expandsEnv === true ? [] : missingFlagWarnings(source, path)
  const variables = variableUseOf(reader, [...unexpandedWarnings, ...included.warnings])
  options.onWrittenSecrets?.(writtenSecretPaths(reader))
  // After a warning, keep no job for reuse: a reused job is not read again, so the next reload would lack its warning
  const byText = variables.warnings.length === 0 ? jobs.byText : new Map<string, LoadedJob>()

  const gogc = value.runtime.gogc === 0 ? parseGoGc(options.env('GOGC')) : value.runtime.gogc

  // Like Prometheus, print the default escaping scheme only if the file has no `global` section
  const hasGlobal =
    tree.root.kind === 'map' && tree.root.pairs.some((pair) => pair.key.text === 'global' && !isNull(pair.value))
  const printed: PrometheusValue = {
    ...value,
    global: hasGlobal ? global.value : { ...global.value, metric_name_escaping_scheme: 'allow-utf-8' },
    runtime: {
      gogc,
      log_level: value.runtime.log_level === '' ? (options.logLevel ?? 'info') : value.runtime.log_level,
    },
    storage: storage.value,
  }

  const config = freezeDeep({
    file: path,
    global: Object.freeze({
      scrapeIntervalMs: global.value.scrape_interval,
      evaluationIntervalMs: global.value.evaluation_interval,
      ruleQueryOffsetMs: global.value.rule_query_offset,
      externalLabels: global.externalLabels,
      metricNameValidationScheme: global.validation,
      queryLogFile: global.value.query_log_file,
      queryLimits: {
        seriesMax: global.value.query_max_series,
        samplesReadMax: global.value.query_max_samples_read,
        durationMaxMs: global.value.query_max_duration,
      },
    }),
    gogc,
    logLevel: value.runtime.log_level as PrometheusConfig['logLevel'],
    ruleFiles: value.rule_files,
    scrapeConfigFiles: value.scrape_config_files,
    alerting: alerting.alerting,
    alertmanagers: alerting.discovery,
    remoteWrite: Object.freeze(remoteWrite),
    remoteRead: Object.freeze(remoteRead),
    storage: storage.options,
    tracing: finishTracing(value.tracing),
    otlp: finishOtlp(value.otlp),
    blindSpotExemptions,
    blindSpotAgentLabels: finishAgentLabels(value.blind_spots),
    builtInRules: finishBuiltInRules(value.built_in_rules),
    yaml: yield* printConfig(printed, mainJobs),
    includedJobYaml: new Map(included.jobs.map(({ job, yaml }) => [job.options.jobName, yaml])),
    files: Object.freeze([path, ...included.files]),
    warnings: Object.freeze([...variables.warnings, ...warnings]),
    variables,
    knownJobs: { global: global.value, variables: variableValues(source, options), byText },
  })

  // The loader has frozen each job already, so the jobs need not pass through `freezeDeep`
  const scrapeJobs = Object.freeze([...mainJobs, ...included.jobs].map(({ job }) => job))
  return { config: Object.freeze({ ...config, scrapeJobs }), problems: [] }
}

/** The main file first, then by file and position. */
function compareProblems(a: ConfigProblem, b: ConfigProblem, mainFile: string): number {
  if (a.file === b.file) return a.line - b.line || a.column - b.column
  if (a.file === mainFile) return -1
  if (b.file === mainFile) return 1
  return a.file < b.file ? -1 : 1
}

/** Prints the sections in the schema's order. Jobs are not printed again: each has its YAML from the loader. */
function* printConfig(value: PrometheusValue, jobs: readonly LoadedJob[]): Steps<string> {
  const withoutJobs = prometheusConfig.print({ ...value, scrape_configs: [] }) as DumpMap
  const sections = new Map(withoutJobs.entries)
  let text = ''
  for (const name of Object.keys(prometheusConfig.fields)) {
    const section = sections.get(name)
    if (section !== undefined) {
      text += yield* printYamlSteps(new DumpMap([[name, section]]))
    } else if (name === 'scrape_configs' && jobs.length > 0) {
      text += `${name}:\n`
      // Unlike `join`, string concatenation does not copy the texts of the jobs until the result is read
      for (const { yaml } of jobs) text += yaml
    }
  }
  return text
}

/** Reads the files of scrape_config_files. Paths in them are relative to their directories. */
function* includeScrapeConfigs(
  globs: readonly string[],
  global: GlobalDefaults,
  loader: JobLoader,
  options: LoadOptions,
): Steps<{ jobs: LoadedJob[]; files: string[]; problems: ConfigProblem[]; warnings: string[] }> {
  const jobs: LoadedJob[] = []
  const files: string[] = []
  const problems: ConfigProblem[] = []
  const warnings: string[] = []
  for (const pattern of globs) {
    for (const file of globFiles(pattern, options, problems)) {
      yield
      files.push(file)
      const text = readText(file, options, problems)
      if (text === null) continue

      const tree = yield* loader.parse(text, file)
      appendAll(problems, tree.problems)
      const reader = new Reader(tree, {
        file,
        directory: baseDirectoryOf(file),
        ignoreUnknown: options.ignoreUnknownFields ?? false,
      })
      const value =
        tree.problems.length > 0 ? undefined : yield* readSteps(scrapeConfigFile, tree.root, reader, rootPath)
      appendAll(jobs, yield* loader.finish(value?.scrape_configs ?? [], global, reader, 'included'))
      appendAll(problems, reader.problems)
      appendAll(warnings, [...neverExpandedWarnings(text, file), ...otherSyntaxWarnings(reader)])
    }
  }
  return { jobs, files, problems, warnings }
}

/** Rejects sections that agents can't use: they only scrape and send samples. */
function checkAgent(value: PrometheusValue, reader: Reader): void {
  const refuse = (key: string): void => reader.problemIn(value, key, `field ${key} is not allowed in agent mode`)
  if (value.alerting.alertmanagers.length > 0 || value.alerting.alert_relabel_configs.length > 0) refuse('alerting')
  if (value.rule_files.length > 0) refuse('rule_files')
  if (value.remote_read.length > 0) refuse('remote_read')
  if (value.blind_spots.exempt.length > 0 || value.blind_spots.agent_labels !== null) refuse('blind_spots')
  if (!builtInRulesConfig.isZero(value.built_in_rules)) refuse('built_in_rules')
}

function globFiles(pattern: string, { glob }: ConfigFiles, problems: ConfigProblem[]): readonly string[] {
  try {
    return glob(pattern)
  } catch (thrown) {
    const message = `error retrieving scrape config files for ${quote(pattern)}: ${messageOf(thrown)}`
    // Line and column 0 mean that the problem has no position
    problems.push({ file: pattern, line: 0, column: 0, path: rootPath, message })
    return []
  }
}

const goGcOff = -1
const goGcDefault = 75

/** Parses $GOGC like Prometheus. */
function parseGoGc(text: string | undefined): number {
  if (text?.toLowerCase() === 'off') return goGcOff
  return text !== undefined && /^[+-]?\d+$/.test(text) ? Number(text) : goGcDefault
}

// Loads everything that a configuration consists of: prometheus.yml, scrape config files, rule files.
// If any part is invalid, nothing is applied.
//
// The generators yield between steps, so that a reload does not block the main thread. Besides a checksum of each file,
// which shows changes, there is a shared checksum, by which the nodes of a hive compare their configurations.
import type { RetentionDefault } from '../../config/storage-config.ts'
import { accessSync, constants } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { crc32c } from '../../core/base/crc32c.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { finishSteps, type Steps } from '../../core/base/steps.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { noSeriesLimits } from '../../core/model/series-limits.ts'
import { loadSeriesLimits } from '../../config/series-limits-config.ts'
import { explainProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import { readText, type ConfigFiles, type ConfigSource } from '../../config/config-files.ts'
import { parseRetentionRules } from '../../config/retention/rules-file.ts'
import { loadConfigSteps, type PrometheusConfig } from '../../config/prometheus-config.ts'
import { loadRuleFilesSteps, type KnownRuleFiles } from '../../config/rule-files.ts'
import { withBuiltInRules } from '../../config/built-in-rules/selection.ts'
import { configFeatures, type FeatureName } from '../../config/features.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { SkippedDirectories } from '../skipped-directories.ts'
import { unknownRuleWarnings } from '../hive/shipped-rules.ts'
import { nodeConfigFiles } from './config-files.ts'
import { ruleChecks } from './rule-checks.ts'
import type { Loaded, LoadedRetention } from '../../config/loaded.ts'
import { variableValuesIn } from '../../core/yaml/environment.ts'

export type { Loaded }

export type LoadSettings = Readonly<{
  configFile: string
  /** --config.expand-env */
  expandsEnv?: boolean
  /** --storage.limits.file. Default: none. */
  limitsFile?: string
  /** --storage.retention.file. Default: none. */
  retentionFile?: string
  /**
   * Set if the user has no configuration, in which case `configFile` is the bundled example. The fields say where the
   * example scrapes this server.
   */
  example?: Readonly<{ address: string; metricsPath: string }> | undefined
  /** Whether sections that agents do not use are refused. */
  isAgent?: boolean
  /** Whether the server has an object storage bucket. */
  hasHistory?: boolean
  features: ReadonlySet<FeatureName>
  promql: PromqlFeatures
  retentionDefault: RetentionDefault
  logLevel?: string
}>

/** @throws PromhiveError CONFIG_INVALID with each problem on its own line. */
export function loadConfiguration(settings: LoadSettings, source: ConfigSource = nodeConfigFiles): Loaded {
  const noEarlierConfiguration = null
  return finishSteps(loadConfigurationSteps(settings, noEarlierConfiguration, source))
}

/**
 * Like `loadConfiguration`, but also refuses log files that cannot be written. The server opens these only when it is
 * too late to fall back to the last valid configuration.
 */
export function loadUsable(settings: LoadSettings & Readonly<{ dataDirectory: string }>, source: ConfigSource): Loaded {
  const loaded = loadConfiguration(settings, source)
  const { global, scrapeJobs } = loaded.config
  const failureLogs = scrapeJobs.map(({ options }) => options.scrapeFailureLogFile)
  for (const path of new Set([global.queryLogFile, ...failureLogs])) {
    try {
      // A log that does not exist yet needs a writable directory. A path of '' means that there is no such log
      const pathToWrite = pathExists(path) ? path : dirname(path)
      // A first start has yet to create the data directory
      if (path !== '' && resolve(pathToWrite) !== resolve(settings.dataDirectory))
        accessSync(pathToWrite, constants.W_OK)
    } catch (thrown) {
      throw invalidConfig(settings.configFile, [`cannot write the log file ${path}: ${messageOf(thrown)}`])
    }
  }
  return loaded
}

/** @param before the configuration in use. Its unchanged jobs and rule files are not parsed again. */
export function* loadConfigurationSteps(
  settings: LoadSettings,
  before: Loaded | null,
  source = nodeConfigFiles,
): Steps<Loaded> {
  const skipped = new SkippedDirectories(source)
  const files = { ...readingOnce(skipped.files), env: source.env }
  const config = yield* readConfig(settings, files, before?.config)
  const fromFiles = yield* withRules(settings, config, files, before?.ruleFiles ?? new Map())
  const loaded = settings.isAgent === true ? fromFiles : withBuiltInRules(fromFiles)

  // Refuses a reload that would drop files in use only because their directory has become unreadable
  if (before !== null) skipped.refuseLoss(before.checksums.keys(), loaded.checksums.keys())
  return { ...loaded, warnings: [...loaded.warnings, ...skipped.warnings], skippedDirectories: skipped.paths }
}

/** Caches contents for one load, so that parsing and checksums see the same version of each file. */
function readingOnce(source: ConfigFiles): ConfigFiles {
  const contents = new Map<string, Uint8Array>()
  return {
    ...source,
    readFile(path) {
      if (!contents.has(path)) contents.set(path, source.readFile(path))
      return contents.get(path)!
    },
  }
}

function* readConfig(settings: LoadSettings, source: ConfigSource, before?: PrometheusConfig): Steps<PrometheusConfig> {
  const files: ConfigFiles = {
    ...source,
    readFile: (path) => (path === settings.configFile ? readMainFile(settings, source) : source.readFile(path)),
  }
  const options = {
    ...files,
    env: source.env,
    expandsEnv: settings.expandsEnv,
    features: configFeatures(settings.features),
    retention: settings.retentionDefault,
    ...(settings.logLevel !== undefined && { logLevel: settings.logLevel }),
    agent: settings.isAgent ?? false,
  }
  const { config, problems } = yield* loadConfigSteps(settings.configFile, options, before?.knownJobs)
  if (config === null) throw invalidConfig(settings.configFile, problems.map(explainProblem))

  if (settings.features.has('st-storage') && config.storage.floatChunkEncoding === 'xor')
    throw invalidConfig(settings.configFile, [
      'storage.tsdb.chunk_encoding.floats: float chunk encoding "xor" is incompatible with start-timestamp storage; XOR chunks do not store start timestamps, use "xor2"',
    ])
  if (settings.hasHistory === true && config.global.externalLabels.length === 0)
    throw invalidConfig(settings.configFile, [
      'cannot use a bucket without external labels: they identify the blocks of this server. Set global.external_labels in the configuration, such as cluster: one',
    ])
  return config
}

/** Completes a parsed prometheus.yml with its rule files, the files of limits and retention, and the checksums. */
function* withRules(
  settings: LoadSettings,
  config: PrometheusConfig,
  files: ConfigSource,
  before: KnownRuleFiles,
): Steps<Loaded> {
  const checks = { ...files, ...ruleChecks(settings.promql), nameValidation: config.global.metricNameValidationScheme }
  const rules = yield* loadRuleFilesSteps(config.ruleFiles, checks, before)
  if (rules.problems.length > 0) throw invalidConfig(settings.configFile, rules.problems.map(explainProblem))

  // The path '' means that there is no such file
  const { limitsFile = '', retentionFile = '' } = settings
  const problems: ConfigProblem[] = []
  const warnings = [
    ...config.warnings,
    ...rules.warnings,
    ...missedRuleFiles(config, rules.files, files),
    ...unknownRuleWarnings(config),
  ]
  const limits: ReturnType<typeof loadSeriesLimits> =
    limitsFile === '' ? noSeriesLimits : loadSeriesLimits(limitsFile, files, problems, warnings)
  if (limits === null) throw invalidConfig(limitsFile, problems.map(explainProblem))
  const { tenants: tenantLimits, ...seriesLimits } = limits

  const retention = retentionFile === '' ? undefined : loadRetention(retentionFile, config, files)
  for (const warning of retention?.warnings ?? []) warnings.push(warning)

  const sharedPaths = [...config.files, ...rules.files]
  // The shared checksum omits these two files, because nodes that differ in them can still share their work
  const localPaths = [limitsFile, retentionFile].filter((path) => path !== '')
  const checksums = new Map<string, number>()
  for (const path of [...sharedPaths, ...localPaths]) {
    checksums.set(path, crc32c(files.readFile(path)))
    yield
  }
  const filesChecksum = yield* combinedChecksum(sharedPaths, settings.configFile, files)

  return {
    config,
    seriesLimits,
    tenantLimits,
    retention,
    groups: rules.groups,
    ruleFiles: rules.known,
    warnings,
    checksums,
    sharedChecksum: withVariables(filesChecksum, settings, files),
  }
}

function loadRetention(path: string, config: PrometheusConfig, files: ConfigFiles): LoadedRetention {
  const unreadable: ConfigProblem[] = []
  const source = readText(path, files, unreadable)
  if (source === null) throw invalidConfig(path, unreadable.map(explainProblem))

  const { rules, problems, warnings } = parseRetentionRules(source, { path, generalMs: config.storage.retentionTimeMs })
  if (rules === null) throw invalidConfig(path, problems.map(explainProblem))
  return { ...rules, file: path, warnings }
}

/** Warns of files that a pattern in `rule_files` misses only because of `.yaml` instead of `.yml`, or vice versa. */
function missedRuleFiles(config: PrometheusConfig, rulePaths: readonly string[], { glob }: ConfigFiles): string[] {
  const loadedPaths = new Set([...config.files, ...rulePaths])
  const ignoreWarnings = (): void => {}
  const yamlGlobs = config.ruleFiles.filter((pattern) => /\*.*\.ya?ml$/.test(pattern))
  return yamlGlobs.flatMap((pattern) => {
    const withOtherExtension = pattern.replace(/ya?ml$/, (extension) => (extension === 'yml' ? 'yaml' : 'yml'))
    return glob(withOtherExtension, ignoreWarnings)
      .filter((path) => !loadedPaths.has(path))
      .map((path) => `${path} is ignored, because rule_files has only ${pattern}. If it has rules, rename it`)
  })
}

/** The text of the configuration. The example gets the address of this server, so that it scrapes itself. */
function readMainFile({ configFile, example }: LoadSettings, files: ConfigFiles): Uint8Array {
  const bytes = files.readFile(configFile)
  if (example === undefined) return bytes
  const { address, metricsPath } = example
  const text = decodeText(bytes).replace('localhost:9090', JSON.stringify(address))
  return utf8Bytes(
    text.replace(
      /^( *)static_configs:/m,
      (line, indent: string) => `${indent}metrics_path: ${JSON.stringify(metricsPath)}\n${line}`,
    ),
  )
}

function invalidConfig(path: string, lines: readonly string[]): PromhiveError {
  return new PromhiveError(
    'CONFIG_INVALID',
    `cannot load ${path}: ${lines.length} problem${lines.length === 1 ? '' : 's'}\n${lines.join('\n')}`,
    { problems: lines },
  )
}

/** Whether a file differs from what was loaded, cannot be read any more, or newly matches a glob. */
export function* haveFilesChanged({ config, checksums }: Loaded): Steps<boolean> {
  const { glob, readFile } = nodeConfigFiles
  try {
    const matched = [...config.ruleFiles, ...config.scrapeConfigFiles].flatMap((pattern) => glob(pattern))
    if (matched.some((path) => !checksums.has(path))) return true
    for (const [path, crc] of checksums) {
      if (crc32c(readFile(path)) !== crc) return true
      yield
    }
    return false
  } catch {
    // The reload reports the error, if it still needs the file
    return true
  }
}

/**
 * One checksum over the contents and the relative paths of the files. Nodes of different releases compare the result,
 * so the calculation must not change.
 */
function* combinedChecksum(paths: readonly string[], configFile: string, files: ConfigFiles): Steps<number> {
  const folder = dirname(resolve(configFile))
  let crc = 0
  for (const path of new Set(paths)) {
    const name = path === configFile ? '' : relative(folder, resolve(path))
    for (const part of [utf8Bytes(`${name}\0`), files.readFile(path), utf8Bytes('\0')]) crc = extendChecksum(crc, part)
    yield
  }
  return crc
}

function extendChecksum(checksum: number, bytes: Uint8Array): number {
  return crc32c(bytes, 0, bytes.length, checksum)
}

/**
 * Adds the values of expanded environment variables to a checksum. Nodes with the same file but other values may have
 * other targets, and so cannot do each other's work.
 */
function withVariables(
  checksum: number,
  { configFile, expandsEnv = false }: LoadSettings,
  files: ConfigSource,
): number {
  if (!expandsEnv) return checksum

  const text = decodeText(files.readFile(configFile))
  const secretValues = variableValuesIn(text, files.env)
  return extendChecksum(checksum, utf8Bytes(secretValues.reveal()))
}

/** A checksum that is the same on all nodes of a hive with this configuration, whatever directory it is in. */
export function sharedChecksumOf(
  { sharedChecksum, groups }: Loaded,
  { example }: Pick<LoadSettings, 'example'>,
): string {
  // The names of groups saved through the API count too. Otherwise such a group could be assigned to a node that lacks
  // it
  const savedNames = groups.filter(({ saved }) => saved !== undefined).map(({ file, name }) => `${file};${name}\0`)
  const checksum = extendChecksum(sharedChecksum, utf8Bytes(savedNames.join('')))
  // With the example, each node must scrape itself, so its address makes the checksum differ from those of the others
  return `${checksum.toString(16)}${example?.address ?? ''}`
}

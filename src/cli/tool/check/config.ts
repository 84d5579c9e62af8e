// `promhive tool check config`: checks prometheus.yml with the output of promtool. Source: prometheus cmd/promtool.
import { exemptionWarnings } from '../../../config/blind-spots/section.ts'
import { dirname } from 'node:path'
import { appendAll } from '../../../core/base/append-all.ts'
import { loadConfig } from '../../../config/prometheus-config.ts'
import type { PrometheusConfig } from '../../../config/prometheus-config.ts'
import { explainProblem } from '../../../core/schema/problem.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import { parseTargetGroups } from '../../../ingest/discovery/target-file.ts'
import type { DiscoveryConfig } from '../../../ingest/discovery/open.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { printDuration } from '../../../core/model/duration.ts'
import type { HttpClientOptions } from '../../../core/model/http-options.ts'
import { labelPairs, labelsFrom, labelValue, quote, withLabel } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { checkLabel } from '../../../ingest/checks/definition.ts'
import { compileRelabel } from '../../../ingest/relabel/relabel.ts'
import { populateGroup } from '../../../ingest/scrape/target.ts'
import type { CheckIo, ExitCode } from './io.ts'
import { checkRuleFiles, exitCodeOf, readRulesLint } from './rules.ts'
import type { FileEnvironment } from '../expand-env-option.ts'

export type CheckConfigOptions = Readonly<{
  /** --syntax-only: files that the configuration refers to are not checked. */
  syntaxOnly: boolean
  /** --lint: names separated by commas: all, none, duplicate-rules, too-long-scrape-interval. */
  lint: string
  lintFatal: boolean
  /** Whether unknown fields in rule files are ignored. */
  ignoreUnknownFields: boolean
  agent: boolean
  /** Gives the variables to expand in a file, as with --config.expand-env; undefined if it is read as written. */
  envOf?: FileEnvironment
  /** --query.lookback-delta of `check`. */
  lookbackDeltaMs: number
  features: PromqlFeatures
}>

/** Checks configuration files, and the files that they refer to: rule files, credential files, target files. */
export function checkConfig(files: readonly string[], options: CheckConfigOptions, io: CheckIo): ExitCode {
  const lints = options.lint.split(',')
  const isLintOff = lints.includes('none')
  const checksInterval = !isLintOff && (lints.includes('all') || lints.includes('too-long-scrape-interval'))
  const ruleLints = isLintOff ? [] : lints.filter((name) => name !== 'too-long-scrape-interval')
  const rulesLint = readRulesLint(ruleLints.join(','), io)

  let hasErrors = false
  let hasLintFindings = false

  // A server starts without the files of an unreadable directory, so that is only a lint finding
  const reportSkipped = (warning: string): void => {
    hasLintFindings = true
    io.printError(`  WARNING: ${warning}`)
  }
  const lintingIo: CheckIo = { ...io, glob: (pattern, warn = reportSkipped) => io.glob(pattern, warn) }

  for (const file of files) {
    io.print(`Checking ${file}`)
    const { config, ruleFiles, problems } = checkConfigFile(file, options, lintingIo)
    if (problems.length > 0) {
      hasErrors = true
      io.printError(`  FAILED: ${problems[0]}`)
      for (const problem of problems.slice(1)) io.printError(`          ${problem}`)
    } else {
      if (ruleFiles.length > 0) io.print(`  SUCCESS: ${ruleFiles.length} rule files found`)
      io.print(` SUCCESS: ${file} is valid prometheus config file syntax`)
    }
    io.print('')

    if (options.syntaxOnly || config === null) continue
    if (checksInterval) {
      const slowJob = config.scrapeJobs.find((job) => job.options.intervalMs >= options.lookbackDeltaMs)
      if (slowJob !== undefined) {
        hasLintFindings = true
        const { jobName, intervalMs } = slowJob.options
        io.printError(
          `  FAILED: too long scrape interval found, data point will be marked as stale - job: ${jobName}, interval: ${printDuration(intervalMs)}`,
        )
      }
    }

    const outcome = checkRuleFiles(ruleFiles, options, rulesLint, io)
    hasErrors ||= outcome.hasErrors
    hasLintFindings ||= outcome.hasLintFindings
  }
  return exitCodeOf({ hasErrors, hasLintFindings }, options.lintFatal)
}

/** `config` is null if the file cannot be loaded. `ruleFiles` are only listed: the caller checks their content. */
type Checked = Readonly<{ config: PrometheusConfig | null; ruleFiles: readonly string[]; problems: readonly string[] }>

function checkConfigFile(file: string, options: CheckConfigOptions, io: CheckIo): Checked {
  const env = options.envOf?.(file)
  const loaded = loadConfig(file, {
    readFile: (path) => io.readFile(path),
    glob: (pattern) => (options.syntaxOnly ? [] : io.glob(pattern)),
    env: env ?? (() => undefined),
    expandsEnv: env !== undefined,
    agent: options.agent,
  })
  if (loaded.config === null) return { config: null, ruleFiles: [], problems: loaded.problems.map(explainProblem) }
  const { config } = loaded
  for (const warning of [...config.variables.warnings, ...exemptionWarnings(config.blindSpotExemptions)])
    io.printError(`  WARNING: ${warning}`)
  if (options.syntaxOnly) return { config, ruleFiles: [], problems: [...staticProblems(config)] }

  const problems: string[] = []
  const ruleFiles = config.ruleFiles.flatMap((pattern) => {
    const matches = io.glob(pattern)
    if (matches.length === 0 && !pattern.includes('*'))
      problems.push(`${file}: rule_files: ${quote(pattern)} does not point to an existing file`)
    return matches
  })

  for (const { options: job, discovery } of config.scrapeJobs) {
    appendAll(problems, credentialProblems(job.http, `job ${quote(job.jobName)}`, io))
    for (const section of discovery) {
      if (section.kind === 'kubernetes')
        appendAll(problems, credentialProblems(section.http, `job ${quote(job.jobName)}`, io))
      const check = (group: TargetGroup): readonly string[] => jobProblems(job, group)
      appendAll(problems, targetFileProblems(section, `scrape job ${quote(job.jobName)}`, check, io))
    }
  }

  // `config.alertmanagers` has the discovery of each section, and `config.alerting` its other options, at the same
  // index
  config.alertmanagers.forEach(({ discovery }, i) => {
    const check = (group: TargetGroup): string[] => alertmanagerProblems(config.alerting.alertmanagers[i]!, group)
    for (const section of discovery) appendAll(problems, targetFileProblems(section, 'alertmanager config', check, io))
  })

  if (problems.length === 0) for (const warning of likelyMistakes(config, io)) io.print(`  WARNING: ${warning}`)
  return { config, ruleFiles, problems: [...problems, ...staticProblems(config)] }
}

/**
 * Problems with which a server starts, but cannot work: missing files with secrets, and addresses without http:// in
 * front.
 */
function* likelyMistakes(config: PrometheusConfig, io: CheckIo): Generator<string> {
  const remotes = [
    ...config.remoteWrite.map((remote) => ({ ...remote, section: 'remote_write' })),
    ...config.remoteRead.map((remote) => ({ ...remote, section: 'remote_read' })),
  ]
  for (const { section, url } of remotes)
    if (!/^https?:\/\/./i.test(url)) yield `${section}: ${quote(redactUrl(url))} is no URL with http:// or https://`

  const clients = [
    ...config.scrapeJobs.map(({ options }) => ({ owner: `job ${quote(options.jobName)}`, http: options.http })),
    ...config.alerting.alertmanagers.map(({ http }) => ({ owner: 'alertmanager config', http })),
    ...remotes.map(({ section, name, url, http }) => ({ owner: `${section} ${quote(name || redactUrl(url))}`, http })),
  ]
  for (const { owner, http } of clients)
    for (const path of neededFiles(http)) if (!io.exists(path)) yield `${owner}: file ${quote(path)} does not exist`
}

/** Files that a client needs for requests: passwords, tokens, keys, certificates, headers. */
function neededFiles(settings: object): string[] {
  return Object.entries(settings).flatMap(([key, value]: [string, unknown]) => {
    if (key === 'files') return value as string[]
    if (typeof value === 'string') return key.endsWith('File') && value !== '' ? [value] : []
    return typeof value === 'object' && value !== null ? neededFiles(value) : []
  })
}

/** Checks that each static target becomes a valid target or is dropped. */
function* staticProblems(config: PrometheusConfig): Generator<string> {
  for (const { options, discovery } of config.scrapeJobs) {
    for (const section of discovery) {
      if (section.kind !== 'static') continue
      for (const group of section.groups)
        for (const why of jobProblems(options, group)) yield `job ${quote(options.jobName)}: ${why}`
    }
  }
  for (const [i, { discovery }] of config.alertmanagers.entries()) {
    for (const section of discovery) {
      if (section.kind !== 'static') continue
      for (const group of section.groups) yield* alertmanagerProblems(config.alerting.alertmanagers[i]!, group)
    }
  }
}

/** Reports addresses that have a slash after relabelling, and so are more than host and port. */
function alertmanagerProblems(
  options: PrometheusConfig['alerting']['alertmanagers'][number],
  group: TargetGroup,
): string[] {
  const relabeling = compileRelabel(options.relabelConfigs)
  return group.targets.flatMap((target) => {
    const defaultLabels: [string, string][] = [
      ['__scheme__', options.scheme],
      ['__alerts_path__', `${options.pathPrefix}/api/v2/alerts`],
    ]
    const relabeled = relabeling.apply(
      labelsFrom([...defaultLabels, ...labelPairs(group.labels), ...labelPairs(target)]),
    )
    // Null means that relabelling has dropped the target
    const address = relabeled === null ? '' : labelValue(relabeled, '__address__')
    return address.includes('/') ? [`${quote(address)} is not a valid hostname`] : []
  })
}

type JobOptions = PrometheusConfig['scrapeJobs'][number]['options']

/** Builds the targets of a group as a server would, and returns why any of them is invalid. */
function jobProblems(options: JobOptions, group: TargetGroup): readonly string[] {
  return populateGroup(options, compileRelabel(options.relabelRules), group).flatMap((populated) => {
    if ('problem' in populated) return [populated.problem]
    const problem = 'target' in populated ? populated.target.check?.problem : null
    return problem ? [`invalid check: ${problem}`] : []
  })
}

/** The missing files that are errors, as in promtool. Other missing files are only warnings (`likelyMistakes`). */
function credentialProblems(http: HttpClientOptions, owner: string, io: CheckIo): string[] {
  const filesByPurpose: (readonly [string, string | undefined])[] = [
    ['authorization credentials or bearer token', http.authorization?.credentialsFile],
    ['client cert', http.tls?.certFile],
    ['client key', http.tls?.keyFile],
  ]
  return filesByPurpose.flatMap(([purpose, path]) =>
    path === undefined || path === '' || io.exists(path)
      ? []
      : [`${owner}: error checking ${purpose} file ${quote(path)}: no such file or directory`],
  )
}

/**
 * Checks the target files of a `file_sd_configs` section.
 * @param owner names the job or Alertmanager configuration in messages.
 */
function targetFileProblems(
  section: DiscoveryConfig,
  owner: string,
  check: (group: TargetGroup) => readonly string[],
  io: CheckIo,
): string[] {
  if (section.kind !== 'file') return []
  return section.files.flatMap((pattern) => {
    const matches = io.glob(pattern)
    if (matches.length === 0 && !awaitsFirstFile(pattern, io))
      io.print(`  WARNING: file ${quote(pattern)} for file_sd in ${owner} does not exist`)
    return matches.flatMap((file) => problemsInTargetFile(file, owner, check, io))
  })
}

/**
 * Checks the existing target files of all scrape jobs. The warnings name the targets that their job drops only because
 * they lack the label of a check.
 */
export function inspectScrapeFiles(
  { scrapeJobs }: PrometheusConfig,
  io: CheckIo,
): Readonly<{ problems: string[]; warnings: string[] }> {
  const warnings: string[] = []
  const problems = scrapeJobs.flatMap(({ options, discovery }) => {
    const owner = `scrape job ${quote(options.jobName)}`
    const patterns = discovery.flatMap((section) => (section.kind === 'file' ? section.files : []))
    // The server ignores a dangling link, such as the lock file of Emacs
    const files = patterns.flatMap((pattern) => io.glob(pattern)).filter((file) => io.exists(file))
    return files.flatMap((file) => {
      const check = (group: TargetGroup): readonly string[] => {
        for (const why of unmarkedChecks(options, group)) warnings.push(`${owner}: ${file}: ${why}`)
        return jobProblems(options, group)
      }
      return problemsInTargetFile(file, owner, check, io)
    })
  })
  // Several jobs may read one file
  return { problems: [...new Set(problems)], warnings: [...new Set(warnings)] }
}

function unmarkedChecks(options: JobOptions, group: TargetGroup): string[] {
  // Only relabelling drops targets
  if (options.relabelRules.length === 0) return []
  const relabeling = compileRelabel(options.relabelRules)
  const unmarked = populateGroup(options, relabeling, group)
  if (!unmarked.some((populated) => 'dropped' in populated)) return []

  const marked = populateGroup(options, relabeling, { ...group, labels: withLabel(group.labels, checkLabel, 'true') })
  return unmarked.flatMap((populated, i) => {
    if (!('dropped' in populated) || !('target' in marked[i]!)) return []
    const address = redactUrl(labelValue(group.targets[i]!, '__address__'))
    return [`${address} is not checked, because it lacks the label ${checkLabel}: "true"`]
  })
}

function problemsInTargetFile(
  file: string,
  owner: string,
  check: (group: TargetGroup) => readonly string[],
  io: CheckIo,
): string[] {
  try {
    const format = /\.json$/i.test(file) ? 'json' : 'yaml'
    const groupSource = (index: number): string => `${file}:${index}`
    const groups = parseTargetGroups(io.readFile(file), format, groupSource)
    return groups.flatMap(check).map((why) => `${owner}: ${file}: ${why}`)
  } catch (thrown) {
    return [`checking SD file ${quote(file)}: ${messageOf(thrown)}`]
  }
}

/**
 * Whether the pattern is for an empty directory, such as `promhive init` creates. That deserves no warning, unlike a
 * pattern that matches none of the files in its directory.
 */
function awaitsFirstFile(pattern: string, io: CheckIo): boolean {
  const directory = dirname(pattern)
  const ignoreWarning = (): void => {}
  return pattern.includes('*') && io.exists(directory) && io.glob(`${directory}/*`, ignoreWarning).length === 0
}

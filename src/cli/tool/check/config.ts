// `promhive tool check config`: checks prometheus.yml with the output of promtool. Source: prometheus cmd/promtool.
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
import { labelPairs, labelsFrom, labelValue, quote } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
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
  const none = lints.includes('none')
  const checksInterval = !none && (lints.includes('all') || lints.includes('too-long-scrape-interval'))
  const rulesLint = readRulesLint(none ? '' : lints.filter((name) => name !== 'too-long-scrape-interval').join(','), io)

  // An error sets both flags. A lint finding sets only `failed`, and changes the exit code only with --lint-fatal
  let failed = false
  let broken = false

  // A server starts without the files of an unreadable directory, so that is only a lint finding
  const reportSkipped = (warning: string): void => {
    failed = true
    io.printError(`  WARNING: ${warning}`)
  }
  const lintingIo: CheckIo = { ...io, glob: (pattern, warn = reportSkipped) => io.glob(pattern, warn) }

  for (const file of files) {
    io.print(`Checking ${file}`)
    const { config, ruleFiles, problems } = checkOne(file, options, lintingIo)
    if (problems.length > 0) {
      failed = broken = true
      io.printError(`  FAILED: ${problems[0]}`)
      for (const problem of problems.slice(1)) io.printError(`          ${problem}`)
    } else {
      if (ruleFiles.length > 0) io.print(`  SUCCESS: ${ruleFiles.length} rule files found`)
      io.print(` SUCCESS: ${file} is valid prometheus config file syntax`)
    }
    io.print('')

    if (options.syntaxOnly || config === null) continue
    if (checksInterval) {
      const slow = config.scrapeJobs.find((job) => job.options.intervalMs >= options.lookbackDeltaMs)
      if (slow !== undefined) {
        failed = true
        const { jobName, intervalMs } = slow.options
        io.printError(
          `  FAILED: too long scrape interval found, data point will be marked as stale - job: ${jobName}, interval: ${printDuration(intervalMs)}`,
        )
      }
    }

    const outcome = checkRuleFiles(ruleFiles, options, rulesLint, io)
    failed ||= outcome.failed
    broken ||= outcome.broken
  }
  return exitCodeOf({ failed, broken }, options.lintFatal)
}

/** `config` is null if the file cannot be loaded. `ruleFiles` are only listed: the caller checks their content. */
type Checked = Readonly<{ config: PrometheusConfig | null; ruleFiles: readonly string[]; problems: readonly string[] }>

function checkOne(file: string, options: CheckConfigOptions, io: CheckIo): Checked {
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
  for (const warning of config.variables.warnings) io.printError(`  WARNING: ${warning}`)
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
      appendAll(
        problems,
        targetFileProblems(section, `scrape job ${quote(job.jobName)}`, (group) => jobProblems(job, group), io),
      )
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
  const remote = [
    ...config.remoteWrite.map((one) => ({ ...one, of: 'remote_write' })),
    ...config.remoteRead.map((one) => ({ ...one, of: 'remote_read' })),
  ]
  for (const { of, url } of remote)
    if (!/^https?:\/\/./i.test(url)) yield `${of}: ${quote(redactUrl(url))} is no URL with http:// or https://`

  const clients = [
    ...config.scrapeJobs.map(({ options }) => [`job ${quote(options.jobName)}`, options.http] as const),
    ...config.alerting.alertmanagers.map(({ http }) => ['alertmanager config', http] as const),
    ...remote.map(({ of, name, url, http }) => [`${of} ${quote(name || redactUrl(url))}`, http] as const),
  ]
  for (const [of, http] of clients)
    for (const path of filesOf(http)) if (!io.exists(path)) yield `${of}: file ${quote(path)} does not exist`
}

/** Files that a client needs for requests: passwords, tokens, keys, certificates, headers. */
function filesOf(part: object): string[] {
  return Object.entries(part).flatMap(([key, value]: [string, unknown]) => {
    if (key === 'files') return value as string[]
    if (typeof value === 'string') return key.endsWith('File') && value !== '' ? [value] : []
    return typeof value === 'object' && value !== null ? filesOf(value) : []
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
  return group.targets.flatMap((own) => {
    const fixed: [string, string][] = [
      ['__scheme__', options.scheme],
      ['__alerts_path__', `${options.pathPrefix}/api/v2/alerts`],
    ]
    const relabeled = relabeling.apply(labelsFrom([...fixed, ...labelPairs(group.labels), ...labelPairs(own)]))
    // Null means that relabelling has dropped the target
    const address = relabeled === null ? '' : labelValue(relabeled, '__address__')
    return address.includes('/') ? [`${quote(address)} is not a valid hostname`] : []
  })
}

type JobOptions = PrometheusConfig['scrapeJobs'][number]['options']

/** Builds the targets of a group as a server would, and returns why any of them is invalid. */
function jobProblems(options: JobOptions, group: TargetGroup): readonly string[] {
  return populateGroup(options, compileRelabel(options.relabelRules), group).flatMap((found) =>
    'problem' in found ? [found.problem] : [],
  )
}

/** The missing files that are errors, as in promtool. Other missing files are only warnings (`likelyMistakes`). */
function credentialProblems(http: HttpClientOptions, of: string, io: CheckIo): string[] {
  const named: (readonly [string, string | undefined])[] = [
    ['authorization credentials or bearer token', http.authorization?.credentialsFile],
    ['client cert', http.tls?.certFile],
    ['client key', http.tls?.keyFile],
  ]
  return named.flatMap(([what, path]) =>
    path === undefined || path === '' || io.exists(path)
      ? []
      : [`${of}: error checking ${what} file ${quote(path)}: no such file or directory`],
  )
}

/** Checks the target files of a `file_sd_configs` section. @param of names the section's owner in messages. */
function targetFileProblems(
  section: DiscoveryConfig,
  of: string,
  check: (group: TargetGroup) => readonly string[],
  io: CheckIo,
): string[] {
  if (section.kind !== 'file') return []
  return section.files.flatMap((pattern) => {
    const matches = io.glob(pattern)
    if (matches.length === 0 && !awaitsFirstFile(pattern, io))
      io.print(`  WARNING: file ${quote(pattern)} for file_sd in ${of} does not exist`)
    return matches.flatMap((file) => {
      try {
        const groups = parseTargetGroups(
          io.readFile(file),
          /\.json$/i.test(file) ? 'json' : 'yaml',
          (i) => `${file}:${i}`,
        )
        return groups.flatMap(check).map((why) => `${of}: ${file}: ${why}`)
      } catch (thrown) {
        return [`checking SD file ${quote(file)}: ${messageOf(thrown)}`]
      }
    })
  })
}

/**
 * Whether the pattern is for an empty directory, such as `promhive init` creates. That deserves no warning, unlike a
 * pattern that matches none of the files in its directory.
 */
function awaitsFirstFile(pattern: string, io: CheckIo): boolean {
  const directory = dirname(pattern)
  return pattern.includes('*') && io.exists(directory) && io.glob(`${directory}/*`, () => {}).length === 0
}

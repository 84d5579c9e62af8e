// `check service-discovery`: prints the targets that a scrape job discovers, before and after relabelling.
// A "section" is one entry of the job's `static_configs` or `*_sd_configs`. Its "mechanism" runs that discovery.
// Source: prometheus cmd/promtool/sd.go.
import { escapeJson } from '../../../core/base/escapes.ts'
import type { Logger } from '../../../core/base/logger.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { MetricsRegistry } from '../../../core/base/metrics.ts'
import { loadConfig } from '../../../config/prometheus-config.ts'
import { printProblem } from '../../../core/schema/problem.ts'
import { openMechanism } from '../../../ingest/discovery/open.ts'
import type { DiscoveryPorts, Mechanism } from '../../../ingest/discovery/mechanism.ts'
import { discoveryMetrics } from '../../../ingest/discovery/metrics.ts'
import { emptyLabels, labelsToObject, type Labels } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import { compileRelabel } from '../../../ingest/relabel/relabel.ts'
import type { ScrapeOptions } from '../../../ingest/scrape/options.ts'
import { discoveredLabels, populateTarget } from '../../../ingest/scrape/target.ts'
import { exitCodes, type CheckIo, type ExitCode } from './io.ts'
import type { FileEnvironment } from '../expand-env-option.ts'

export type CheckServiceDiscoveryOptions = Readonly<{
  configFile: string
  jobName: string
  /** Gives the variables to expand in the file, as with --config.expand-env; undefined if it is read as written. */
  envOf?: FileEnvironment
  /** --timeout, default 30 s. Later answers are ignored. */
  timeoutMs: number
}>

/**
 * Prints a JSON list of targets with `discoveredLabels`, `labels` (empty if relabelling drops the target) and, if the
 * target cannot be scraped, the reason in `error`. Ends when all sections have answered, at the latest after the
 * timeout.
 */
export async function checkServiceDiscovery(
  options: CheckServiceDiscoveryOptions,
  io: CheckIo,
  ports: Omit<DiscoveryPorts, 'log' | 'metrics' | 'trouble'>,
): Promise<ExitCode> {
  const fail = (lines: readonly string[]): ExitCode => {
    for (const line of lines) io.printError(line)
    return exitCodes.failure
  }

  const env = options.envOf?.(options.configFile)
  const { config, problems } = loadConfig(options.configFile, {
    readFile: (path) => io.readFile(path),
    glob: (pattern) => io.glob(pattern),
    env: env ?? (() => undefined),
    expandsEnv: env !== undefined,
  })
  if (config === null)
    return fail([
      `Cannot load config ${options.configFile}`,
      ...problems.map((problem) => `  ${printProblem(problem)}`),
    ])
  for (const warning of config.variables.warnings) io.printError(`WARNING: ${warning}`)

  const job = config.scrapeJobs.find((candidate) => candidate.options.jobName === options.jobName)
  if (job === undefined) {
    const names = config.scrapeJobs.map((candidate) => `\t${candidate.options.jobName}`)
    return fail([`Job ${options.jobName} not found. Select one of:`, ...names])
  }

  let mechanisms: Mechanism[]
  try {
    const discoveryPorts: DiscoveryPorts = {
      ...ports,
      log: printingLogger(io),
      metrics: discoveryMetrics(new MetricsRegistry()),
      trouble: () => {},
    }
    mechanisms = job.discovery.map((section) => openMechanism(section, options.jobName, discoveryPorts))
  } catch (thrown) {
    return fail([`Could not create new discoverer: ${messageOf(thrown)}`])
  }

  const groupsBySection = await discover(mechanisms, options.timeoutMs, ports)
  const targets = groupsBySection.flatMap((groups) => describeTargets(job.options, groups))
  io.print(escapeJson(JSON.stringify(targets, null, 2)))
  return exitCodes.success
}

/** For each section, its groups in the order in which they first appeared. */
function discover(
  mechanisms: readonly Mechanism[],
  timeoutMs: number,
  { clock }: Pick<DiscoveryPorts, 'clock'>,
): Promise<TargetGroup[][]> {
  const groupsByMechanism = mechanisms.map(() => new Map<string, TargetGroup>())
  // The mechanisms that have not answered yet
  const pending = new Set(mechanisms)
  return new Promise((resolve) => {
    const finish = (): void => {
      timer.cancel()
      for (const mechanism of mechanisms) mechanism.stop()
      resolve(groupsByMechanism.map((groups) => [...groups.values()]))
    }
    const timer = clock.after(timeoutMs, finish)

    for (const [i, mechanism] of mechanisms.entries()) {
      const groupsBySource = groupsByMechanism[i]!
      mechanism.start((updatedGroups) => {
        for (const group of updatedGroups) {
          if (group.targets.length === 0) groupsBySource.delete(group.source)
          else groupsBySource.set(group.source, group)
        }
        const isFirstAnswer = pending.delete(mechanism)
        if (isFirstAnswer && pending.size === 0) finish()
      })
    }
    if (mechanisms.length === 0) finish()
  })
}

type TargetReport = Readonly<{
  discoveredLabels: Readonly<Record<string, string>>
  labels: Readonly<Record<string, string>>
  error?: string
}>

/** The targets of one section. Like promtool, lists equal targets of a group only once. */
function describeTargets(options: ScrapeOptions, groups: readonly TargetGroup[]): TargetReport[] {
  const relabeling = compileRelabel(options.relabelRules)
  return groups.flatMap(({ targets, labels: groupLabels }) => {
    const distinct = new Map<string, TargetReport>()
    for (const target of targets) {
      const populated = populateTarget(options, relabeling, target, groupLabels)
      const labels: Labels = 'target' in populated ? populated.target.allLabels : emptyLabels
      const result: TargetReport = {
        discoveredLabels: labelsToObject(discoveredLabels(options, target, groupLabels)),
        labels: labelsToObject(labels),
        ...('problem' in populated ? { error: populated.problem } : {}),
      }
      distinct.set(JSON.stringify(result), result)
    }
    return [...distinct.values()]
  })
}

/** Prints each problem on a line. */
function printingLogger(io: CheckIo): Logger {
  const print = (fields: Readonly<Record<string, unknown>>, message: string): void => {
    const fieldTexts = Object.entries(fields).map(([name, value]) => ` ${name}=${JSON.stringify(value)}`)
    io.printError(`${message}${fieldTexts.join('')}`)
  }
  const ignore = (): void => {}
  const logger: Logger = { debug: ignore, info: ignore, warn: print, error: print, child: () => logger }
  return logger
}

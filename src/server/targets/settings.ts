// Checks the settings of a request, and converts them to the labels of a target and back.
import { parseObjectivePercent } from '../../../protocols/http/availability/objectives.ts'
import type { AddedKind } from '../../../protocols/http/targets/added-targets.ts'
import {
  flagOf,
  settingNames,
  settingsByKind,
  severities,
  type MonitoringSettings,
  type SettingName,
} from '../../../protocols/http/targets/target-settings.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { failure, success, type Result } from '../../core/base/result.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { parseDuration, printDuration } from '../../core/model/duration.ts'
import { labelValue, type Labels } from '../../core/model/labels.ts'
import { settingLabels } from '../../core/model/targets/setting-labels.ts'

export const labelOfSetting: Readonly<Record<SettingName, string>> = {
  ...settingLabels,
  interval: '__scrape_interval__',
  timeout: '__scrape_timeout__',
}

/** What a target gets from its job unless it has its own. */
export type Timing = Readonly<{ intervalMs: number; timeoutMs: number }>

/** Returns the text for the label, or a problem that can follow the name of the setting. */
type Format = (text: string) => Result<string>

const durationFrom =
  (minMs: number, example: string): Format =>
  (text) => {
    const { ms, problem } = parseDuration(text)
    if (problem === null && ms >= minMs && ms <= dayMs) return success(printDuration(ms))
    return failure(`must be a duration from ${printDuration(minMs)} to 1d, such as ${example}`)
  }

const percentage: Format = (text) => {
  const percent = Number(/^(\d+(?:\.\d+)?) ?%?$/.exec(text)?.[1])
  return percent >= 1 && percent <= 100 ? success(String(percent)) : failure('must be a number from 1 to 100')
}

const formats: Readonly<Record<SettingName, Format>> = {
  downAfter: durationFrom(1_000, '2m'),
  interval: durationFrom(1_000, '1m'),
  timeout: durationFrom(10, '5s'),
  slowAbove: durationFrom(1, '500ms'),
  objective(text) {
    const { value: percent, problem } = parseObjectivePercent(text)
    return problem === null ? success(String(percent)) : failure(problem)
  },
  severity: (text) =>
    severities.some((severity) => severity === text)
      ? success(text)
      : failure(`must be one of ${severities.join(', ')}`),
  diskPercent: percentage,
  memoryPercent: percentage,
  cpuPercent: percentage,
  behind: (text) => (text === '' ? failure('must be the name of a machine or a target') : success(text)),
}

const refusal = (message: string): Error => new PromhiveError('BAD_REQUEST', message)

/**
 * The given settings in their normal form. Throws if one is invalid, or makes no sense for this kind of target.
 * @param present those that the target has already. They pass, because people may write other values by hand.
 */
export function parseSettings(
  given: MonitoringSettings,
  kind: AddedKind,
  present: MonitoringSettings,
): MonitoringSettings {
  const settings: { [Name in SettingName]?: string } = {}
  for (const name of settingNames) {
    if (given[name] === undefined) continue
    if (!settingsByKind[kind].includes(name))
      throw refusal(`a target of the kind ${kind} has no setting "${flagOf(name)}"`)

    const { value: text, problem } =
      given[name] === present[name] ? success(given[name]) : formats[name](given[name].trim())
    if (problem !== null) throw refusal(`"${flagOf(name)}" ${problem}`)
    settings[name] = text
  }
  return settings
}

const msOf = (text: string | undefined): number | undefined => (text === undefined ? undefined : parseDuration(text).ms)

/** The interval and the timeout of a target in this job. A short interval shortens the job's timeout. */
export function timingOf(settings: MonitoringSettings, job: Timing): Timing {
  const intervalMs = msOf(settings.interval) ?? job.intervalMs
  return { intervalMs, timeoutMs: msOf(settings.timeout) ?? Math.min(job.timeoutMs, intervalMs) }
}

/** Undefined unless the settings give the target another timeout than its job has. */
export function ownTimeoutMs(settings: MonitoringSettings, job: Timing): number | undefined {
  const { timeoutMs } = timingOf(settings, job)
  return settings.timeout === undefined && timeoutMs === job.timeoutMs ? undefined : timeoutMs
}

/** Null unless rules would lose sight of the target between two samples, each of which has the time of its scrape. */
export function lookbackProblem(settings: MonitoringSettings, job: Timing, lookbackMs: number): string | null {
  const { intervalMs, timeoutMs } = timingOf(settings, job)
  if ((settings.interval ?? settings.timeout) === undefined || intervalMs + timeoutMs < lookbackMs) return null
  return (
    `the interval of ${printDuration(intervalMs)} and the timeout of ${printDuration(timeoutMs)} must add up to ` +
    `less than ${printDuration(lookbackMs)}, after which alerts no longer see a sample (--query.lookback-delta)`
  )
}

/** Throws if the settings contradict each other or the job. */
export function labelsOfSettings(settings: MonitoringSettings, job: Timing): Record<string, string> {
  const { intervalMs, timeoutMs } = timingOf(settings, job)
  const interval = printDuration(intervalMs)
  const timeout = printDuration(timeoutMs)
  if (timeoutMs > intervalMs)
    throw refusal(`the timeout of ${timeout} is longer than the interval of ${interval}: give a longer "interval" too`)
  if ((msOf(settings.slowAbove) ?? 0) >= timeoutMs)
    throw refusal(`"slow-above" must be less than the timeout of ${timeout}, after which the check fails`)

  const written = timeoutMs === job.timeoutMs ? settings : { ...settings, timeout }
  return Object.fromEntries(
    settingNames.flatMap((name) => (written[name] ? [[labelOfSetting[name], written[name]]] : [])),
  )
}

/** The inverse of `labelsOfSettings`. */
export function settingsOfLabels(labels: Labels, job: Timing): MonitoringSettings {
  const settings: { [Name in SettingName]?: string } = {}
  for (const name of settingNames) {
    const value = labelValue(labels, labelOfSetting[name])
    if (value !== '') settings[name] = value
  }

  // A timeout that only follows from a short interval must also follow a change of that interval
  const followsInterval = settings.timeout === settings.interval && (msOf(settings.timeout) ?? 0) < job.timeoutMs
  if (followsInterval) delete settings.timeout
  return settings
}

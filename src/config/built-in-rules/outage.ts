// What "down" means, for all rules about a metric that is 0 or 1. docs/reference/checks.md has the resulting messages.
//
// An alert is pending while its expression has a result, and fires after `for`. So the expression has a result
//
//   while the newest sample is a failure                 xxxxxxxxxxxx......   one outage ends with its first success
//                                                        ━━━━━━━━━━━━
//   and between failures that keep coming back           x.xx.xx.x.x.......   no success restarts `for`
//                                                        ━ ━━ ━━━━━━━━━
//
// A plain average over `for` would be shorter. But it reaches its threshold early or late, and stays above it after the
// recovery, so a reboot would page once it is over. For the same reason, an alert does not begin to fire between
// failures, but waits for the next one: the last may have been the end.
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { hourMs, minuteMs } from '../../core/base/time/units.ts'
import { forAnnotation } from '../../core/model/alerts/hold-duration.ts'
import { targetDownAnnotation } from '../../core/model/alerts/outage.ts'
import { problemAnnotation } from '../../core/model/alerts/problem.ts'
import { printDuration } from '../../core/model/duration.ts'
import { infoLabels, severityTemplate, targetMetrics, thresholdLabel } from '../../core/model/targets/target-series.ts'
import { defaultDownAfterMs, type BuiltInRule, type RuleSettings } from './rule.ts'

const newestSampleLabel = 'promhive_newest_sample'

/**
 * Marks a rule whose alerts mean that the target with their `job` and `instance` is down. Its expression must come from
 * `withNewestSample`.
 */
export const targetIsDown = {
  [targetDownAnnotation]: 'true',
  [ruleAnnotations.responds]: `{{ if eq $labels.${newestSampleLabel} "1" }}true{{ end }}`,
} as const

/** The cause, as the expressions join it. A target may have a label `cause` of its own, which its alerts must keep. */
export const causeLabel = 'promhive_cause'
/** Marks an element whose newest sample is a success. */
const recoveredLabel = 'promhive_recovered'
/** Marks a target that keeps failing, but with long pauses. Its alert must outlast these. */
const sporadicLabel = 'promhive_sporadic'
/** Marks a target that failed now and then, and now fails every check. An alert that was held must page for that. */
const steadyLabel = 'promhive_steady'
const joinedLabels = [causeLabel, recoveredLabel, sporadicLabel, steadyLabel]

/** A metric's selector, and the value that means a failure. */
export type Signal = Readonly<{ selector: string; failure: 0 | 1 }>

/** Two intervals of the slowest target that the default lookback allows, and a margin. */
export const slowestPairMs = 11 * minuteMs
/** How long a cause is named after it was last seen. It exceeds the longest pause between failures. */
export const causeRange = '30m'

export const range = (ms: number): string => printDuration(Math.max(1, Math.round(ms / 1000)) * 1000)
const indented = (text: string): string => text.replaceAll(/^/gm, '  ')
export const bracketed = (text: string): string => `(\n${indented(text)}\n)`

/** The time over which failures are counted: five minutes, or less for a short `--down-after`. */
export const windowMsOf = ({ downAfterMs, scrapeIntervalMs }: RuleSettings): number =>
  Math.max(Math.min(downAfterMs, defaultDownAfterMs), 8 * scrapeIntervalMs)

/** How long a target must be well until its alert resolves. It always exceeds one interval. */
export const recoveryMsOf = ({ downAfterMs, scrapeIntervalMs }: RuleSettings): number =>
  Math.ceil(Math.max(Math.min(minuteMs, 0.4 * downAfterMs), 1.5 * scrapeIntervalMs) / 1000) * 1000

/** Conditions on a signal's past. The comments give the times for the default settings. */
function historyOf({ selector, failure }: Signal, settings: RuleSettings) {
  const windowMs = windowMsOf(settings)
  const over = (name: string, ms: number): string => `${name}(${selector}[${range(ms)}])`
  const worst = (ms: number): string => over(failure === 0 ? 'min_over_time' : 'max_over_time', ms)
  return {
    over,
    hasFailed: (ms: number): string => `${worst(ms)} == ${failure}`,
    hasOnlyFailed: (ms: number): string => `${over('avg_over_time', ms)} == ${failure}`,
    failsMoreThan: (share: number, ms: number): string =>
      `${over('avg_over_time', ms)} ${failure === 0 ? `< ${1 - share}` : `> ${share}`}`,
    // The changes within ten minutes and within an hour. A single outage has two
    recentChanges: over('changes', 2 * Math.max(windowMs, settings.downAfterMs)),
    allChanges: over('changes', Math.max(hourMs, 2 * settings.downAfterMs)),
    // Failures have come back after a minute without any
    hasPausedBefore: `changes(${worst(0.2 * windowMs)}[${range(3 * windowMs)}:${range(0.1 * windowMs)}]) > 2`,
  }
}

/** Has a result between failures that keep coming back. */
function recurringFailures(signal: Signal, settings: RuleSettings): string {
  const { over, hasFailed, failsMoreThan, recentChanges, allChanges, hasPausedBefore } = historyOf(signal, settings)
  const windowMs = windowMsOf(settings)
  const pauseMs = 0.3 * windowMs
  // Successes may last for 90 s. If there was such a pause before, they may last for just over half of the window,
  // which is the longest pause of a target that fails half of the time
  const alternatives = [
    [
      failsMoreThan(0.2, windowMs),
      `(${hasFailed(pauseMs)} or ${hasFailed(0.55 * windowMs)} and ${hasPausedBefore})`,
      `(${recentChanges} > 2 or ${signal.selector} and on (job, instance) ` +
        `${targetMetrics.info}{${infoLabels.downAfter}!=""})`,
    ].join('\n  and '),
  ]
  // A range cannot depend on the series, so targets with long intervals get ranges of their own: 4m30s and 13m30s
  for (let ms = 3 * pauseMs; ms < 3 * slowestPairMs; ms *= 3)
    alternatives.push(`${over('count_over_time', ms)} < 8 and ${hasFailed(ms)} and ${failsMoreThan(0.25, 3 * ms)}`)

  return `${allChanges} > 2 and ${bracketed(alternatives.join('\nor '))}`
}

/** Has a result while the target counts as failing. Unlike ranges, it ends as soon as the target is removed. */
export function failing(signal: Signal, settings: RuleSettings): string {
  const { selector, failure } = signal
  return bracketed(`${selector} == ${failure}\nor ${selector} and ${recurringFailures(signal, settings)}`)
}

/** Has a result wherever `failing` has one, and reads far less. */
export function mayBeFailing(signal: Signal, settings: RuleSettings): string {
  return `(${signal.selector} == ${signal.failure} or ${historyOf(signal, settings).allChanges} > 2)`
}

/**
 * Adds `causeLabel` to the elements of `expr`, which all have a series in `selector`. `topk` leaves one partner
 * for each, so the join neither fails nor loses an element: the newest cause, because a node that dies cannot end its
 * series; after a success, the most frequent one; or else none.
 * @param fallback further causes in the label `cause`, with values between 0 and 1.
 */
export function withCause(expr: string, selector: string, metric: string, fallback = ''): string {
  const candidates = [`timestamp(${metric})`, `count_over_time(${metric}[${causeRange}])`, fallback].filter(Boolean)
  const causes = `label_replace(${candidates.join(' or ')}, "${causeLabel}", "$1", "cause", "(.*)")`
  const partners = `topk without (cause, ${causeLabel}) (1, ${causes} or 0 * ${selector})`
  return `${expr}\n+ ignoring (cause, ${causeLabel}) group_left (${causeLabel}) 0 * ${partners}`
}

/** Adds the labels on which the timing of `outageRule` depends, to elements that all have a series of the signal. */
export function withHistory(expr: string, signal: Signal, settings: RuleSettings): string {
  const { selector, failure } = signal
  const history = historyOf(signal, settings)
  const { over, hasOnlyFailed, failsMoreThan, recentChanges, allChanges, hasPausedBefore } = history
  const marked = (label: string, condition: string): string =>
    `\n+ ignoring (${joinedLabels.join(', ')}) group_left (${label}) 0 * ` +
    `(label_replace(${condition}, "${label}", "true", "", "") or ignoring (${label}) ${selector})`

  // Frequent changes are exempt, because evaluations that are rarer than checks might see only the successes
  const hasRecovered = `${allChanges} > 2 unless ${selector} == ${failure} unless ${recentChanges} > 8`
  // 13m30s, which `recurringFailures` reads anyway
  const shareMs = 2.7 * windowMsOf(settings)
  const isSporadic =
    `${allChanges} > 10 and ${hasPausedBefore} and ${failsMoreThan(0.05, shareMs)} ` +
    `unless ${failsMoreThan(0.35, shareMs)}`
  // A target with a long interval has too few samples in the shorter range
  const downMs = Math.max(windowMsOf(settings), settings.downAfterMs)
  const isSteady =
    `${allChanges} > 2 and (${hasOnlyFailed(downMs)} and ${over('count_over_time', downMs)} > 3 ` +
    `or ${hasOnlyFailed(Math.max(shareMs, downMs))} and ${over('count_over_time', Math.max(shareMs, downMs))} > 1)`
  return expr + marked(recoveredLabel, hasRecovered) + marked(sporadicLabel, isSporadic) + marked(steadyLabel, isSteady)
}

/**
 * Adds the target's settings as labels, in the way of `withCause`. All labels must match, because the targets of
 * different agents or tenants may have the same `job` and `instance`.
 * @param hasOwnLabels whether the series may have more labels than their target. Then those two must suffice.
 */
export function withSettings(expr: string, selector: string, { hasOwnLabels = false } = {}): string {
  const settings = Object.values(infoLabels).join(', ')
  const [grouping, matching] = hasOwnLabels
    ? ['by (job, instance)', 'on (job, instance)']
    : [`without (${settings})`, `ignoring (${[...joinedLabels, thresholdLabel, settings].join(', ')})`]
  const partners = `topk ${grouping} (1, timestamp(${targetMetrics.info}) or 0 * ${selector})`
  return `${expr}\n+ ${matching} group_left (${settings}) 0 * ${partners}`
}

/** Likewise, adds the present value of `selector` as a label, because `failing` also has a result after a success. */
export function withNewestSample(expr: string, selector: string): string {
  const partners = `count_values by (job, instance) ("${newestSampleLabel}", min by (job, instance) (${selector}))`
  return `${expr}\n+ on (job, instance) group_left (${newestSampleLabel}) 0 * ${partners}`
}

/**
 * Keeps the elements of `expr` that are above their target's threshold, and adds `thresholdLabel`.
 * @param defaults thresholds by `job` and `instance` for the other targets.
 */
export function aboveThreshold(expr: string, metric: string, defaults?: string): string {
  const newest = `${metric} and topk by (job, instance) (1, timestamp(${metric}))`
  const thresholds = defaults === undefined ? newest : `${newest}\nor on (job, instance) ${defaults}`
  return `(${expr})\n> on (job, instance) group_left (${thresholdLabel}) ${bracketed(thresholds)}`
}

/** For the end of a summary: a colon and the cause, or nothing if there is none. */
export const causeText = `{{ with $labels.${causeLabel} }}: {{ . }}{{ end }}`

/** Rule labels that remove the joined ones from the alert. Otherwise a new cause or setting would make a new alert. */
export const withoutJoinedLabels: Readonly<Record<string, string>> = Object.fromEntries(
  [...joinedLabels, newestSampleLabel, ...Object.values(infoLabels)].map((name) => [name, '']),
)

/** A template for the target's longest time between two results if that exceeds `ms`, or else for `otherwise`. */
const resultGapAbove = (ms: number, otherwise = ''): string =>
  `{{ if gt (parseDuration (or $labels.${infoLabels.resultGap} "0s")) ${(ms / 1000).toFixed(1)} }}` +
  `{{ $labels.${infoLabels.resultGap} }}${otherwise && `{{ else }}${otherwise}`}{{ end }}`

/** The annotations by which a rule follows the target's `down-after` and interval. */
export function timingAnnotations(recoveryMs: number): Record<string, string> {
  return {
    [forAnnotation]: `{{ $labels.${infoLabels.downAfter} }}`,
    [ruleAnnotations.keepFiringFor]: resultGapAbove(recoveryMs),
  }
}

/**
 * What all rules about an outage share. Their expression must come from `withHistory` and `withSettings`.
 * @param annotations further ones, such as `targetIsDown`.
 */
export function outageRule(
  { selector, failure }: Signal,
  settings: RuleSettings,
  annotations: Readonly<Record<string, string>> = {},
): Pick<BuiltInRule, 'forMs' | 'keepFiringForMs' | 'severity' | 'labels' | 'annotations'> {
  const recoveryMs = recoveryMsOf(settings)
  const longRecoveryMs = 2 * windowMsOf(settings)
  return {
    forMs: settings.downAfterMs,
    keepFiringForMs: recoveryMs,
    severity: severityTemplate,
    labels: withoutJoinedLabels,
    annotations: {
      ...timingAnnotations(recoveryMs),
      [ruleAnnotations.keepFiringFor]:
        `{{ if $labels.${sporadicLabel} }}${resultGapAbove(longRecoveryMs, range(longRecoveryMs))}` +
        `{{ else }}${resultGapAbove(recoveryMs)}{{ end }}`,
      [ruleAnnotations.staysPending]: `{{ $labels.${recoveredLabel} }}`,
      [problemAnnotation]: `{{ if $labels.${steadyLabel} }}down{{ else if $labels.${sporadicLabel} }}sporadic{{ end }}`,
      [ruleAnnotations.graph]: `${selector} == ${failure}`,
      [ruleAnnotations.partialData]: 'true',
      ...annotations,
    },
  }
}

// Ranks alerts by the usual names for severities.
import type { LabelSet } from '../text.ts'

/** Names of severities, the most severe first. Unknown names rank between the last of these and `harmless`. */
const severities = [
  /^(critical|page|disaster|emergency|fatal)$/i,
  /^(error|high|major)$/i,
  /^(warning|warn|medium|minor)$/i,
]
const harmless = /^(info|low|none|debug)$/i

export const isUsualSeverity = (severity: string): boolean =>
  [...severities, harmless].some((pattern) => pattern.test(severity))

/** A key for sorting: 0 critical, 1 error, 2 warning, 2.5 unknown or missing severity, 5 informational. */
export function rankOf(labels: LabelSet): number {
  const severity = labels['severity'] ?? ''
  const known = severities.findIndex((pattern) => pattern.test(severity))
  return harmless.test(severity) ? 5 : known < 0 ? 2.5 : known
}

export const isInformational = (labels: LabelSet): boolean => harmless.test(labels['severity'] ?? '')

/** How a firing alert is shown: as bad, as a warning, or neutral. An alert without a severity counts as bad. */
export function levelOf(labels: LabelSet): 'bad' | 'warning' | 'off' {
  if (isInformational(labels)) return 'off'
  return rankOf(labels) === 2 ? 'warning' : 'bad'
}

// Ranks alerts by the usual names for severities.
import type { LabelSet } from '../text.ts'

/** Lower ranks are more severe. */
const ranks = { critical: 0, error: 1, warning: 2, unknown: 2.5, informational: 5 }

const informationalNames = /^(info|low|none|debug)$/i
const usualSeverities = [
  { rank: ranks.critical, names: /^(critical|page|disaster|emergency|fatal)$/i },
  { rank: ranks.error, names: /^(error|high|major)$/i },
  { rank: ranks.warning, names: /^(warning|warn|medium|minor)$/i },
  { rank: ranks.informational, names: informationalNames },
]

export const isUsualSeverity = (severity: string): boolean => usualSeverities.some(({ names }) => names.test(severity))

/** A key for sorting alerts, the most severe first. A missing severity ranks like an unknown one. */
export function rankOf(labels: LabelSet): number {
  const severity = labels['severity'] ?? ''
  return usualSeverities.find(({ names }) => names.test(severity))?.rank ?? ranks.unknown
}

export const isInformational = (labels: LabelSet): boolean => informationalNames.test(labels['severity'] ?? '')

/** How a firing alert is shown: as bad, as a warning, or neutral. An alert without a severity counts as bad. */
export function levelOf(labels: LabelSet): 'bad' | 'warning' | 'off' {
  if (isInformational(labels)) return 'off'
  return rankOf(labels) === ranks.warning ? 'warning' : 'bad'
}

// Tells silences that were made for a target from those that merely match its alert, such as `alertname=SiteDown`. Only
// the former may keep other alerts from paging.
import type { Matcher } from '../../../core/model/matcher.ts'
import { machineLabel, teamLabel } from '../../../core/model/targets/setting-labels.ts'
import type { Silence } from '../shared-state.ts'

const selectsBy = (matchers: readonly Matcher[], labels: readonly string[]): boolean =>
  matchers.some(({ name, kind, value }) => labels.includes(name) && (kind === '=' || kind === '=~') && value !== '')

export function namesTarget({ matcherSets }: Silence): boolean {
  return matcherSets.every((matchers) => selectsBy(matchers, [machineLabel, 'instance']))
}

function isForWholeTeam({ matcherSets }: Silence): boolean {
  return matcherSets.every((matchers) => selectsBy(matchers, [teamLabel]) && !selectsBy(matchers, ['alertname']))
}

/** @param silences the active ones that match an alert about a target. */
export function isMutedBroadly(silences: readonly Silence[]): boolean {
  return silences.length > 0 && !silences.some((silence) => namesTarget(silence) || isForWholeTeam(silence))
}

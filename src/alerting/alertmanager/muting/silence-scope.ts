// Tells silences that were made for a target from those that merely match its alert, such as `alertname=SiteDown`. Only
// the former may keep other alerts from paging.
import type { Matcher } from '../../../core/model/matcher.ts'
import { machineLabel, teamLabel } from '../../../core/model/targets/setting-labels.ts'
import type { Silence } from '../shared-state.ts'

const selectsValues = ({ kind, value }: Matcher): boolean => (kind === '=' || kind === '=~') && value !== ''
/** Scripts and forms write `instance=~".*"` for all targets. */
const isWildcard = ({ kind, value }: Matcher): boolean => kind === '=~' && /^[(^]*\.[*+][)$]*$/.test(value)

export function namesTarget({ matcherSets }: Silence): boolean {
  const isName = (matcher: Matcher): boolean =>
    [machineLabel, 'instance'].includes(matcher.name) && selectsValues(matcher) && !isWildcard(matcher)
  return matcherSets.every((matchers) => matchers.some(isName))
}

/** With any other label, such as `job`, it is for only some of the team's alerts. */
function isForWholeTeam({ matcherSets }: Silence): boolean {
  return matcherSets.every(
    (matchers) =>
      matchers.some((matcher) => matcher.name === teamLabel && selectsValues(matcher)) &&
      matchers.every(({ name }) => name === teamLabel || name === 'severity'),
  )
}

/** @param silences the active ones that match an alert about a target. */
export function isMutedBroadly(silences: readonly Silence[]): boolean {
  return silences.length > 0 && !silences.some((silence) => namesTarget(silence) || isForWholeTeam(silence))
}

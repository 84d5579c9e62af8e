// Alertmanager's rules for valid silences, and for changing one in place. The error messages are Alertmanager's.
import { parseOccurrenceId } from '../../../protocols/http/schedules.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { quote } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { compileRegex, regexProblem } from '../../core/model/regex.ts'
import { maintenanceMarkProblem } from './maintenance-marks.ts'
import { silenceState, type Silence, type SilenceDraft } from './shared-state.ts'

/** @throws PromhiveError BAD_REQUEST */
export function checkDraft(draft: SilenceDraft, startsAtMs: number, isLabelName: (name: string) => boolean): void {
  const refuse = (why: string): never => {
    throw new PromhiveError('BAD_REQUEST', `invalid silence: ${why}`)
  }
  if (draft.matcherSets.length === 0) refuse('at least one matcher set required')
  draft.matcherSets.forEach((set, setIndex) => {
    if (set.length === 0) refuse(`matcher set ${setIndex} is empty`)
    set.forEach((matcher, matcherIndex) => {
      const why = matcherProblem(matcher, isLabelName)
      if (why !== null) refuse(`invalid label matcher ${matcherIndex} in set ${setIndex}: ${why}`)
    })
    if (set.every(matchesEmpty)) refuse(`matcher set ${setIndex}: at least one matcher must not match the empty string`)
  })
  const markProblem = maintenanceMarkProblem(draft.annotations)
  if (markProblem !== null) refuse(markProblem)
  if (!Number.isFinite(startsAtMs)) refuse('invalid zero start timestamp')
  if (!Number.isFinite(draft.endsAtMs)) refuse('invalid zero end timestamp')
  if (draft.endsAtMs < startsAtMs) refuse('end time must not be before start time')
}

function matcherProblem({ name, kind, value }: Matcher, isLabelName: (name: string) => boolean): string | null {
  if (!isLabelName(name)) return `invalid label name ${quote(name)}`
  if (kind === '=' || kind === '!=') return value.isWellFormed() ? null : `invalid label value ${quote(value)}`
  const why = regexProblem(value)
  return why === null ? null : `invalid regular expression ${quote(value)}: ${why}`
}

/**
 * Whether a matcher matches an empty value, as Alertmanager checks it: a negative matcher never does, and a pattern is
 * not anchored.
 */
function matchesEmpty({ kind, value }: Matcher): boolean {
  if (kind === '=') return value === ''
  return kind === '=~' && compileRegex(value, { anchored: false }).test('')
}

/** Starts are compared in seconds: clients send back the start that the API gave them, perhaps without its fraction. */
const floorToSecond = (ms: number): number => Math.floor(ms / 1000) * 1000

/** Whether a silence may be changed to `draft` without changing which alerts were silenced in the past. */
export function mayChangeInPlace(before: Silence, draft: SilenceDraft, startsAtMs: number, nowMs: number): boolean {
  if (!sameSets(before.matcherSets, draft.matcherSets)) return false

  // An occurrence is the silence for one period of a recurring silence. It must stay within that period, so it cannot
  // be made longer in place.
  const isOccurrence = parseOccurrenceId(before.id) !== null
  const isLonger = startsAtMs < floorToSecond(before.startsAtMs) || draft.endsAtMs > before.endsAtMs
  if (isOccurrence && isLonger) return false

  switch (silenceState(before, nowMs)) {
    case 'active':
      return floorToSecond(before.startsAtMs) === floorToSecond(startsAtMs) && draft.endsAtMs >= nowMs
    case 'pending':
      return startsAtMs >= nowMs
    case 'expired':
      return false
  }
}

function sameSets(a: Silence['matcherSets'], b: Silence['matcherSets']): boolean {
  const text = (sets: Silence['matcherSets']): string =>
    JSON.stringify(sets.map((set) => set.map(({ name, kind, value }) => [name, kind, value])))
  return text(a) === text(b)
}

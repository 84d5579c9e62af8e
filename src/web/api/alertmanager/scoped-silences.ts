// The silences and schedules as a tenant sees them. A tenant sees those whose matchers name it, and may change only
// those that cannot mute another tenant's alerts.
import { notFound, type Schedules } from '../../../alerting/alertmanager/schedules/schedules.ts'
import type { Silence } from '../../../alerting/alertmanager/shared-state.ts'
import { listedValues } from '../../../alerting/alertmanager/silence-tenants.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { matcherOfValues, type Scope } from '../../../core/model/scope.ts'
import type { AlertmanagerBackend } from './backend.ts'

type MatcherSet = readonly Matcher[]

export function scopedSilences(
  silences: AlertmanagerBackend['silences'],
  scope: Scope,
): AlertmanagerBackend['silences'] {
  const toVisible = (silence: Silence): Silence | null => {
    const matcherSets = silence.matcherSets.map((set) => visiblePart(set, scope)).filter((set) => set !== null)
    return matcherSets.length === 0 ? null : { ...silence, matcherSets }
  }
  const get = (id: string): Silence | null => {
    const silence = silences.get(id)
    return silence && toVisible(silence)
  }
  const requireChangeable = (id: string): void => {
    if (get(id) === null) throw new PromhiveError('NOT_FOUND', 'silence not found', { id })
    for (const set of silences.get(id)!.matcherSets) requireWithinScope(set, scope)
  }
  return {
    get,
    all: () => [...silences.all()].flatMap((silence) => toVisible(silence) ?? []),
    async set(draft) {
      // A draft with an id replaces that silence
      if (draft.id !== '') requireChangeable(draft.id)
      return silences.set({ ...draft, matcherSets: draft.matcherSets.map((set) => narrowToScope(set, scope)) })
    },
    async expire(id) {
      requireChangeable(id)
      await silences.expire(id)
    },
  }
}

export function scopedSchedules(schedules: Schedules, scope: Scope): Schedules {
  const requireChangeable = async (id: string): Promise<void> => {
    const list = await schedules.list()
    const schedule = list.find((candidate) => candidate.id === id)
    // `notFound` throws
    if (schedule === undefined || visiblePart(schedule.matchers, scope) === null) notFound(id)
    requireWithinScope(schedule.matchers, scope)
  }
  return {
    async list() {
      const list = await schedules.list()
      return list.flatMap((schedule) => {
        const matchers = visiblePart(schedule.matchers, scope)
        return matchers === null ? [] : [{ ...schedule, matchers }]
      })
    },
    preview: (timing) => schedules.preview(timing),
    add: async (draft) => schedules.add({ ...draft, matchers: narrowToScope(draft.matchers, scope) }),
    async skip(id, choice) {
      await requireChangeable(id)
      return schedules.skip(id, choice)
    },
    async end(id) {
      await requireChangeable(id)
      return schedules.end(id)
    },
  }
}

/** Whether the matchers can only match alerts within the scope. */
export function isWithinScope(set: MatcherSet, scope: Scope): boolean {
  return scope.matchers.every((scopeMatcher) => implies(set, scopeMatcher))
}

/** Throws FORBIDDEN unless `isWithinScope`. */
function requireWithinScope(set: MatcherSet, scope: Scope): void {
  if (isWithinScope(set, scope)) return
  throw new PromhiveError(
    'FORBIDDEN',
    `this silence also covers other tenants, and this request may only silence ${scope.text}`,
  )
}

/** Adds the matchers of the scope that the set lacks. Throws FORBIDDEN if the set names other tenants. */
function narrowToScope(set: MatcherSet, scope: Scope): MatcherSet {
  const missing = scope.matchers.filter((scopeMatcher) => !implies(set, scopeMatcher))
  const extended = [...set, ...missing]
  // The set lists values for a label of the scope, and the scope does not allow all of them
  const namesOtherTenants = missing.some(({ name }) => listedValues(set, name) !== null)
  if (namesOtherTenants || visiblePart(extended, scope) === null)
    throw new PromhiveError('FORBIDDEN', `this request may only silence ${scope.text}`)
  return extended
}

/** The matchers without the names of other tenants; null if they name no tenant of the scope. */
export function visiblePart(set: MatcherSet, scope: Scope): MatcherSet | null {
  let part = set
  for (const scopeMatcher of scope.matchers) {
    // The tenants that both the set and the scope allow
    const common = listedValues([...part, scopeMatcher], scopeMatcher.name)
    if (common?.length === 0) return null
    if (implies(part, scopeMatcher)) continue
    // The set may reach beyond the scope. It is visible only if it lists its tenants, and then only the common ones
    if (common === null || listedValues(part, scopeMatcher.name) === null) return null
    const onOtherLabels = part.filter(({ name }) => name !== scopeMatcher.name)
    part = [...onOtherLabels, matcherOfValues(scopeMatcher.name, common)]
  }
  return part
}

/**
 * Whether every label set that matches `set` also matches `scopeMatcher`. Only identical matchers and lists of literal
 * values are compared, so the result may be false although this holds.
 */
function implies(set: MatcherSet, scopeMatcher: Matcher): boolean {
  const { name, kind, value } = scopeMatcher
  const hasSameMatcher = set.some(
    (matcher) => matcher.name === name && matcher.kind === kind && matcher.value === value,
  )
  if (hasSameMatcher) return true

  const values = listedValues(set, name)
  if (values === null) return false
  const valuesInScope = listedValues([...set, scopeMatcher], name)!
  return valuesInScope.length === values.length
}

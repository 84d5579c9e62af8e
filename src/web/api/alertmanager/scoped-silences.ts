// The silences and schedules as a tenant sees them. A tenant sees those whose matchers name it, and may change only
// those that cannot mute another tenant's alerts.
//
// A scope is the matchers that restrict a request, such as `team=~"a|b"` for two tenants. A schedule is a silence that
// repeats. `listedValues(set, name)` gives the values of a label that pass all matchers of the set, or null if they
// cannot be listed, as for `team=~"a.*"`.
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
  const shown = (silence: Silence): Silence | null => {
    const matcherSets = silence.matcherSets.map((set) => visiblePart(set, scope)).filter((set) => set !== null)
    return matcherSets.length === 0 ? null : { ...silence, matcherSets }
  }
  const get = (id: string): Silence | null => {
    const silence = silences.get(id)
    return silence && shown(silence)
  }
  const demandOwn = (id: string): void => {
    if (get(id) === null) throw new PromhiveError('NOT_FOUND', 'silence not found', { id })
    for (const set of silences.get(id)!.matcherSets) demandWithin(set, scope)
  }
  return {
    get,
    all: () => [...silences.all()].flatMap((silence) => shown(silence) ?? []),
    async set(draft) {
      // A draft with an id replaces that silence
      if (draft.id !== '') demandOwn(draft.id)
      return silences.set({ ...draft, matcherSets: draft.matcherSets.map((set) => narrowed(set, scope)) })
    },
    async expire(id) {
      demandOwn(id)
      await silences.expire(id)
    },
  }
}

export function scopedSchedules(schedules: Schedules, scope: Scope): Schedules {
  const demandOwn = async (id: string): Promise<void> => {
    const schedule = (await schedules.list()).find((one) => one.id === id)
    // `notFound` throws
    if (schedule === undefined || visiblePart(schedule.matchers, scope) === null) notFound(id)
    demandWithin(schedule.matchers, scope)
  }
  return {
    list: async () =>
      (await schedules.list()).flatMap((schedule) => {
        const matchers = visiblePart(schedule.matchers, scope)
        return matchers === null ? [] : [{ ...schedule, matchers }]
      }),
    preview: (timing) => schedules.preview(timing),
    add: async (draft) => schedules.add({ ...draft, matchers: narrowed(draft.matchers, scope) }),
    async skip(id, choice) {
      await demandOwn(id)
      return schedules.skip(id, choice)
    },
    async end(id) {
      await demandOwn(id)
      return schedules.end(id)
    },
  }
}

/** Throws FORBIDDEN unless the matchers can only match alerts within the scope. */
function demandWithin(set: MatcherSet, scope: Scope): void {
  if (scope.matchers.every((wanted) => demands(set, wanted))) return
  throw new PromhiveError(
    'FORBIDDEN',
    `this silence also covers other tenants, and this request may only silence ${scope.text}`,
  )
}

/** Adds the matchers of the scope that the set lacks. Throws FORBIDDEN if the set names other tenants. */
function narrowed(set: MatcherSet, scope: Scope): MatcherSet {
  const missing = scope.matchers.filter((wanted) => !demands(set, wanted))
  const whole = [...set, ...missing]
  if (missing.some(({ name }) => listedValues(set, name) !== null) || visiblePart(whole, scope) === null)
    throw new PromhiveError('FORBIDDEN', `this request may only silence ${scope.text}`)
  return whole
}

/** The matchers without the names of other tenants; null if they name no tenant of the scope. */
function visiblePart(set: MatcherSet, scope: Scope): MatcherSet | null {
  let part = set
  for (const wanted of scope.matchers) {
    // The tenants that both the set and the scope allow
    const common = listedValues([...part, wanted], wanted.name)
    if (common?.length === 0) return null
    if (demands(part, wanted)) continue
    // The set may reach beyond the scope. It is visible only if it lists its tenants, and then only the common ones
    if (common === null || listedValues(part, wanted.name) === null) return null
    part = [...part.filter(({ name }) => name !== wanted.name), matcherOfValues(wanted.name, common)]
  }
  return part
}

/**
 * Whether every label set that matches `set` also matches `wanted`. Only identical matchers and lists of literal values
 * are compared, so the result may be false although this holds.
 */
function demands(set: MatcherSet, wanted: Matcher): boolean {
  if (set.some(({ name, kind, value }) => name === wanted.name && kind === wanted.kind && value === wanted.value))
    return true
  const values = listedValues(set, wanted.name)
  return values !== null && listedValues([...set, wanted], wanted.name)!.length === values.length
}

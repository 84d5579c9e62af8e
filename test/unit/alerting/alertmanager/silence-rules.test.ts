import { expect, it } from 'vitest'
import { checkDraft, mayChangeInPlace } from '../../../../src/alerting/alertmanager/silence-rules.ts'

const matching = (kind, value, name = 'job') => ({ matcherSets: [[{ name, kind, value }]] })
const silence = { ...matching('=', 'a'), startsAtMs: 10_500, endsAtMs: 20_000, annotations: {} }
const check = (change, draft = { ...silence, ...change }) => checkDraft(draft, draft.startsAtMs, (name) => name !== '')

it.each([
  [{ matcherSets: [] }, 'at least one matcher set'],
  [{ matcherSets: [[]] }, 'matcher set 0 is empty'],
  [matching('=', 'a', ''), 'invalid label name'],
  [matching('!=', '\ud800'), 'invalid label value'],
  [matching('!~', '('), 'invalid regular expression'],
  [matching('=', ''), 'must not match the empty string'],
  [matching('=~', 'a*'), 'must not match the empty string'],
  [{ startsAtMs: NaN }, 'zero start'],
  [{ endsAtMs: NaN }, 'zero end'],
  [{ endsAtMs: 10_499 }, 'must not be before start'],
])('refuses %j', (change, message) => expect(() => check(change)).toThrow(message))

it.each([matching('=', '('), matching('!=', ''), matching('=~', 'a+'), { endsAtMs: 10_500 }])('accepts %j', (change) =>
  expect(() => check(change)).not.toThrow(),
)

it.each([
  { name: 'a pending silence may start now', nowMs: 5_000, change: { startsAtMs: 5_000 }, keepsId: true },
  { name: 'a pending silence may not start in the past', nowMs: 5_000, change: { startsAtMs: 4_999 }, keepsId: false },
  {
    name: 'an active silence may end now',
    nowMs: 15_000,
    change: { startsAtMs: 10_000, endsAtMs: 15_000 },
    keepsId: true,
  },
  { name: 'another start needs a new id', nowMs: 15_000, change: { startsAtMs: 11_000 }, keepsId: false },
  { name: 'an end in the past needs a new id', nowMs: 15_000, change: { endsAtMs: 14_999 }, keepsId: false },
  { name: 'other matchers need a new id', nowMs: 15_000, change: matching('=', 'b'), keepsId: false },
  { name: 'an expired silence needs a new id', nowMs: 25_000, change: { endsAtMs: 30_000 }, keepsId: false },
])('$name', ({ nowMs, change, keepsId }) => {
  const draft = { ...silence, ...change }
  expect(mayChangeInPlace(silence, draft, draft.startsAtMs, nowMs)).toBe(keepsId)
})

import { expect, it } from 'vitest'
import { checkDraft, mayChangeInPlace } from '../../../src/alerting/silence-rules.ts'

const matching = (kind, value, name = 'job') => ({ matcherSets: [[{ name, kind, value }]] })
const silence = { ...matching('=', 'a'), startsAtMs: 10_500, endsAtMs: 20_000 }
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
  [5_000, { startsAtMs: 5_000 }, true],
  [5_000, { startsAtMs: 4_999 }, false],
  [15_000, { startsAtMs: 10_000, endsAtMs: 15_000 }, true],
  [15_000, { startsAtMs: 11_000 }, false],
  [15_000, { endsAtMs: 14_999 }, false],
  [15_000, matching('=', 'b'), false],
  [25_000, { endsAtMs: 30_000 }, false],
])('at %i, %j keeps the id: %s', (nowMs, change, expected) => {
  const draft = { ...silence, ...change }
  expect(mayChangeInPlace(silence, draft, draft.startsAtMs, nowMs)).toBe(expected)
})

import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { AlertIdentity, type Alert } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { matchesAll, readMatchers } from '../../../../src/alerting/alertmanager/matching/matchers.ts'
import { Inhibitor, type InhibitRuleOptions } from '../../../../src/alerting/alertmanager/muting/inhibition.ts'
import { labelsFromObject, labelValue } from '../../../../src/core/model/labels.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'

const rule = (source: string, target: string, ...equal: string[]): InhibitRuleOptions => ({
  name: '',
  sourceMatchers: readMatchers(source, 'fallback').matchers!,
  targetMatchers: readMatchers(target, 'fallback').matchers!,
  equal,
})
const alert = (labels: Readonly<Record<string, string>>, end = 10): Alert => ({
  identity: new AlertIdentity(labelsFromObject(labels)),
  annotations: [],
  startsAt: momentOf(0),
  endsAt: momentOf(end),
  endsByTimeout: false,
  updatedAtMs: 0,
  generatorUrl: '',
})

it('needs equal labels, missing ones being empty, and a source that fires', () => {
  const inhibitor = new Inhibitor([rule('s=1', 't=1', 'zone', 'rack')])
  inhibitor.add(alert({ s: '1', zone: 'a' }))
  const by = (labels: Readonly<Record<string, string>>, now = 5): boolean =>
    inhibitor.inhibitionOf(alert(labels).identity, now) !== null
  expect([
    by({ t: '1', zone: 'a' }),
    by({ t: '1', zone: 'b' }),
    by({ t: '1', zone: 'a', rack: '1' }),
    by({ t: '1', zone: 'a' }, 10),
  ]).toEqual([true, false, false, false])
})

it('an empty rule inhibits nothing, and who is source and target not another one', () => {
  const both = alert({ r: 'both' })
  for (const one of [rule('', ''), rule('r=~"both|s"', 'r=~"both|t"')]) {
    const inhibitor = new Inhibitor([one])
    inhibitor.add(both)
    expect(inhibitor.inhibitionOf(alert({ r: 'both', n: '2' }).identity, 5)).toBeNull()
  }
})

it('finds what looking at every rule and every source would find', async () => {
  const value = fc.constantFrom('', '1', '2')
  const labels = fc.record({ a: value, b: value, c: value })
  const matchers = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.constantFrom('=', '!=', '=~'), value), {
    maxLength: 2,
  })
  const text = (parts: readonly (readonly [string, string, string])[]): string =>
    parts.map(([name, kind, to]) => `${name}${kind}"${to}"`).join()
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(matchers, matchers, fc.subarray(['a', 'b'])), { maxLength: 5 }),
      fc.array(labels, { maxLength: 6 }),
      labels,
      (rules, sources, target) => {
        const options = rules.map(([source, to, equal]) => rule(text(source), text(to), ...equal))
        const inhibitor = new Inhibitor(options)
        const all = sources.map((one) => alert(one))
        for (const one of all) inhibitor.add(one)
        const { identity } = alert(target)
        const slow = options.some((one) => {
          const isBoth = matchesAll(one.sourceMatchers, identity.labels)
          return (
            matchesAll(one.targetMatchers, identity.labels) &&
            all.some(
              ({ identity: { labels: of } }) =>
                matchesAll(one.sourceMatchers, of) &&
                !(isBoth && matchesAll(one.targetMatchers, of)) &&
                one.equal.every((name) => labelValue(of, name) === labelValue(identity.labels, name)),
            )
          )
        })
        expect(inhibitor.inhibitionOf(identity, 5) !== null).toBe(slow)
      },
    ),
    { seed: 1, numRuns: 300 },
  )
})

it('compares the values of equal labels one by one, whatever characters they have', () => {
  const inhibitor = new Inhibitor([rule('s=1', 't=1', 'zone', 'rack')])
  inhibitor.add(alert({ s: '1', zone: 'aÿb', rack: 'c' }))
  expect(inhibitor.inhibitionOf(alert({ t: '1', zone: 'a', rack: 'bÿc' }).identity, 5)).toBeNull()
})

// Whose alerts a route groups, a rule inhibits and a silence names.
import { expect, it } from 'vitest'
import { AlertIdentity } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { compileAlertMatcher } from '../../../../src/alerting/alertmanager/matching/compile.ts'
import { Inhibitor } from '../../../../src/alerting/alertmanager/muting/inhibition.ts'
import { ruleIndex } from '../../../../src/alerting/alertmanager/muting/rule-index.ts'
import { restrictedMark, routingOutline } from '../../../../src/alerting/alertmanager/routing/outline.ts'
import { effectiveRouting, isSavedRoute } from '../../../../src/alerting/alertmanager/routing/tenancy.ts'
import { tenantsKey } from '../../../../src/alerting/alertmanager/silence-tenants.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'

const matchersOf = (text) =>
  Array.from(text.matchAll(/(\w+)([=!~]+)(\S*)/g), ([, name, kind, value]) => ({ name, kind, value }))
const compiled = (text) => matchersOf(text).map(compileAlertMatcher)
const routes = [{ matchers: ['team="a"'], routes: [{}] }, { matchers: ['team!="a"', 'job="b"'] }, { group_by: ['...'] }]
const { config } = parseAlertmanagerConfig(
  JSON.stringify({ route: { receiver: 'r', group_by: ['job'], routes }, receivers: [{ name: 'r' }] }),
  'am.yml',
)

it.each([
  {
    name: 'shared routes also group by tenant',
    owner: null,
    label: 'team',
    groupings: 'job,team job job job,team all',
  },
  {
    name: 'so do saved routes without a tenant',
    owner: '',
    label: 'team',
    groupings: 'job,team job job job,team all',
  },
  {
    name: "a tenant's routes need no separation",
    owner: 'a',
    label: 'team',
    groupings: 'job job job job all',
  },
  {
    name: 'nothing changes without tenants',
    owner: null,
    label: '',
    groupings: 'job job job job all',
  },
])('$name', ({ owner, label, groupings }) => {
  const { tree } = effectiveRouting(config, owner, { label })
  expect(Array.from(tree.all(), ({ groupBy }) => (groupBy === 'all' ? groupBy : [...groupBy].join())).join(' ')).toBe(
    groupings,
  )
  expect(isSavedRoute(tree)).toBe(owner !== null)
})

it.each([
  ['role=source', 'role source team a', 'role target team a', true],
  ['role=source', 'role source team a', 'role target team b', false],
  ['role=source', 'role source', 'role target team b', true],
  ['role=source', 'role source zone 1', 'role target zone 2', false],
  ['role=source team=a', 'role source team a', 'role target team b', true],
  ['a=1', 'a 1 role target', 'role target', true],
  ['a=1', 'a 1', 'a 1 role target', true],
  ['a=1', 'a 1 role target', 'a 1 b 1 role target', false],
])('with sources %s, %j inhibits %j until it ends: %s', (sources, source, target, inhibits) => {
  const inhibitRules = [{ sourceMatchers: compiled(sources), targetMatchers: compiled('role=target'), equal: ['zone'] }]
  const inhibitor = new Inhibitor(effectiveRouting({ ...config, inhibitRules }, null, { label: 'team' }).inhibitRules)
  const isInhibited = (atMs) => inhibitor.inhibitionOf(new AlertIdentity(target.split(' ')), atMs) !== null
  for (const [more, ms] of [
    ['', 5],
    ['', 10],
    [' zz 1', 5],
  ])
    inhibitor.add({ identity: new AlertIdentity((source + more).split(' ')), endsAt: { ms } })
  inhibitor.sweep(9)
  expect([9, 10].map(isInhibited)).toEqual([inhibits, false])
  inhibitor.sweep(10)
  expect(isInhibited(9)).toBe(false)
})

it.each([
  ['a 1 b 2', ['b=2', 'a=1 b=2', 'c=', 'a=1', 'a!=2']],
  ['a 1 c 1', ['a=1', 'a!=2']],
  ['a 2 b 2 c 1', ['b=2']],
])('finds the rules for %j in their order', (labels, rules) => {
  expect(ruleIndex(['b=2', 'a=1 b=2', 'c=', 'a=1', 'a!=2', 'b=3'], compiled)(labels.split(' '))).toEqual(rules)
})

it.each([
  [['job=x team=a'], '["a"]'],
  [['team!=b team=~c|b|a', 'team=a'], '["a","c"]'],
  [['team=~a.* team=ab'], '["ab"]'],
  [['team=a', 'job=x'], ''],
  [['team!=a'], ''],
  [['team=~('], ''],
])('a silence with %j counts for the tenants %j', (sets, key) =>
  expect(tenantsKey(sets.map(matchersOf), 'team')).toBe(key),
)

it("an outline has no addresses, and cannot be made from a tenant's view", () => {
  const printed = 'receivers: [{name: r, webhook_configs: [{url: secret, send_resolved: true}]}]'
  expect(routingOutline(printed).receivers).toEqual([{ name: 'r', webhook_configs: [{ send_resolved: true }] }])
  expect(() => routingOutline(restrictedMark + printed)).toThrow('tenants cannot read')
})

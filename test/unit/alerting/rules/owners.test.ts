// Which groups get an owner, what such a group reads and writes, and what tenants see of shared errors.
import { expect, it } from 'vitest'
import { Notifications } from '../../../../src/web/api/prometheus/notifications.ts'
import { scopedBackend } from '../../../../src/web/api/prometheus/scoped-backend.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../../src/core/base/metrics.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { Scope } from '../../../../src/core/model/scope.ts'
import { causeText } from '../../../../src/core/model/series-limits.ts'
import { ruleGroups } from '../../../../src/config/operator/rules.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { GroupState } from '../../../../src/alerting/rules/group.ts'
import { ruleSettings } from '../../../../src/alerting/rules/environment.ts'
import { defaultRuleFlags } from '../../../../src/alerting/rules/options.ts'
import { RuleMetrics } from '../../../../src/alerting/rules/rule-metrics.ts'
import { sharedChecksumOf } from '../../../../src/server/prometheus/configuration.ts'
import { ruleChecks } from '../../../../src/server/prometheus/rule-checks.ts'
import { SavedGroups } from '../../../../src/server/saved-rules/saved-groups.ts'
import { TeamRules } from '../../../../src/server/saved-rules/team-rules.ts'
import { RecordingAppender, vectorOf } from '../../../support/rules.ts'
import { slicingClock } from '../../../support/virtual-clock.ts'

const checks = ruleChecks(allFeatures)
const rules = [
  { record: 'r', expr: 'x', labels: { team: 'bank' } },
  { alert: 'A', expr: 'x', labels: { team: '{{ "bank" }}' }, annotations: { a: '{{ query "y" }}' } },
]
const resource = { kind: 'PrometheusRule', namespace: 'shop', name: 'p', spec: { groups: [{ name: 'g', rules }] } }

async function complete({
  label = 'team',
  unrestricted = ['monitoring'],
  trustedByDefault = ['promhive'],
  prometheus = {},
  documents = [],
  resources = [resource],
  tenantLimits,
}) {
  const warnings = []
  const saved = new SavedGroups({ list: () => documents }, checks, slicingClock(), silentLogger)
  const notices = new Notifications(() => 0, 0, new MetricsRegistry())
  const teams = new TeamRules({
    saved,
    notices,
    scopeLabel: () => label,
    unrestricted,
    trustedByDefault,
    logger: { error() {}, warn: (fields) => warnings.push(fields) },
  })
  const loaded = {
    config: { global: {} },
    sharedChecksum: 0xabc,
    tenantLimits,
    groups: resources.flatMap((one) => ruleGroups(one, { prometheus, namespace: '' }, checks, allFeatures)),
  }
  const completed = await teams.addTo(loaded)
  expect((await teams.addTo(loaded)).groups[0]).toBe(completed.groups[0])
  return { ...completed, teams, notices, warnings, invalid: teams.metrics()[0].samples[0].value }
}

it.each([
  { name: 'belongs to its namespace', settings: {}, owner: ['team', 'shop'], warned: 0 },
  {
    name: 'has no owner in an unrestricted namespace',
    settings: { unrestricted: ['shop'] },
    owner: undefined,
    warned: 0,
  },
  { name: 'has no owner if all are unrestricted', settings: { unrestricted: ['*'] }, owner: undefined, warned: 0 },
  {
    name: 'is restricted, with a warning, if none is listed',
    settings: { unrestricted: [] },
    owner: ['team', 'shop'],
    warned: 1,
  },
  {
    name: "has no owner in the server's namespace",
    settings: { unrestricted: [], trustedByDefault: ['shop'] },
    owner: undefined,
    warned: 0,
  },
  { name: 'has no owner without tenants', settings: { label: '' }, owner: undefined, warned: 0 },
  {
    name: 'follows an enforced tenant label',
    settings: { unrestricted: [], prometheus: { enforcedNamespaceLabel: 'team' } },
    owner: ['team', 'shop'],
    warned: 0,
  },
  {
    name: 'gets another enforced label too',
    settings: { prometheus: { enforcedNamespaceLabel: 'ns' } },
    owner: ['ns', 'shop', 'team', 'shop'],
    warned: 0,
  },
])('a PrometheusRule $name', async ({ settings, owner, warned }) => {
  const { groups, warnings, notices } = await complete(settings)
  expect(notices.list()).toHaveLength(warned)
  expect([groups[0].owner, warnings.length]).toEqual([owner, warned])
})

it('leaves out saved groups that are invalid or cannot be restricted, and tells nodes with other groups apart', async () => {
  const text = JSON.stringify({ name: 'g', rules })
  const documents = [
    { owner: '', name: 'n/g', text },
    { owner: 'shop', name: 'n/g', text },
    { owner: 'bank', name: 'n/g', text: '{' },
  ]
  expect(await complete({ documents })).toMatchObject({ groups: { length: 3 }, invalid: 1 })
  expect(await complete({ documents, label: '' })).toMatchObject({ groups: { length: 2 }, invalid: 2 })
  expect(sharedChecksumOf(await complete({}), {})).toBe('abc')
  expect(sharedChecksumOf(await complete({ documents }), {})).not.toBe('abc')
})

it.each(['shop', '{{ 1 }}'])('a group of the tenant %s reads, writes and restores only its own', async (tenant) => {
  const reads = []
  const appender = new RecordingAppender()
  const group = new GroupState({ ...(await complete({})).groups[0], owner: ['team', tenant] }, 1_000, true, {
    query: async (_expr, _timeMs, _signal, _origin, scope) => (reads.push(scope), vectorOf([{ team: 'bank' }, 1])),
    selectLast: async (...request) => (
      reads.push(request[4]),
      { labels: [], times: new Float64Array(0), values: new Float64Array(0) }
    ),
    appender,
    notify: () => {},
    nowMs: () => 0,
    monotonicMs: () => 0,
    logger: silentLogger,
    metrics: new RuleMetrics(new MetricsRegistry()),
    flags: defaultRuleFlags,
    features: allFeatures,
    settings: ruleSettings([], 0),
  })
  await group.evaluate(0)
  expect(reads).toEqual(Array(4).fill(expect.arrayContaining([equals('team', tenant)])))
  expect(appender.lines).toEqual(Array(3).fill(expect.stringContaining(`team="${tenant}"`)))
})

it('shows a tenant only errors and empty selectors that cannot quote others', async () => {
  const failing = [{ kind: 'recording', labels: ['team', 'shop'], lastError: 'secret', emptySelectors: ['secret'] }]
  const refused = (by) => ({
    lastError: causeText({ by, value: 'shop', seriesMax: 1, source: { metric: 'secret', share: 1, label: '' } }),
  })
  const backend = {
    queries: {},
    dashboards: { over: () => null },
    rules: {
      groups: async () => [undefined, ['team', 'shop'], ['team', 'bank']].map((owner) => ({ owner, rules: failing })),
    },
    targets: { active: async () => ['job', '__total__', '__memory__', 'team'].map(refused) },
  }
  const { rules: own, targets } = scopedBackend(backend, new Scope([equals('team', 'shop')]))
  expect((await own.groups()).map((group) => group.rules[0].lastError)).toEqual([
    expect.stringContaining('hidden'),
    'secret',
  ])
  expect((await own.groups()).map((group) => group.rules[0].emptySelectors)).toEqual([undefined, ['secret']])
  expect((await targets.active({})).map(({ lastError }) => lastError.includes('secret'))).toEqual([
    false,
    false,
    false,
    true,
  ])
})

it.each([
  { name: 'takes PrometheusRules within the limits', rulesMax: 6, ruleIntervalMsMin: 10_000, rejections: [] },
  {
    name: 'leaves out the newest beyond the limit of rules',
    rulesMax: 5,
    ruleIntervalMsMin: 10_000,
    rejections: ['a: the tenant "shop" would have 6 rules, and its limit is 5'],
  },
  {
    name: 'leaves out those with too short an interval',
    rulesMax: 0,
    ruleIntervalMsMin: 11_000,
    rejections: ['a: the interval of the tenant "shop" must be at least 11s'],
  },
])('$name', async ({ rulesMax, ruleIntervalMsMin, rejections }) => {
  const spec = { groups: [{ name: 'g', interval: '10s', rules }] }
  const resources = [
    { ...resource, name: 'a', createdAt: '2026-02-01T00:00:00Z', spec },
    { ...resource, name: 'b', createdAt: '2026-01-01T00:00:00Z' },
    { ...resource, namespace: 'bank' },
    { ...resource, namespace: 'monitoring', spec },
  ]
  const documents = [{ owner: 'shop', name: 'n/g', text: JSON.stringify({ name: 'g', rules }) }]
  const { groups, teams } = await complete({
    resources,
    documents,
    tenantLimits: { usual: { rulesMax, ruleIntervalMsMin }, except: new Map() },
  })
  const rejected = teams.withRejections({ resources }).resources.filter(({ state }) => state === 'rejected')
  expect(rejected.map(({ name, reason }) => `${name}: ${reason}`)).toEqual(rejections)
  expect(groups).toHaveLength(5 - rejections.length)
})

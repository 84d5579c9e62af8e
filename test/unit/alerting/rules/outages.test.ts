// Who may be whose parent. test/sim/outages.test.ts follows outages to the pager.
import { expect, it } from 'vitest'
import { outgoing } from '../../../../actors/rule-group/outgoing-alert.ts'
import { AlertingRule, pendingAlert } from '../../../../src/alerting/rules/alerting-rule.ts'
import { OutageTracker } from '../../../../src/alerting/rules/outages/outage-tracker.ts'
import { incidentKey } from '../../../../src/core/model/alerts/outage.ts'
import { labelsFromObject, labelsKey, labelValue } from '../../../../src/core/model/labels.ts'
import { formerNamesLabel, settingLabels } from '../../../../src/core/model/targets/setting-labels.ts'
import { hiveOf } from '../../../support/alertmanager/embedded-hive.ts'
import { memoryRuleStore } from '../../../support/rules.ts'

const target = (instance: string, labels = {}, hidden = {}, url = `http://${instance}/metrics`) => ({
  labels: labelsFromObject({ job: 'node', instance, ...labels }),
  allLabels: labelsFromObject({ job: 'node', instance, ...labels, ...hidden }),
  url,
  intervalMs: 15_000,
  timeoutMs: 10_000,
})
const behindRouter = { [settingLabels.behind]: 'router' }
const router = target('router')
const nas = target('nas', {}, behindRouter)

/** The summaries of the alerts that have no parent, if all begin together. By default, all targets fail. */
function summaries(targets, { alerts = targets.map(({ labels }) => labels), owner = [], paused = '' } = {}): string[] {
  const annotations = ['promhive_target_down', 'true']
  const options = { kind: 'alert', name: 'Down', forMs: 0, keepFiringForMs: 0, labels: [], annotations }
  const rule = new AlertingRule(options, [])
  for (const labels of alerts) {
    const instance = labelValue(labels, 'instance')
    const texts = ['summary', instance, ...(instance === paused ? ['target_paused', 'for an hour'] : [])]
    rule.active.set(labelsKey(labels), { ...pendingAlert(labels, texts, 0, 1), state: 'firing', firedAtMs: 1 })
  }
  const configured = { intervalMs: 15_000, groups: [{ owner, rules: [options] }] }
  new OutageTracker({
    options: () => configured,
    runningRules: () => [rule],
    targets: () => targets,
    tenantLabel: () => 'team',
    store: memoryRuleStore(),
    resendDelayMs: 60_000,
  }).update(rule, 1)

  const sent = Array.from(rule.active.values(), (alert) => outgoing(alert, '', '', 'rule'))
  return sent
    .filter(({ origin }) => !origin.dependency?.parents.length)
    .map((one) => labelValue(one.annotations, 'summary'))
}

it('keeps the outages of tenants apart', () => {
  const ofRed = target('router', { team: 'red' })
  expect(summaries([ofRed, target('nas', { team: 'red' }, behindRouter)])).toEqual(['router. This affects nas'])
  expect(summaries([ofRed, nas])).toEqual(['router', 'nas'])
  expect(summaries([target('a', { machine: 'db', team: 'red' }), target('b', { machine: 'db' })])).toEqual(['a', 'b'])
  // A tenant's series and rules cannot claim that the router is down
  expect(summaries([router, nas], { alerts: [ofRed.labels, nas.labels] })).toEqual(['router', 'nas'])
  expect(summaries([router, nas], { owner: ['team', 'red'] })).toEqual(['router', 'nas'])
})

it('takes no paused target for a parent', () => {
  expect(summaries([router, nas], { paused: 'router' })).toEqual(['router', 'nas'])
})

it('finds the target of an alert by its former name', () => {
  const formerNames = JSON.stringify([{ job: 'node', instance: 'nas', machine: '', untilMs: 1 }])
  const renamed = target('store', {}, { ...behindRouter, [formerNamesLabel]: formerNames })
  expect(summaries([router, renamed], { alerts: [router.labels, nas.labels] })).toEqual(['router. This affects store'])
})

it('counts a probe for its target, and neither loopback nor a cron job for a machine', () => {
  const probe = (name: string) => target(name, { job: 'sites' }, {}, `http://prober/probe?target=https://${name}/`)
  expect(summaries([probe('a'), probe('b')])).toEqual(['a', 'b'])
  const local = (name: string) => target(name, {}, {}, `http://127.0.0.1/${name}`)
  expect(summaries([local('a'), local('b')])).toEqual(['a', 'b'])

  const onDb = [target('db', { machine: 'db' }), target('ping', {}, {}, 'ping://db')]
  const backup = target('backup', { machine: 'db' }, {}, 'cron://backup')
  const alerts = onDb.map(({ labels }) => labels)
  expect(summaries([...onDb, backup], { alerts })).toEqual(['db is down. This affects node, ping'])
})

it('names a few of many dependents', () => {
  const many = Array.from({ length: 2_000 }, (_, i) => target(`m${1000 + i}`, {}, behindRouter))
  expect(summaries([router, ...many])).toEqual([
    'router. This affects m1000, m1001, m1002, m1003, m1004, m1005, and 1994 more',
  ])
})

it.each([
  ['one is the parent', [], 1],
  ['nodes disagree on the parent', ['b'], 2],
])('sends at least one of two alerts if %s', async (_, parentsOfA, count) => {
  const print = ({ alerts, truncatedAlerts }) => alerts.length + truncatedAlerts
  const { nodes, clock, pagesWithin } = await hiveOf(1, { print })
  const nowMs = clock.nowMs()
  const alert = (name: string, parentNames: string[]) => {
    const labels = ['alertname', name]
    const parents = parentNames.map((parent) => ({ key: incidentKey(['alertname', parent], 1), relation: 'machine' }))
    const dependency = { parents, waitUntilMs: 0, aloneSinceMs: 0 }
    const origin = { rule: 'r', labels, activeAtMs: 1, beganAtMs: 1, seenAtMs: nowMs, dependency }
    return { labels, annotations: [], startsAtMs: nowMs, endsAtMs: nowMs + 240_000, generatorUrl: '', origin }
  }
  nodes[0].own.take([alert('a', parentsOfA), alert('b', ['a'])])
  expect(await pagesWithin(70)).toEqual([count])
})

it("does not call the server's own machine down", () => {
  const exportersAt = (host: string) =>
    [9100, 9187].map((port) => target(`vm:${port}`, { machine: 'vm' }, {}, `http://${host}:${port}/metrics`))
  expect(summaries(exportersAt('192.0.2.1'))).toEqual(['vm is down. This affects node'])
  expect(summaries(exportersAt('127.0.0.1'))).toEqual([expect.stringMatching(/^vm:\d+\. This affects node$/)])
})

// What a hive that runs NATS itself adds to a configuration, to alert on itself without paging twice.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parseExpr } from '../../../src/promql/parse/parse.ts'
import { selectorsOf } from '../../../src/promql/parse/edit.ts'
import { withSelfMonitoring } from '../../../src/server/hive/managed/self-monitoring.ts'
import { hiveRulesFile } from '../../../src/server/hive/shipped-rules.ts'
import { monitorsItself } from '../../../src/server/prometheus/settings.ts'
import { configurationOf } from '../../../src/simulation/configuration.ts'

const ownJob = 'promhive-self-monitoring'
const secretFlag = '--cluster.secret-file=secret'
const shippedRules = readFileSync(hiveRulesFile, 'utf8')
const shippedCount = shippedRules.match(/- alert:/g).length
const jobOfInit = "{job_name: promhive, static_configs: [{targets: ['localhost:9090'], labels: {instance: 'a:9090'}}]}"
const jobOfUser = "{job_name: nodes, static_configs: [{targets: ['a:9090', 'b:9090']}]}"
const replacement = 'groups: [{name: own, rules: [{alert: HiveNodeDown, expr: promhive_cluster_member_up == 0}]}]'

function check({ job = '', rules = 'groups: []', flags = [] }) {
  const files = { '/prometheus.yml': `rule_files: [/rules.yml]\nscrape_configs: [${job}]`, '/rules.yml': rules }
  const { loaded, settings } = configurationOf(files, [secretFlag, ...flags])
  const { config, groups, sharedChecksum } = withSelfMonitoring(loaded, 'b', settings)

  const addedRules = groups.slice(loaded.groups.length).flatMap((group) => group.rules)
  const selectors = addedRules.flatMap(({ expr }) => selectorsOf(parseExpr(expr, settings.promql).expr))
  return {
    addsJob: config.scrapeJobs.some(({ options }) => options.jobName === ownJob),
    addedAlerts: addedRules.length,
    readJobs: [...new Set(selectors.map((matchers) => matchers.find(({ name }) => name === 'job')?.value ?? 'any'))],
    changesChecksum: sharedChecksum !== loaded.sharedChecksum,
  }
}

const everything = { addsJob: true, addedAlerts: shippedCount, readJobs: [ownJob], changesChecksum: true }
const nothing = { addsJob: false, addedAlerts: 0, readJobs: [], changesChecksum: false }

it.each([
  ['an empty configuration', {}, everything],
  ['a job for the nodes without alerts', { job: jobOfUser }, everything],
  ['one replaced alert', { rules: replacement }, { ...everything, addedAlerts: shippedCount - 1 }],
  ['a job for the nodes with all alerts', { job: jobOfUser, rules: shippedRules }, nothing],
  ['the files of init and invite', { job: jobOfInit, rules: shippedRules }, nothing],
  ['the files of init alone', { job: jobOfInit }, { ...everything, addsJob: false, readJobs: ['any'] }],
  [
    'all alerts and the flag',
    { rules: shippedRules, flags: ['--cluster.self-monitoring'] },
    { ...nothing, addsJob: true, changesChecksum: true },
  ],
])('%s', (_, given, expected) => {
  expect(check(given)).toEqual(expected)
})

it.each([
  [[secretFlag], true],
  [[secretFlag, '--no-cluster.self-monitoring'], false],
  [['--cluster.nats=nats://127.0.0.1'], false],
  [[], false],
])('with the flags %j, self-monitoring is %s', (flags, expected) => {
  expect(monitorsItself(configurationOf({ '/prometheus.yml': '' }, flags).settings.flags)).toBe(expected)
})

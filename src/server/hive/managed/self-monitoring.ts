// --cluster.self-monitoring: adds a job for this node's metrics, and the alerts about the hive, to a configuration.
// They are added in memory: after `promhive migrate`, the files belong to Prometheus' package or to Ansible, which
// would undo an edit.
import { assert } from '../../../core/base/assert.ts'
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Loaded } from '../../../config/loaded.ts'
import { firstMachineOf } from '../../../config/own-machine.ts'
import { parseConfig } from '../../../config/prometheus-config.ts'
import { parseRuleFile } from '../../../config/rule-files.ts'
import type { ScrapeJob } from '../../../config/scrape-config.ts'
import { equals } from '../../../core/model/matcher.ts'
import { splitHostPort } from '../../../core/model/net/address.ts'
import type { RuleGroup } from '../../../alerting/rules/options.ts'
import { printProblem } from '../../../core/schema/problem.ts'
import { ownMetricsJob } from '../../../ingest/scrape/own-metrics.ts'
import { setMatcher } from '../../../promql/parse/edit.ts'
import { parseExpr } from '../../../promql/parse/parse.ts'
import { printExpr } from '../../../promql/print.ts'
import { nodeConfigFiles } from '../../prometheus/config-files.ts'
import { ruleChecks } from '../../prometheus/rule-checks.ts'
import type { Settings } from '../../prometheus/settings.ts'
import { hiveRulesFile } from '../shipped-rules.ts'

export function withSelfMonitoring(loaded: Loaded, nodeName: string, settings: Settings): Loaded {
  // An alert of the same name in the operator's files replaces the shipped one
  const existingRuleNames = new Set(loaded.groups.flatMap(({ rules }) => rules.map(({ name }) => name)))
  const missingGroups = shippedGroups(settings)
    .map((group) => ({ ...group, rules: group.rules.filter(({ name }) => !existingRuleNames.has(name)) }))
    .filter(({ rules }) => rules.length > 0)

  // A second job for the nodes would make each of the operator's alerts about a node fire twice
  const scrapesNodes = firstMachineOf(loaded) !== undefined || missingGroups.length === 0
  if (scrapesNodes && !settings.given.has('cluster.self-monitoring')) return withAdditions(loaded, [], missingGroups)

  if (loaded.config.scrapeJobs.some(({ options }) => options.jobName === ownMetricsJob))
    throw new PromhiveError('CONFIG_INVALID', `--cluster.self-monitoring needs the job name ${ownMetricsJob}`)
  const groups = missingGroups.map((group) => restrictedToOwnJob(group, settings))
  return withAdditions(loaded, [selfScrapeJob(nodeName, settings)], groups)
}

function withAdditions(loaded: Loaded, jobs: readonly ScrapeJob[], groups: readonly RuleGroup[]): Loaded {
  // Nodes with equal checksums are assumed to have the same groups. So the additions must change the checksum, or an
  // added group could be assigned to a node that lacks it
  const addedNames = [...jobs.map(({ options }) => options.jobName), ...groups.map(({ name }) => name)]
  return {
    ...loaded,
    config: { ...loaded.config, scrapeJobs: [...loaded.config.scrapeJobs, ...jobs] },
    groups: [...loaded.groups, ...groups],
    sharedChecksum: extendChecksum(loaded.sharedChecksum, addedNames),
  }
}

/** Without this, an alert about a node would fire once more for each of the operator's jobs that scrapes it too. */
function restrictedToOwnJob(group: RuleGroup, { promql }: Settings): RuleGroup {
  const restrict = (text: string): string => {
    const { expr } = parseExpr(text, promql)
    assert(expr !== null, 'a shipped alert is invalid')
    return printExpr(setMatcher(expr, equals('job', ownMetricsJob)))
  }
  return { ...group, rules: group.rules.map((rule) => ({ ...rule, expr: restrict(rule.expr) })) }
}

function extendChecksum(checksum: number, names: readonly string[]): number {
  const bytes = utf8Bytes(names.join('\0'))
  const start = 0
  return crc32c(bytes, start, bytes.length, checksum)
}

function shippedGroups({ promql }: Settings): readonly RuleGroup[] {
  const text = utf8Text(nodeConfigFiles.readFile(hiveRulesFile))
  const { groups, problems } = parseRuleFile(text, hiveRulesFile, ruleChecks(promql))
  if (problems.length > 0) throw new PromhiveError('CONFIG_INVALID', problems.map(printProblem).join('\n'))
  return groups
}

/** The job inherits nothing from `global`, whose limits could make its scrapes fail. */
function selfScrapeJob(nodeName: string, { flags }: Settings): ScrapeJob {
  const [listenAddress = ''] = flags['web.listen-address']
  const { port } = splitHostPort(listenAddress)
  const job = {
    job_name: ownMetricsJob,
    scrape_interval: '15s',
    static_configs: [{ targets: [`localhost:${port}`], labels: { instance: `${nodeName}:${port}` } }],
  }

  // The parser of configurations, which reads JSON too, fills in all other settings
  const text = JSON.stringify({ scrape_configs: [job] })
  const { config } = parseConfig(text, ownMetricsJob, { ...nodeConfigFiles, env: () => undefined })
  assert(config !== null, 'the job of --cluster.self-monitoring is invalid')
  return config.scrapeJobs[0]!
}

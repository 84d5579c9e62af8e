// --cluster.self-monitoring: adds a job for this node's metrics, and the alerts about the hive, to a configuration.
import { assert } from '../../../core/base/assert.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import {
  checksumWithNames,
  missingGroups,
  withGroups,
  withPresentStarters,
} from '../../../config/built-in-rules/adding.ts'
import type { Loaded } from '../../../config/loaded.ts'
import { firstMachineOf } from '../../../config/own-machine.ts'
import { parseConfig } from '../../../config/prometheus-config.ts'
import type { ScrapeJob } from '../../../config/scrape-config.ts'
import { equals } from '../../../core/model/matcher.ts'
import { splitHostPort } from '../../../core/model/net/address.ts'
import type { RuleGroup } from '../../../alerting/rules/options.ts'
import { ownMetricsJob } from '../../../ingest/scrape/own-metrics.ts'
import { setMatcher } from '../../../promql/parse/edit.ts'
import { parseExpr } from '../../../promql/parse/parse.ts'
import { printExpr } from '../../../promql/print.ts'
import { nodeConfigFiles } from '../../prometheus/config-files.ts'
import type { Settings } from '../../prometheus/settings.ts'
import { hiveRuleGroups } from '../shipped-rules.ts'

export function withSelfMonitoring(written: Loaded, nodeName: string, settings: Settings): Loaded {
  const shipped = hiveRuleGroups()
  const shippedRules = shipped.flatMap(({ rules }) => rules)
  const loaded = withPresentStarters(written, ({ name }) => shippedRules.find((rule) => rule.name === name))
  const missing = missingGroups(loaded, shipped)

  // A second job for the nodes would make each of the operator's alerts about a node fire twice
  const scrapesNodes = firstMachineOf(loaded) !== undefined || missing.length === 0
  if (scrapesNodes && !settings.given.has('cluster.self-monitoring')) return withGroups(loaded, missing)

  const { config, sharedChecksum } = loaded
  if (config.scrapeJobs.some(({ options }) => options.jobName === ownMetricsJob))
    throw new PromhiveError('CONFIG_INVALID', `--cluster.self-monitoring needs the job name ${ownMetricsJob}`)
  // The names of the job and the groups count as one text, as on the nodes of earlier releases
  const addedNames = [ownMetricsJob, ...missing.map(({ name }) => name)]
  return {
    ...withGroups(
      loaded,
      missing.map((group) => restrictedToOwnJob(group, settings)),
    ),
    config: { ...config, scrapeJobs: [...config.scrapeJobs, selfScrapeJob(nodeName, settings)] },
    sharedChecksum: checksumWithNames(sharedChecksum, addedNames),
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

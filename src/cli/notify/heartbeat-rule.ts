// Finds the alerting rule of a server's heartbeat, or adds the one that `promhive init` writes.
import { dirname } from 'node:path'
import { heartbeatAlerts } from '../../alerting/rules/heartbeat-alerts.ts'
import { loadRuleFiles } from '../../config/rule-files.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { isStandardHeartbeat } from '../../core/model/alerts/heartbeat.ts'
import { labelValue, type Labels } from '../../core/model/labels.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import { allFeatures } from '../../promql/parse/parse.ts'
import { ruleChecks } from '../../server/prometheus/rule-checks.ts'
import { invalidConfig, loadServerConfig } from '../../server/targets/configuration.ts'
import type { FilesContext } from '../../server/targets/context.ts'
import { makeDirectories, permissionsLike, removeEmptyDirectories } from '../../server/targets/directories.ts'
import { PlannedEdits } from '../../server/targets/planned-edits.ts'
import { addRuleFile } from '../../server/targets/rule-file.ts'
import { heartbeatRules } from '../init/starter-rules.ts'

/** `alert` has the labels of the rule's alert; null if the rule is yet to be added by `edits`. */
export type HeartbeatRule = Readonly<{ alert: Labels | null; edits: PlannedEdits }>

/** Throws if the configuration or a rule file is invalid, because no reload would succeed then. */
export function planHeartbeatRule(context: FilesContext): HeartbeatRule {
  const config = finishSteps(loadServerConfig(context))
  const nameValidation = config.global.metricNameValidationScheme
  const checks = { ...context.source, ...ruleChecks(allFeatures), nameValidation }
  const { groups, problems } = loadRuleFiles(config.ruleFiles, checks)
  if (problems.length > 0) throw invalidConfig(problems)

  // With another name, `notify` could not tell the heartbeat's route from that of a real alert
  const alert = heartbeatAlerts(groups).find((labels) => isStandardHeartbeat(labelValue(labels, 'alertname'))) ?? null
  const edits = new PlannedEdits(context)
  if (alert === null)
    addRuleFile('heartbeat', { purpose: 'an alert that always fires', addedText: heartbeatRules }, config, edits)
  return { alert, edits }
}

/** Writes all files or none. New ones get the permissions of prometheus.yml. */
export function writeRuleFiles(writes: readonly FileChange[], configFile: string): void {
  const permissions = permissionsLike(configFile)
  const created: string[] = []
  try {
    for (const { path } of writes) appendAll(created, makeDirectories(dirname(path), dirname(configFile)))
    replaceFiles(writes.map((write) => ({ ...write, permissions })))
  } catch (thrown) {
    removeEmptyDirectories(created)
    throw thrown
  }
}

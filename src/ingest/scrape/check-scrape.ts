// Runs the check of a target in place of its request. The result becomes a response with metrics, so the rest of a
// scrape is the same for all targets.
import { utf8Bytes } from '../../core/base/bytes.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelValue } from '../../core/model/labels.ts'
import { settingLabels } from '../../core/model/targets/setting-labels.ts'
import type { HttpResponse } from '../../core/ports/http.ts'
import { kindOfAddress } from '../checks/definition.ts'
import { maintenanceMetricText, mutedMetricText, printObjectiveMetrics } from '../checks/objective-metrics.ts'
import { notRun, printCheckMetrics, type CheckResult } from '../checks/result.ts'
import type { JobDependencies, ScrapeDependencies } from './dependencies.ts'
import type { Target } from './target.ts'

const headers = { 'content-type': 'text/plain; version=0.0.4' }
/** As in the blackbox exporter, a check ends this long before the scrape's timeout, and so before the next slot. */
const timeoutMarginMs = 500

/** Throws if the signal has aborted the check, whose result then says nothing. */
export async function runTargetCheck(
  target: Target,
  { options }: JobDependencies,
  { runCheck }: ScrapeDependencies,
  signal: Cancellation | undefined,
): Promise<CheckResult> {
  const { value: check, problem } = target.check!
  // An invalid check keeps its target, so that an alert can say so
  if (problem !== null) return { ...notRun('invalid check', problem), metrics: [] }
  if (runCheck === undefined) throw new PromhiveError('SCRAPE', 'this server runs no checks')

  const timeoutMs = target.timeoutMs - Math.min(timeoutMarginMs, target.timeoutMs / 10)
  const result = await runCheck(check, { http: options.http, timeoutMs, signal })
  if (signal?.aborted === true) throw new PromhiveError('QUERY_CANCELED', 'context canceled')
  return result
}

export function responseOfCheck(
  target: Target,
  result: CheckResult,
  { isInMaintenance, isOutageMutedBroadly }: ScrapeDependencies,
): HttpResponse {
  const { url, labels, allLabels, intervalMs } = target
  const kind = kindOfAddress(url)
  const isMaintained = kind !== null && isInMaintenance?.(kind, labels) === true
  const isDowntime = result.state === 'down' && kind !== null && !isMaintained
  const isMuted = isDowntime && isOutageMutedBroadly?.(kind, labels) === true
  const body = utf8Bytes(
    printCheckMetrics(kind, result) +
      (isMaintained ? maintenanceMetricText : '') +
      (isMuted ? mutedMetricText : '') +
      printObjectiveMetrics(labelValue(allLabels, settingLabels.objective), isDowntime ? intervalMs : 0),
  )
  return { status: 200, headers, body, wireBytes: body.length }
}

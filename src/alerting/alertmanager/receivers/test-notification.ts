// The notification of an invented alert with which a receiver is tested, by a server or by `amtool receiver test`.
// In the code, a `Receiver` is one integration of a configured receiver, such as `slack[0]`.
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelsFromObject } from '../../../core/model/labels.ts'
import { momentOf, zeroMoment } from '../../../core/model/moment.ts'
import type { Notification, Receiver, SendResult } from '../notification.ts'

export type TestAlert = Readonly<{
  labels: Readonly<Record<string, string>>
  annotations: Readonly<Record<string, string>>
  isResolved: boolean
}>

/**
 * @param wanted `slack`, or `slack[1]`; null for all.
 * @throws PromhiveError NOT_FOUND if the receiver has no such integration.
 */
export function integrationsToTest(
  receiverName: string,
  integrations: readonly Receiver[],
  wanted: string | null,
): Receiver[] {
  const isWanted = ({ integration, index }: Receiver): boolean =>
    wanted === null || wanted === integration || wanted === `${integration}[${index}]`
  const chosen = integrations.filter(isWanted)
  if (chosen.length > 0) return chosen

  const lack = integrations.length === 0 ? 'no integrations: it drops all notifications' : `no ${wanted}`
  throw new PromhiveError('NOT_FOUND', `receiver ${receiverName} has ${lack}`)
}

/** The group key contains the time, so that services do not take a test for a repeat of an earlier one. */
export function testNotification(receiver: string, alert: TestAlert, externalUrl: string, nowMs: number): Notification {
  const labels = { alertname: 'TestNotification', ...alert.labels }
  const annotations = { summary: 'This is a test of the receiver. Nothing is wrong.', ...alert.annotations }
  return {
    groupKey: `{}:{alertname="TestNotification", test="${nowMs}"}`,
    receiver,
    // As with `group_by: [...]`, so that templates find the given labels wherever they look for them
    groupLabels: labelsFromObject(labels),
    routeLabels: [],
    alerts: [
      {
        status: alert.isResolved ? 'resolved' : 'firing',
        labels: labelsFromObject(labels),
        annotations: labelsFromObject(annotations),
        fingerprint: '0000000000000000',
        generatorUrl: externalUrl,
        startsAt: momentOf(nowMs - 60_000),
        endsAt: alert.isResolved ? momentOf(nowMs) : zeroMoment,
      },
    ],
    reason: alert.isResolved ? 'all alerts resolved' : 'first notification',
    externalUrl,
    data: {},
    previousAtMs: null,
    repeatIntervalMs: Infinity,
    nowMs,
  }
}

/**
 * Why a test has failed; null if it has passed. A test also fails if the service has refused the full message, although
 * the fallback to plain text was delivered.
 */
export function testProblem(result: SendResult): string | null {
  if (result.kind === 'failed') return result.message
  return result.fallback?.reason === 'refused' ? `${result.fallback.message} (plain text was sent instead)` : null
}

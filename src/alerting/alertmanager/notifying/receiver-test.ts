// Tests a receiver of a running configuration, and records a success as a delivery.
// A delivery is the result of an attempt, from which users see whether an integration is failing. In the code, a
// `Receiver` is one integration, such as `slack[0]`.
import type { TestResult } from '../../../../protocols/http/deliveries.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Receiver } from '../notification.ts'
import { integrationsToTest, testNotification, testProblem, type TestAlert } from '../receivers/test-notification.ts'
import { sendWithin } from '../receivers/timed-send.ts'
import type { DeliveryLog } from './delivery-log.ts'

/** `integration` is `slack` or `slack[1]`; null for all. */
export type ReceiverTest = Readonly<{ receiver: string; integration: string | null; alert: TestAlert }>

const timeoutMs = 15_000

export function runReceiverTest(
  { receiver: name, integration: wanted, alert }: ReceiverTest,
  integrations: readonly Receiver[],
  { clock, deliveries, externalUrl }: Readonly<{ clock: Clock; deliveries: DeliveryLog; externalUrl: string }>,
): Promise<TestResult[]> {
  const notification = testNotification(name, alert, externalUrl, clock.nowMs())
  const test = async (receiver: Receiver): Promise<TestResult> => {
    const attempt = deliveries.begin(receiver)
    const result = await sendWithin(receiver, notification, timeoutMs, clock)
    // A failure is only returned: no notification was lost, and the invented alert may lack a label that templates need
    if (result.kind === 'sent') attempt.succeeded({ isTest: true })
    return { integration: `${receiver.integration}[${receiver.index}]`, error: testProblem(result) }
  }
  return Promise.all(integrationsToTest(name, integrations, wanted).map(test))
}

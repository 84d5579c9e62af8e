// `receiver test`: sends a notification of an invented alert, with the configuration of the receiver.
import type { Notification, Receiver, SendResult } from '../../alerting/alertmanager/notification.ts'
import { openReceivers } from '../../alerting/alertmanager/receivers/open.ts'
import type { ReceiverDependencies } from '../../alerting/alertmanager/receivers/dependencies.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { silentLogger } from '../../core/base/logger.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import { momentOf, zeroMoment } from '../../core/model/moment.ts'
import { configurationOf } from './configuration.ts'
import { pairsOf } from './matchers.ts'
import { receiverNamed } from './routes.ts'
import type { Session } from './session.ts'
import { templatesOf } from './templates.ts'

export type ReceiverTest = Readonly<{
  configFile: string
  /** '' = all, `slack`, or `slack[1]`. */
  integration: string
  resolved: boolean
  externalUrl: string
  annotation: readonly string[]
  timeoutMs: number
}>

type TestSession = Pick<Session, 'io' | 'mode' | 'nowMs'>

/** @returns whether all integrations have accepted the notification. */
export async function testReceiver(
  name: string,
  words: readonly string[],
  test: ReceiverTest,
  session: Session,
  deps: Omit<ReceiverDependencies, 'templates' | 'logger'>,
): Promise<boolean> {
  if (test.configFile === '')
    throw new PromhiveError('BAD_REQUEST', '--config.file is required, because servers do not reveal their passwords')
  return sendTest(
    await configurationOf(test.configFile, { ...session, hasServer: false }),
    name,
    words,
    test,
    session,
    deps,
  )
}

/** Like `testReceiver`, for a configuration that is in no file. */
export async function sendTest(
  config: AlertmanagerConfig,
  name: string,
  words: readonly string[],
  test: Omit<ReceiverTest, 'configFile'>,
  session: TestSession,
  deps: Omit<ReceiverDependencies, 'templates' | 'logger'>,
): Promise<boolean> {
  const opened = templatesOf(config.templates, session.io, deps.clock)
  if (opened.kind === 'failed') throw new PromhiveError('CONFIG_INVALID', `${opened.path}: ${opened.message}`)
  const options = receiverNamed(config.receivers, name)
  const receivers = openReceivers(options, {
    ...deps,
    templates: opened.templates,
    logger: {
      ...silentLogger,
      child: () => ({
        ...silentLogger,
        error: (fields, message) => session.io.printError(`${message}: ${String(fields['err'] ?? '')}`),
      }),
    },
  })
  const chosen = receivers.filter(({ integration, index }) =>
    ['', integration, `${integration}[${index}]`].includes(test.integration),
  )
  if (chosen.length === 0)
    throw new PromhiveError(
      'NOT_FOUND',
      `receiver ${name} has ${receivers.length === 0 ? 'no integrations: it drops all notifications' : `no ${test.integration}`}`,
    )
  const results = await Promise.all(
    chosen.map((receiver) =>
      sendOnce(receiver, notificationOf(name, words, test, session), test.timeoutMs, deps, session),
    ),
  )
  return results.every(Boolean)
}

async function sendOnce(
  receiver: Receiver,
  notification: Notification,
  timeoutMs: number,
  { clock }: Pick<ReceiverDependencies, 'clock'>,
  { io }: TestSession,
): Promise<boolean> {
  const signal = new Cancel()
  const timer = clock.after(timeoutMs, () => signal.cancel())
  const result = await receiver.send(notification, signal)
  timer.cancel()
  await receiver.close()
  const name = `${receiver.integration}[${receiver.index}]`
  const problem = problemOf(result)
  io.print(problem === null ? `${name}: sent` : `${name}: FAILED: ${problem}`)
  return problem === null
}

/** A refused message fails the test, although a real notification would get through. */
function problemOf(result: SendResult): string | null {
  if (result.kind === 'failed') return result.message
  return result.fallback?.reason === 'refused' ? `${result.fallback.message} (plain text was sent instead)` : null
}

function notificationOf(
  receiver: string,
  words: readonly string[],
  test: Omit<ReceiverTest, 'configFile'>,
  session: TestSession,
): Notification {
  const nowMs = session.nowMs()
  const labels = labelsFromObject({ alertname: 'TestNotification', ...pairsOf(words, session.mode, 'labels') })
  const annotations = {
    summary: 'This is a test of the receiver. Nothing is wrong.',
    ...pairsOf(test.annotation, session.mode, 'annotations'),
  }
  return {
    groupKey: `{}:{alertname="TestNotification", test="${nowMs}"}`,
    receiver,
    groupLabels: ['alertname', labels[labels.indexOf('alertname') + 1]!],
    routeLabels: [],
    alerts: [
      {
        status: test.resolved ? 'resolved' : 'firing',
        labels,
        annotations: labelsFromObject(annotations),
        fingerprint: '0000000000000000',
        generatorUrl: test.externalUrl,
        startsAt: momentOf(nowMs - 60_000),
        endsAt: test.resolved ? momentOf(nowMs) : zeroMoment,
      },
    ],
    reason: test.resolved ? 'all alerts resolved' : 'first notification',
    externalUrl: test.externalUrl,
    data: {},
    previousAtMs: null,
    repeatIntervalMs: Infinity,
    nowMs,
  }
}

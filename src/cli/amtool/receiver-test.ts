// `receiver test`: sends a notification of an invented alert. With a configuration file, this program sends it.
// Otherwise the server does, and records a success as the receiver's last delivery.
import { receiverTestPath, type ReceiverTestResponse, type TestResult } from '../../../protocols/http/deliveries.ts'
import { openReceivers } from '../../alerting/alertmanager/receivers/open.ts'
import type { ReceiverDependencies } from '../../alerting/alertmanager/receivers/dependencies.ts'
import {
  integrationsToTest,
  testNotification,
  testProblem,
  type TestAlert,
} from '../../alerting/alertmanager/receivers/test-notification.ts'
import { sendWithin } from '../../alerting/alertmanager/receivers/timed-send.ts'
import { heartbeatReceivers } from '../../alerting/alertmanager/routing/heartbeat.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { silentLogger, type Logger } from '../../core/base/logger.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { Refusal, type Parameters } from './client.ts'
import { readConfiguration } from './configuration.ts'
import { parsePairs } from './matchers.ts'
import { receiverNamed } from './routes.ts'
import type { Session } from './session.ts'
import { loadTemplates } from './templates.ts'

export type ReceiverTest = Readonly<{
  /** '' lets the server send the test. */
  configFile: string
  /** Which integrations of the receiver to test, such as `slack` or `slack[1]`; '' for all. */
  integration: string
  resolved: boolean
  externalUrl: string
  /** The `name=value` words of the repeated flag. */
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
  if (test.configFile === '') return testByServer(name, words, test, session)
  // `hasServer: false` avoids the warning that the file overrides the server's URL
  const config = await readConfiguration(test.configFile, { ...session, hasServer: false })
  const results = await sendTest(config, name, words, test, session, deps)
  return results.every(({ error }) => error === null)
}

async function testByServer(
  name: string,
  words: readonly string[],
  test: ReceiverTest,
  session: Session,
): Promise<boolean> {
  if (!session.hasServer)
    throw new PromhiveError(
      'BAD_REQUEST',
      '--config.file is required, or --alertmanager.url to let a server send the test',
    )

  const { labels, annotations, isResolved } = alertOf(words, test, session)
  const pairParameters = (parameter: string, values: TestAlert['labels']): Parameters =>
    Object.entries(values).map(([key, value]) => [parameter, `${key}=${value}`])
  const parameters: Parameters = [
    ['receiver', name],
    ['integration', test.integration],
    ['resolved', String(isResolved)],
    ...pairParameters('label', labels),
    ...pairParameters('annotation', annotations),
  ]

  try {
    const noBody = undefined
    const { results } = await session.client().post<ReceiverTestResponse>(`/${receiverTestPath}`, noBody, parameters)
    for (const result of results) printResult(result, session)
    return results.every(({ error }) => error === null)
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || !thrown.message.endsWith('404 page not found')) throw thrown
    throw new PromhiveError('BAD_REQUEST', '--config.file is required, because this server cannot send tests')
  }
}

/** Like `testReceiver`, for a configuration that is in no file. */
export async function sendTest(
  config: AlertmanagerConfig,
  name: string,
  words: readonly string[],
  test: Omit<ReceiverTest, 'configFile'>,
  session: TestSession,
  deps: Omit<ReceiverDependencies, 'templates' | 'logger'>,
): Promise<TestResult[]> {
  const opened = loadTemplates(config.templates, session.io, deps.clock)
  if (opened.kind === 'failed') throw new PromhiveError('CONFIG_INVALID', `${opened.path}: ${opened.message}`)
  const options = receiverNamed(config.receivers, name)

  // Each integration logs to a child logger, of which only the errors are printed
  const errorPrinter: Logger = {
    ...silentLogger,
    error: (fields, message) => session.io.printError(`${message}: ${String(fields['err'] ?? '')}`),
  }
  const logger: Logger = { ...silentLogger, child: () => errorPrinter }
  const isHeartbeat = heartbeatReceivers(config.route).has(name)
  const integrations = openReceivers(options, { ...deps, templates: opened.templates, logger, isHeartbeat })

  const chosen = integrationsToTest(name, integrations, test.integration || null)
  const notification = testNotification(name, alertOf(words, test, session), test.externalUrl, session.nowMs())
  return Promise.all(
    chosen.map(async (receiver) => {
      const result = await sendWithin(receiver, notification, test.timeoutMs, deps.clock)
      await receiver.close()
      const testResult = { integration: `${receiver.integration}[${receiver.index}]`, error: testProblem(result) }
      printResult(testResult, session)
      return testResult
    }),
  )
}

function printResult({ integration, error }: TestResult, { io }: TestSession): void {
  io.print(oneLine(error === null ? `${integration}: sent` : `${integration}: FAILED: ${error}`))
}

function alertOf(words: readonly string[], test: Omit<ReceiverTest, 'configFile'>, { mode }: TestSession): TestAlert {
  return {
    labels: parsePairs(words, mode, 'labels'),
    annotations: parsePairs(test.annotation, mode, 'annotations'),
    isResolved: test.resolved,
  }
}

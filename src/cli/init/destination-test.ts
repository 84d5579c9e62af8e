// Tests destinations before they are written, so that a mistyped address or password is corrected at once.
import type { TestResult } from '../../../protocols/http/deliveries.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { messageOf } from '../../core/base/errors.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import { nodeMail } from '../../core/ports/node/mail.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import type { HttpClientValue } from '../../core/schema/http-client.ts'
import { sendTest } from '../amtool/receiver-test.ts'
import { receiverNamed } from '../amtool/routes.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import type { Heartbeat } from './alertmanager-file.ts'
import { askForProxy } from './connection-questions.ts'
import {
  askForDestinations,
  InvalidDestination,
  questionsOf,
  urlOf,
  type Destination,
  type DestinationOptions,
} from './destinations.ts'
import type { Dialog } from './dialog.ts'
import { mailAdvice } from './mail-server.ts'
import { InvalidProxy, proxyAdvice, type ProxyChoice } from './proxy.ts'

const testTimeoutMs = 20_000

/** The user has not seen the file, so this shortens `receivers[0].slack_configs[0].api_url` to `slack.api_url`. */
export function printProblems(problems: readonly ConfigProblem[], io: ToolIo): void {
  for (const { path, message } of problems)
    io.printError(`${path.replace(/^receivers\[\d+\]\.|_configs\[\d+\]/g, '')}: ${message}`)
}

type Test = Readonly<{
  receiver: string
  /** Such as `slack[1]`; '' for all integrations of the receiver. */
  integration: string
  externalUrl: string
  environment: NodeJS.ProcessEnv
}>

/** `not connected`: a proxy, or other settings for TLS, may make the test pass. */
export type TestOutcome = 'passed' | 'failed' | 'not connected'

/** Prints the result for each integration. It passes if all have accepted the notification. */
export async function sendTestTo(
  config: AlertmanagerConfig,
  { receiver, integration, externalUrl, environment }: Test,
  io: ToolIo,
): Promise<TestOutcome> {
  io.flush()
  const { clock, clouds, http, disk } = toolPorts
  const test = { integration, resolved: false, externalUrl, annotation: [], timeoutMs: testTimeoutMs }
  const session = { io, mode: 'fallback', nowMs: () => clock.nowMs() } as const
  const alertLabels: string[] = []
  const results = await sendTest(config, receiver, alertLabels, test, session, {
    clock,
    clouds,
    http,
    mail: nodeMail(),
    files: disk,
    environment,
  })

  const advice = results.flatMap((result) => adviceFor(result, receiverNamed(config.receivers, receiver)) ?? [])
  for (const line of new Set(advice)) io.print(line)
  if (advice.length > 0) return 'not connected'
  return results.every(({ error }) => error === null) ? 'passed' : 'failed'
}

/** The flags that may make a failed test pass; null if none will. */
function adviceFor({ integration: name, error }: TestResult, receiver: Destination['options']): string | null {
  if (error === null) return null
  const [integration = '', index] = name.split(/[[\]]/)
  if (integration === 'email') return mailAdvice(error)

  const options = (receiver[`${integration}_configs`] as readonly Destination['options'][])[Number(index)]!
  const http = options['http_config'] as HttpClientValue | null
  const hasProxy = http !== null && (http.proxy_url !== '' || http.proxy_from_environment)
  const url = urlOf({ integration, options })
  return url === null || hasProxy ? null : proxyAdvice(url, error, process.env)
}

/** Prints a mistake in an answer, so that the dialog can ask again. Throws any other error. */
function printMistake(thrown: unknown, io: ToolIo): void {
  if (!(thrown instanceof InvalidDestination || thrown instanceof InvalidProxy)) throw thrown
  io.printError(messageOf(thrown))
}

export async function askUntilSent(
  testDestinations: (destinations: readonly Destination[]) => Promise<TestOutcome>,
  dialog: Dialog,
  io: ToolIo,
  options: DestinationOptions = {},
): Promise<Destination[]> {
  const answers = new Map<string, string>()
  let asksHowToConnect = false
  for (;;) {
    io.print(answers.size === 0 ? '' : '\nCorrect what is wrong. Enter keeps an answer.')
    try {
      const destinations = await askForDestinations(dialog, answers, { ...options, asksHowToConnect })
      const outcome = await testDestinations(destinations)
      if (outcome === 'passed') return destinations
      asksHowToConnect ||= outcome === 'not connected'
    } catch (thrown) {
      printMistake(thrown, io)
    }
  }
}

/** @param givenProxy without one, the user is asked after a test that could not connect. */
export async function askForHeartbeat(
  testHeartbeat: (heartbeat: Heartbeat) => Promise<TestOutcome>,
  givenProxy: ProxyChoice | null,
  dialog: Dialog,
  io: ToolIo,
): Promise<Heartbeat | null> {
  io.print(
    '\nThis server cannot report its own failure. It can send a heartbeat every minute to a service that notifies you when it stops.',
  )
  const questions = questionsOf(dialog, new Map())
  let asksHowToConnect = false
  for (;;) {
    const url = await dialog.ask('URL for the heartbeat', 'none')
    if (url === 'none') return null
    try {
      const mayNeedProxy = asksHowToConnect && URL.canParse(url) && !isLoopbackUrl(url)
      const proxy = givenProxy ?? (mayNeedProxy ? await askForProxy(url, questions) : null)
      const heartbeat = { url, proxyUrl: proxy?.(url) ?? null }
      const outcome = await testHeartbeat(heartbeat)
      if (outcome === 'passed') return heartbeat
      asksHowToConnect ||= outcome === 'not connected'
    } catch (thrown) {
      printMistake(thrown, io)
    }
  }
}

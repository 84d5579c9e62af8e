// `promhive cluster ok-to-stop`: asks a node whether the hive can do without a node, once or until it can.
import type { StopCheck } from '../../../../protocols/http/cluster-responses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { ApiClient } from '../api-client.ts'
import { exitCodes, type ExitCode } from '../check/io.ts'
import { readClusterStatus } from './cluster-status.ts'
import type { ToolIo } from '../tool-io.ts'

export type OkToStopDependencies = Readonly<{ client: ApiClient; io: ToolIo; clock: Clock }>

/** Each check connects to all receivers, so the pauses grow to a tenth of the time waited, within these limits. */
const pauseMsMin = 1_000
const pauseMsMax = 10_000
const requestTimeoutMs = 30_000

/** @param node '' for the node at --url. */
export async function okToStop(node: string, wait: string, deps: OkToStopDependencies): Promise<ExitCode> {
  const { client, io, clock } = deps
  const { ms: waitMs, problem } = parseDuration(wait)
  if (problem !== null) throw new PromhiveError('BAD_REQUEST', `cannot use --wait=${wait}: ${problem}`)

  const startMs = clock.monotonicMs()
  const endMs = startMs + waitMs
  const pauseMs = (nowMs: number): number => {
    const tenthOfWaitedMs = (nowMs - startMs) / 10
    const remainingMs = endMs - nowMs
    return Math.max(pauseMsMin, Math.min(tenthOfWaitedMs, pauseMsMax, remainingMs))
  }

  let previousReasons = ''
  for (;;) {
    const check = await requestCheck(client, node).catch((thrown: unknown) => failedCheck(node, thrown))
    const isLast = check.ok || clock.monotonicMs() >= endMs
    if (isLast) for (const warning of check.warnings ?? []) io.printError(`Warning: ${warning}.`)
    if (check.ok) {
      io.print(`It is OK to stop ${check.node}`)
      return exitCodes.success
    }

    const reasons = check.reasons.join('; ')
    if (isLast) {
      io.print(`Do not stop ${check.node}: ${reasons}`)
      return exitCodes.failure
    }
    if (reasons !== previousReasons) io.print(`Waiting: ${reasons}`)
    io.flush()
    previousReasons = reasons
    await clock.sleep(pauseMs(clock.monotonicMs()))
  }
}

async function requestCheck(client: ApiClient, node: string): Promise<StopCheck> {
  try {
    const response = await client.request('GET', '/api/v1/cluster/ok-to-stop', [['node', node]], requestTimeoutMs)
    return response.data as StopCheck
  } catch (thrown) {
    // A single server lacks the endpoint, and `readClusterStatus` then throws an error that names this cause
    if (thrown instanceof PromhiveError && thrown.detail['httpStatus'] === 404) await readClusterStatus(client)
    throw thrown
  }
}

/**
 * Turns an error into a negative result, because the node at --url may be restarting. Throws errors that no wait would
 * end, such as a wrong name or password.
 */
function failedCheck(node: string, thrown: unknown): StopCheck {
  if (!(thrown instanceof PromhiveError) || thrown.code === 'NOT_FOUND') throw thrown
  const { httpStatus } = thrown.detail
  if (typeof httpStatus === 'number' && httpStatus < 500) throw thrown
  return { node: node || 'this node', ok: false, reasons: [`the node at --url is not ready: ${thrown.message}`] }
}

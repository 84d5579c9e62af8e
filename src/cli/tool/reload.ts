// `promhive tool reload`: reloads a server through its --config.reload-socket, and reports the server's own result.
import { once } from 'node:events'
import { connect } from 'node:net'
import { json } from 'node:stream/consumers'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { ReloadResult } from '../../server/reload-socket.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'

/** Less than the 90 s after which systemd would kill this command. */
const timeoutMs = 80_000

/** @param pid gets SIGHUP if nothing listens: the server may still be starting, or be of an earlier release. */
export async function reloadServer(socketPath: string, pid: string | undefined, io: CheckIo): Promise<ExitCode> {
  // For 0 or less, the signal would go to a whole group of processes
  if (pid !== undefined && !/^[1-9]\d*$/.test(pid))
    throw new PromhiveError('BAD_REQUEST', `cannot reload: --pid=${pid} is not a process id`)

  const socket = connect({ path: socketPath, signal: AbortSignal.timeout(timeoutMs) })
  try {
    await once(socket, 'connect')
  } catch (thrown) {
    if (pid === undefined) throw new PromhiveError('UNAVAILABLE', `cannot reload: ${messageOf(thrown)}`, {}, thrown)
    process.kill(Number(pid), 'SIGHUP')
    io.printError(`WARNING: ${messageOf(thrown)}. Sent SIGHUP instead, so the result is only in the server's log`)
    return exitCodes.success
  }

  const response = await json(socket).catch((thrown: unknown) => {
    const message = `cannot get the result of the reload: the server has ended, or needs more than ${timeoutMs / 1000} s`
    throw new PromhiveError('UNAVAILABLE', message, {}, thrown)
  })
  const { errors } = response as ReloadResult
  if (errors.length === 0) return exitCodes.success

  for (const error of errors) io.printError(error)
  io.printError('The reload has failed. If you have changed a variable or a flag, restart the server instead.')
  return exitCodes.failure
}

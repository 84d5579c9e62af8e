// `check healthy` and `check ready`. Source: prometheus cmd/promtool.
import { messageOf } from '../../../core/base/errors.ts'
import { parseHttpClientConfig } from '../../../config/http-client-file.ts'
import { printProblem } from '../../../core/schema/problem.ts'
import { defaultHttpClientOptions } from '../../../core/model/http-options.ts'
import type { Http } from '../../../core/ports/http.ts'
import { loginAdvice } from '../../init/local-service.ts'
import { withServerDefaults } from '../api-client.ts'
import { exitCodes } from './io.ts'
import type { CheckIo, ExitCode } from './io.ts'

export type CheckServerOptions = Readonly<{
  url: string
  /** --http.config.file, '' = none. */
  httpConfigFile: string
}>

export async function checkServer(
  endpoint: 'healthy' | 'ready',
  options: CheckServerOptions,
  io: CheckIo,
  http: Http,
): Promise<ExitCode> {
  const fail = (why: string): ExitCode => {
    io.printError(`  FAILED: ${why}`)
    return exitCodes.failure
  }

  // Adds a missing scheme, and the login of this machine's service unless another one is given
  const { url: base, httpConfigFile } = withServerDefaults(options, io)
  let clientOptions = defaultHttpClientOptions
  if (httpConfigFile !== '') {
    const parsed = parseHttpClientConfig(httpConfigFile, io)
    if (parsed.options === null) return fail(parsed.problems.map(printProblem).join('\n'))
    clientOptions = parsed.options
  }

  const url = `${base.replace(/\/+$/, '')}/-/${endpoint}`
  const client = http.client(clientOptions)
  try {
    const response = await client.request({ method: 'GET', url, timeoutMs: 10_000, bodyBytesMax: 1 << 20 })
    if (response.status !== 200)
      return fail(`check failed: URL=${base}, status=${response.status}${loginAdvice(response.status)}`)
    io.printError(`  SUCCESS:  ${new TextDecoder().decode(response.body)}`)
    return exitCodes.success
  } catch (thrown) {
    return fail(messageOf(thrown))
  } finally {
    await client.close()
  }
}

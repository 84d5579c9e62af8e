// The requests of `promhive status-page`.
import { statusPagePath, type StatusPageSetup } from '../../../protocols/http/availability/status-page.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { ApiClient } from '../tool/api-client.ts'
import { sleep, toolPorts, type ToolIo } from '../tool/tool-io.ts'

export type ServerFlags = Readonly<{ url: string; 'http.config.file': string }>

/** A list repeats its parameter, and undefined leaves it out. */
export type Form = Readonly<Record<string, string | readonly string[] | undefined>>

/** The server discovers a target up to five seconds after `promhive add` has saved it. */
const discoverySeconds = 6

export const requestSetup = (flags: ServerFlags, io: ToolIo): Promise<StatusPageSetup> =>
  send('GET', statusPagePath, {}, flags, io)

export const requestChange = (path: string, form: Form, flags: ServerFlags, io: ToolIo): Promise<StatusPageSetup> =>
  send('POST', `${statusPagePath}/${path}`, form, flags, io)

/** Waits for a target that has just been added. */
export async function addChecks(form: Form, flags: ServerFlags, io: ToolIo): Promise<StatusPageSetup> {
  for (let waitedSeconds = 0; ; waitedSeconds++) {
    try {
      return await requestChange('services', form, flags, io)
    } catch (thrown) {
      const isUnknown = thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND'
      if (!isUnknown || waitedSeconds === discoverySeconds) throw thrown
    }
    await sleep(1_000)
  }
}

async function send(
  method: 'GET' | 'POST',
  path: string,
  form: Form,
  flags: ServerFlags,
  io: ToolIo,
): Promise<StatusPageSetup> {
  const server = { url: flags.url, httpConfigFile: flags['http.config.file'], headers: {} }
  const client = new ApiClient(server, toolPorts.http, io)
  const parameters = Object.entries(form).flatMap(([name, values = []]) =>
    [values].flat().map((value) => [name, value] as const),
  )
  try {
    return (await client.request(method, path, parameters)).data as StatusPageSetup
  } catch (thrown) {
    const { error, errorType } = thrown instanceof PromhiveError ? thrown.detail : {}
    const message = typeof error === 'string' ? error : `cannot reach the server: ${messageOf(thrown)}`
    throw new PromhiveError(errorType === 'not_found' ? 'NOT_FOUND' : 'UNAVAILABLE', message, {}, thrown)
  } finally {
    await client.close()
  }
}

// `promhive keep-availability`: a client of the API in protocols/http/availability/kept-availability.ts.
import {
  availabilityKeptDays,
  keptAvailabilityPath,
  type KeptAvailability,
} from '../../../protocols/http/availability/kept-availability.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { findOwnSocket } from '../backup/back-up.ts'
import { defaultUrl } from '../init/local-service.ts'
import { ApiClient, explainMissingRoute, type ApiServer } from '../tool/api-client.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'

export type KeepFlags = Readonly<{ off?: true; yes?: true; url?: string; 'http.config.file': string }>

export async function keepAvailability(flags: KeepFlags, io: ToolIo): Promise<void> {
  if (flags.off && !flags.yes)
    throw new PromhiveError('BAD_REQUEST', 'this removes the history of availability beyond the retention: add --yes')

  const client = new ApiClient(await findServer(flags, io), toolPorts.http, io)
  const { data } = await client
    .request('POST', keptAvailabilityPath, [['keep', String(flags.off !== true)]])
    .catch(explainMissingRoute)
    .finally(() => client.close())
  const { isOn, timeMs, limits } = data as KeptAvailability

  const isTooShort = timeMs !== null && timeMs < availabilityKeptDays * dayMs
  if (isOn && isTooShort) throw new PromhiveError('BAD_REQUEST', oneLine(limits.join(' ')))
  io.print(
    timeMs === null
      ? 'This server already keeps the series of availability as long as its disk or its bucket allows.'
      : `The series of availability are kept for ${printDuration(timeMs)}. The retention of all others is unchanged.`,
  )
  for (const limit of limits) io.print(oneLine(limit))
}

/** The owner of an installation uses its socket, which needs no login and no flag. */
async function findServer(flags: KeepFlags, io: ToolIo): Promise<ApiServer> {
  const own = flags.url === undefined ? await findOwnSocket(io) : null
  if (own !== null) return { url: 'http://promhive', httpConfigFile: '', headers: {}, unixSocket: own.socket }
  return { url: flags.url ?? defaultUrl(io), httpConfigFile: flags['http.config.file'], headers: {} }
}

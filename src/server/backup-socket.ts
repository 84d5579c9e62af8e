// Lets the owner of an installation take a backup without a login and without the admin API. The routes of backups are
// also served on a Unix socket in the data directory. Only the server's user and root can open it, and they can read
// all data anyway. `promhive keep-availability` uses it too.
import { chmodSync, mkdirSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname } from 'node:path'
import { text } from 'node:stream/consumers'
import { keptAvailabilityPath } from '../../protocols/http/availability/kept-availability.ts'
import { messageOf, PromhiveError } from '../core/base/errors.ts'
import type { Logger } from '../core/base/logger.ts'
import { backupSocketOf } from '../config/init-layout.ts'
import type { ApiResponse } from '../web/api/edge/envelope.ts'
import { Form } from '../web/api/edge/form.ts'
import { splitUrl } from '../web/api/edge/routes.ts'
import type { AdminBackend } from '../web/api/prometheus/admin-routes.ts'
import {
  setKeptAvailability,
  type KeptAvailabilityBackend,
} from '../web/api/prometheus/availability/retention-routes.ts'
import { backupOperations } from '../web/api/prometheus/backup-routes.ts'
import { listenPrivately } from './reload-socket.ts'

/** Listens until the process ends. A failure is only logged, because the server works without backups. */
export async function listenForBackups(
  dataDirectory: string,
  { admin, keptAvailability }: Readonly<{ admin: AdminBackend; keptAvailability: KeptAvailabilityBackend }>,
  logger: Logger,
): Promise<void> {
  const respond = async (method: string, url: string, body: string): Promise<ApiResponse> => {
    const { path, query } = splitUrl(url)
    const form = new Form()
    form.add(query)
    form.add(body)
    if (method === 'POST' && path === keptAvailabilityPath) return setKeptAvailability(keptAvailability, form)

    const operation = backupOperations.find((one) => one.method === method && `/api/promhive/${one.path}` === path)
    if (operation === undefined) throw new PromhiveError('NOT_FOUND', 'this socket serves only backups')
    return operation.run(admin, form)
  }

  const server = createServer((request, response) => {
    request.socket.unref()
    void text(request)
      .then((body) => respond(request.method!, request.url!, body))
      .catch(errorResponse)
      .then(({ status, contentType, body }) => {
        response.writeHead(status, { 'Content-Type': contentType })
        response.end(typeof body === 'string' ? body : Buffer.concat(body))
      })
  })

  const logFailure = (thrown: unknown): void =>
    logger.warn({ err: messageOf(thrown) }, 'Cannot listen for promhive backup')
  const path = backupSocketOf(dataDirectory)
  try {
    // The folder protects the socket in the moment before that has its own mode
    mkdirSync(dirname(path), { recursive: true })
    chmodSync(dirname(path), 0o700)
    await listenPrivately(server, path, logFailure)
    // Closing removes the socket, which would otherwise stay among the data
    process.once('exit', () => server.close())
  } catch (thrown) {
    logFailure(thrown)
  }
}

function errorResponse(thrown: unknown): ApiResponse {
  const body = JSON.stringify({ status: 'error', errorType: 'unavailable', error: messageOf(thrown) })
  return { status: 503, contentType: 'application/json', body }
}
